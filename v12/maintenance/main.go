// Command maintenance removes blobs that nothing refers to, restores redundancy, moves shards to their homes, and
// repairs damage before a client notices it. It also writes the journal. Run one for each store. A second one does
// no harm, but repeats the work.
//
// It serves a report at /report and metrics at /metrics. With -once it makes one pass, scans the store if that is
// due, and exits.
package main

import (
	"context"
	"flag"
	"log/slog"
	"net/http"
	"time"

	"gostore/chapter12/apiservice/erasure"
	"gostore/chapter12/apiservice/heartbeat"
	"gostore/chapter12/apiservice/members"
	"gostore/chapter12/apiservice/objectstream"
	"gostore/chapter12/es"
	"gostore/chapter12/journal"
	"gostore/chapter12/maintenance/lifecycle"
	"gostore/common/httpd"
	"gostore/common/metrics"
	"gostore/common/rabbitmq"
	"gostore/common/service"
)

func main() {
	once := flag.Bool("once", false, "make one pass, scan the store if that is due, and exit")
	service.Main(func(env *service.Env) settings { return readSettings(env, *once) }, run)
}

type settings struct {
	once    bool
	address service.Address
	certs   service.TLS

	brokerURL    string
	brokerPrefix string

	elasticsearch es.Config

	orphanAge time.Duration
	uploadAge time.Duration
	keep      int64
	force     int64
	day       time.Duration

	deadAge      time.Duration
	repairRate   int64
	moveRate     int64
	scanInterval time.Duration
	scanRate     int64
}

func readSettings(env *service.Env, once bool) settings {
	cfg := settings{once: once}
	if !once {
		cfg.address = env.Address("LISTEN_ADDRESS", "host:port to listen on; -once needs none")
	}
	cfg.certs = env.TLS()

	cfg.brokerURL = env.Required("RABBITMQ_SERVER", "URL of the broker, such as amqp://user:password@host:5672")
	cfg.brokerPrefix = env.Optional("RABBITMQ_PREFIX", "prefix of exchange names, so that stores can share a broker")

	cfg.elasticsearch.URL = env.Required("ES_SERVER", "URL or host:port of Elasticsearch")
	cfg.elasticsearch.Index = env.OrElse("ES_INDEX", "metadata", "index with the metadata")
	cfg.elasticsearch.TLS = cfg.certs.Servers

	cfg.orphanAge = env.Duration("ORPHAN_AGE", time.Hour, "how long a stored or leased shard is safe from removal")
	cfg.uploadAge = env.Duration("UPLOAD_AGE", 24*time.Hour, "how long an idle upload can be resumed")
	cfg.keep = env.Number("KEEP_VERSIONS", 0, 1, "how many versions a name keeps; all if not set")
	cfg.force = env.Number("MAINTENANCE_FORCE", 0, 1, "how many unexpected orphans a pass may remove in any case")
	cfg.day = env.Duration("LIFECYCLE_DAY", 24*time.Hour, "length of a day in lifecycle rules; for tests")

	cfg.deadAge = env.Duration("DEAD_AGE", 15*time.Minute, "how long to wait for a data service that is down")
	cfg.repairRate = env.Number("REPAIR_RATE", 32<<20, 128<<10, "bytes to repair per second and data service")
	cfg.moveRate = env.Number("MOVE_RATE", 32<<20, 128<<10, "bytes to move per second and data service")
	cfg.scanInterval = env.Duration("SCAN_INTERVAL", 30*24*time.Hour, "time between the starts of two scans")
	cfg.scanRate = env.Number("SCAN_RATE", 8<<20, 1, "bytes to scan per second and data service")

	return cfg
}

func run(ctx context.Context, cfg settings, stats *metrics.Set, log *slog.Logger) error {
	broker, err := rabbitmq.New(cfg.brokerURL, cfg.brokerPrefix, cfg.certs.Servers, stats, log)
	if err != nil {
		return err
	}

	metadata, err := es.New(cfg.elasticsearch, stats, log)
	if err != nil {
		return err
	}
	defer metadata.Close()

	dataClient := objectstream.NewClient(cfg.certs.Peers)

	// Messages and requests carry the store's ID, which keeps other stores out.
	broker.Store = metadata.Store
	dataClient.Store = metadata.Store

	dataServices := members.New(heartbeat.NewMonitor(broker), metadata.Document("map"), dataClient.Invite, log)
	dataServices.DeadAge = cfg.deadAge

	shards, err := erasure.NewClient(dataClient)
	if err != nil {
		return err
	}

	state := &state{document: metadata.Maintenance("report"), log: log}
	control := newControl(metadata, log)
	counter := &counter{
		live:       dataServices.Live,
		dataClient: dataClient,
		state:      state,
		document:   metadata.Document("counter"),
	}

	disks, err := journal.NewDisks(broker, dataServices, dataClient.Client, log)
	if err != nil {
		return err
	}
	writer := &journal.Writer{Disks: disks, Metadata: metadata, Check: counter.check, Raise: counter.raise, Log: log}

	executor := &executor{
		settings:     cfg,
		dataServices: dataServices,
		dataClient:   dataClient,
		shards:       shards,
		metadata:     metadata,
		counter:      counter,
		state:        state,
		control:      control,
		journal:      writer,
		repairs:      &throttle{rate: cfg.repairRate},
		moves:        &throttle{rate: cfg.moveRate},
		repaired:     stats.Repaired(),
		log:          log,
	}
	collector := newCollector(executor)
	repairer := &repairer{executor: executor}
	scanner := &scanner{executor: executor, reads: &throttle{rate: cfg.scanRate}}

	log.Info("starting", "version", service.Version())

	// The clients stop last, because the workers need them to finish.
	clients := service.NewGroup(context.WithoutCancel(ctx))
	defer clients.Stop()
	clients.Go(broker.Run)
	clients.Go(dataClient.Probe)
	clients.Go(dataServices.Run)

	startup := newStartup(log)
	start := func(ctx context.Context) error {
		if err := startup.await(ctx, executor.load); err != nil {
			return err
		}

		clients.Go(state.run)
		clients.Go(control.run)
		collector.checkDownSince(ctx)
		return nil
	}

	if cfg.once {
		starting, cancel := context.WithTimeout(ctx, onceTimeout)
		defer cancel()
		if err := start(starting); err != nil {
			return err
		}

		_, _ = writer.Sync(ctx) // also during a pause; the collector reports an error
		return control.runOnce(ctx, collector.runOnce, scanner.runOnce, repairer.runOnce)
	}

	listener, err := cfg.address.Listen(cfg.certs.Public)
	if err != nil {
		return err
	}
	defer listener.Close()

	// Start in the background, so that the server can say what maintenance is waiting for.
	workers := service.NewGroup(ctx)
	defer workers.Stop()
	workers.Go(func(ctx context.Context) {
		if err := start(ctx); err != nil {
			return // told to stop
		}

		workers.Go(repairer.run)
		workers.Go(control.pausable(collector.run))
		workers.Go(control.pausable(scanner.run))
		workers.Go(counter.run)
		workers.Go(writer.Run)

		stats.Maintenance(cfg.orphanAge, func() metrics.Maintenance { return repairer.report(ctx).metrics() })
		startup.finish()
	})

	routes := httpd.Routes{
		"report":  httpd.Methods{http.MethodGet: repairer.serveReport},
		"metrics": stats,
		"healthz": httpd.Health(func() error { return executor.ready(ctx) }),
	}
	return httpd.Serve(ctx, listener, httpd.Checked(routes, startup.admit), stats, log)
}

func newCollector(e *executor) *collector {
	clock := &wallClock{live: e.dataServices.Live, date: e.dataClient.Date}
	sweeper := lifecycle.NewSweeper(e.metadata, clock.now, e.uploadAge, e.day, e.log)

	return &collector{
		live:       e.dataServices.Live,
		dataClient: e.dataClient,
		metadata:   e.metadata,
		references: e.metadata.References(),
		uploads:    e.metadata.Uploads(),
		state:      e.state,
		interval:   e.orphanAge,
		uploadAge:  e.uploadAge,
		keep:       e.keep,
		force:      e.force,
		firstSeen:  e.metadata.Maintenance("unexpected"),
		clock:      clock,
		counter:    e.counter,
		sweep:      sweeper.Sweep,
		log:        e.log,

		syncJournal: e.journal.Sync,
	}
}
