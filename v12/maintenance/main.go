// Command maintenance removes blobs that nothing refers to, restores redundancy, moves shards to their homes, and
// repairs damage before a client notices it. It also writes the journal. Run one for each store. A second one does
// no harm, but repeats the work.
//
// It serves a report at /report and metrics at /metrics. With -once it makes one pass, scans the store if that is
// due, and exits.
package main

import (
	"cmp"
	"context"
	"flag"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"gostore/chapter12/apiservice/erasure"
	"gostore/chapter12/apiservice/heartbeat"
	"gostore/chapter12/apiservice/members"
	"gostore/chapter12/apiservice/objectstream"
	"gostore/chapter12/es"
	"gostore/chapter12/journal"
	"gostore/chapter12/maintenance/lifecycle"
	"gostore/chapter12/version"
	"gostore/common/httpd"
	"gostore/common/metrics"
	"gostore/common/rabbitmq"
	"gostore/common/service"
)

func main() {
	once := flag.Bool("once", false, "make one pass, scan the store if that is due, and exit")
	flag.Bool("health", false, "ask the running program whether it is ready")
	flag.Bool("version", false, "print the version")
	flag.Parse()
	version.PrintIfAsked()
	service.Main(func(ctx context.Context, env *service.Env, log *slog.Logger) error {
		return run(ctx, env, *once, log)
	})
}

// settings are explained in docs/operations.md.
type settings struct {
	orphanAge, uploadAge, deadAge, scanInterval time.Duration
	keep, force                                 int64
	repairRate, scanRate, moveRate              int64
	day                                         time.Duration // of lifecycle rules
}

func readSettings(env *service.Env) settings {
	return settings{
		orphanAge: env.Duration("ORPHAN_AGE", time.Hour), uploadAge: env.Duration("UPLOAD_AGE", 24*time.Hour),
		keep: env.Number("KEEP_VERSIONS", 0, 1), force: env.Number("MAINTENANCE_FORCE", 0, 1),
		deadAge: env.Duration("DEAD_AGE", 15*time.Minute), repairRate: env.Number("REPAIR_RATE", 32<<20, 128<<10),
		scanInterval: env.Duration("SCAN_INTERVAL", 30*24*time.Hour), scanRate: env.Number("SCAN_RATE", 8<<20, 1),
		day: env.Duration("LIFECYCLE_DAY", 24*time.Hour), moveRate: env.Number("MOVE_RATE", 32<<20, 128<<10),
	}
}

func run(ctx context.Context, env *service.Env, once bool, log *slog.Logger) error {
	listen, certs, stats := env.Required("LISTEN_ADDRESS"), env.TLS(), env.Metrics()
	brokerURL, prefix := env.Required("RABBITMQ_SERVER"), env.Optional("RABBITMQ_PREFIX")
	metadataURL, index := env.Required("ES_SERVER"), env.OrElse("ES_INDEX", "metadata")
	set := readSettings(env)
	if err := env.Err(); err != nil {
		return err
	}
	log.Info("starting", "version", version.String())
	broker, err := rabbitmq.New(brokerURL, prefix, certs.Servers, stats, log)
	if err != nil {
		return err
	}
	metadata, err := es.New(es.Config{URL: metadataURL, TLS: certs.Servers, Index: index}, stats, log)
	if err != nil {
		return err
	}
	defer metadata.Close()
	dataClient := objectstream.NewClient(certs.Peers)
	dataServices := members.New(heartbeat.NewMonitor(broker), metadata.Document("map"), dataClient.Invite, log)
	dataServices.DeadAge = set.deadAge
	broker.Store, dataClient.Store = metadata.Store, metadata.Store
	shards, err := erasure.NewClient(dataClient)
	disks, noDisks := journal.NewDisks(broker, dataServices, dataClient.Client, log)
	if err := cmp.Or(err, noDisks); err != nil {
		return err
	}

	// ctx is canceled when the program is told to stop; working is canceled when run returns.
	working, done := context.WithCancel(context.WithoutCancel(ctx))
	var background sync.WaitGroup
	defer background.Wait()
	defer done()
	goAll(working, &background, broker.Run, dataServices.Run, dataClient.Probe)
	ready := func() error { return cmp.Or(metadata.Ready(ctx), dataServices.CheckStore(ctx), dataServices.Ready()) }
	state, control := &state{document: metadata.Maintenance("report"), log: log}, newControl(metadata, log)
	loaded := func() error { return cmp.Or(ready(), dataServices.CheckMap(), state.load(ctx), control.poll(ctx)) }
	if !await(ctx, loaded, log) {
		return nil
	}
	goAll(working, &background, state.run, control.run)
	counter := &counter{
		live: dataServices.Live, dataClient: dataClient, state: state, document: metadata.Document("counter"),
	}
	e := &executor{
		settings: set, dataServices: dataServices, dataClient: dataClient, shards: shards, metadata: metadata,
		counter: counter, state: state, control: control, repaired: stats.Repaired(), log: log,
		repairs: &throttle{rate: set.repairRate}, moves: &throttle{rate: set.moveRate},
		journal: &journal.Writer{Disks: disks, Metadata: metadata, Check: counter.check, Raise: counter.raise, Log: log},
	}
	collector, repairer, scanner := newCollector(e), &repairer{executor: e}, &scanner{e, &throttle{rate: set.scanRate}}
	collector.checkDownSince(ctx)
	if once {
		_, _ = e.journal.Sync(ctx) // also during a pause; the collector reports an error
		return control.runOnce(ctx, collector.runOnce, scanner.runOnce, repairer.runOnce)
	}
	collect, scan := control.pausable(collector.run), control.pausable(scanner.run)
	goAll(ctx, &background, repairer.run, collect, scan, counter.run, e.journal.Run)
	stats.Maintenance(set.orphanAge, func() metrics.Maintenance { return repairer.report(ctx).metrics() })
	return httpd.Serve(ctx, listen, certs.Public, httpd.Routes{
		"report": httpd.Methods{http.MethodGet: repairer.serveReport}, "metrics": stats, "healthz": httpd.Health(ready),
	}, stats, log)
}

func goAll(ctx context.Context, group *sync.WaitGroup, all ...func(context.Context)) {
	for _, run := range all {
		group.Go(func() { run(ctx) })
	}
}

func newCollector(e *executor) *collector {
	clock := &wallClock{live: e.dataServices.Live, date: e.dataClient.Date}
	return &collector{
		live: e.dataServices.Live, dataClient: e.dataClient, metadata: e.metadata, state: e.state, log: e.log,
		interval: e.orphanAge, uploadAge: e.uploadAge, keep: e.keep, force: e.force,
		firstSeen: e.metadata.Maintenance("unexpected"), clock: clock, counter: e.counter, syncJournal: e.journal.Sync,
		sweep: lifecycle.NewSweeper(e.metadata, clock.now, e.uploadAge, e.day, e.log).Sweep,
	}
}

// await waits until ready returns nil. It returns false if ctx is done first.
func await(ctx context.Context, ready func() error, log *slog.Logger) bool {
	for last := ""; ctx.Err() == nil; sleep(ctx, 100*time.Millisecond) {
		err := ready()
		if err == nil {
			return true
		}
		if err.Error() != last {
			last = err.Error()
			log.Info("waiting", "for", last)
		}
	}
	return false
}

// sleep returns after d, or when ctx is done.
func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
