// Command maintenance removes blobs that nothing refers to, restores redundancy, and repairs damage
// before a client notices it.
//
// Run one for each store. A second one does no harm, but repeats the work.
//
// It serves a report at /report and metrics at /metrics. With -once it makes one pass, scans the
// store if that is due, and exits.
package main

import (
	"context"
	"errors"
	"flag"
	"log/slog"
	"net/http"
	"time"

	"gostore/chapter10/apiservice/erasure"
	"gostore/chapter10/apiservice/heartbeat"
	"gostore/chapter10/apiservice/locate"
	"gostore/chapter10/apiservice/objectstream"
	"gostore/chapter10/es"
	"gostore/chapter10/maintenance/gc"
	"gostore/chapter10/maintenance/lifecycle"
	"gostore/chapter10/maintenance/rollback"
	"gostore/chapter10/maintenance/scan"
	"gostore/chapter10/maintenance/startup"
	"gostore/chapter10/maintenance/status"
	"gostore/common/httpd"
	"gostore/common/metrics"
	"gostore/common/rabbitmq"
	"gostore/common/service"
)

// onceTimeout is how long -once waits for the rest of the store. Without a limit, cron would pile
// up waiting processes.
const onceTimeout = 15 * time.Second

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

	gc   gc.Config
	scan scan.Config

	acceptRollback int64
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

	cfg.gc.OrphanAge = env.Duration("ORPHAN_AGE", time.Hour, "how long a stored or leased shard is safe from removal")
	cfg.gc.UploadAge = env.Duration("UPLOAD_AGE", 24*time.Hour, "how long an idle upload can be resumed")
	cfg.gc.KeepVersions = env.Number("KEEP_VERSIONS", 0, 1, "how many versions a name keeps; all if not set")
	cfg.gc.Force = env.Number("MAINTENANCE_FORCE", 0, 1, "how many unexpected orphans a pass may remove in any case")

	if env.Optional("LIFECYCLE_DAY", "refused: only chapter 12 has lifecycle rules") != "" {
		env.Invalidf("LIFECYCLE_DAY is not supported, because only chapter 12 has lifecycle rules: unset it")
	}

	cfg.acceptRollback = env.Number("ACCEPT_ROLLBACK", 0, 1, "confirms a restore of the metadata; see the report")

	cfg.scan.CountInterval = min(cfg.gc.OrphanAge, 2*time.Minute)
	cfg.scan.DeadAge = env.Duration("DEAD_AGE", 15*time.Minute, "how long to wait for a data service that is down")

	cfg.scan.Interval = env.Duration("SCAN_INTERVAL", 30*24*time.Hour, "time between the starts of two scans")
	cfg.scan.Rate = env.Number("SCAN_RATE", 8<<20, 1, "bytes to scan per second and data service")

	return cfg
}

// program has the parts of maintenance that need to be started.
type program struct {
	metadata     *es.Client
	dataServices *heartbeat.Monitor
	state        *status.State
	counter      *rollback.Counter // notices if the metadata goes back to an older state
	collector    *gc.Collector
	scanner      *scan.Scanner
	startup      *startup.Gate
	clients      *service.Group // goroutines that the workers rely on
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
	broker.Store = metadata.StoreID
	dataClient.Store = metadata.StoreID

	dataServices := heartbeat.NewMonitor(broker)

	shardClient, err := erasure.NewClient(dataClient, log)
	if err != nil {
		return err
	}

	state := status.NewState(metadata.MaintenanceDocument("report"), log)
	counter := rollback.NewCounter(metadata.Document("counter"), dataServices.Live, dataClient, state, log)
	counter.Accepted = cfg.acceptRollback

	clock := &gc.WallClock{Live: dataServices.Live, Date: dataClient.Date}
	sweeper := lifecycle.NewSweeper(metadata, clock.Now, cfg.gc.UploadAge, log)
	collector := gc.New(cfg.gc, gc.Parts{
		Live:       dataServices.Live,
		DataClient: dataClient,
		Metadata:   metadata,
		References: metadata.References(),
		Uploads:    metadata.Uploads(),
		FirstSeen:  metadata.MaintenanceDocument("unexpected"),
		Clock:      clock,
		Counter:    counter,
		State:      state,
		Sweep:      sweeper.Sweep,
	}, log)

	locator := locate.NewLocator(broker, dataServices.Live, dataClient.Client, stats.Locates(), log)
	repairer := erasure.NewRepairer(shardClient, locator, dataServices, stats.Repaired(), log)
	repairer.NewSearch = locator.Retrying

	scanner := scan.New(cfg.scan, scan.Parts{
		DataServices: dataServices,
		DataClient:   dataClient,
		References:   metadata.References(),
		Repairer:     repairer,
		State:        state,
	}, log)

	// The clients stop last, because the workers need them to finish.
	clients := service.NewGroup(context.WithoutCancel(ctx))
	defer clients.Stop()
	clients.Go(broker.Run)
	clients.Go(dataClient.Probe)

	p := &program{
		metadata:     metadata,
		dataServices: dataServices,
		state:        state,
		counter:      counter,
		collector:    collector,
		scanner:      scanner,
		startup:      startup.NewGate(log),
		clients:      clients,
	}
	if cfg.once {
		return p.runOnce(ctx)
	}
	return p.serve(ctx, cfg, stats, log)
}

// serve runs all workers and answers HTTP requests, until ctx is done.
func (p *program) serve(ctx context.Context, cfg settings, stats *metrics.Set, log *slog.Logger) error {
	listener, err := cfg.address.Listen(cfg.certs.Public)
	if err != nil {
		return err
	}
	defer listener.Close()

	// Start in the background, so that the server can say what maintenance is waiting for.
	workers := service.NewGroup(ctx)
	defer workers.Stop()
	workers.Go(func(ctx context.Context) {
		if err := p.start(ctx); err != nil {
			return // told to stop
		}

		workers.Go(p.scanner.RunCounts)
		workers.Go(p.collector.Run)
		workers.Go(p.scanner.RunScans)
		workers.Go(p.counter.Run)

		stats.Maintenance(cfg.gc.OrphanAge, func() metrics.Maintenance {
			return p.scanner.Report(ctx).Metrics()
		})
		p.startup.Finish()
	})

	routes := httpd.Routes{
		"report":  httpd.Methods{http.MethodGet: p.scanner.ServeReport},
		"metrics": stats,
		"healthz": httpd.Health(func() error { return p.checkReady(ctx) }),
	}
	return httpd.Serve(ctx, listener, httpd.Checked(routes, p.startup.Admit), stats, log)
}

// runOnce collects garbage, scans the store if that is due, and repairs it. These jobs do not
// depend on each other, so each runs even if an earlier one has failed.
func (p *program) runOnce(ctx context.Context) error {
	starting, cancel := context.WithTimeout(ctx, onceTimeout)
	defer cancel()
	if err := p.start(starting); err != nil {
		return err
	}

	collectErr := p.collector.RunOnce(ctx)
	scanErr := p.scanner.Scan(ctx)
	repairErr := p.scanner.Count(ctx)
	return errors.Join(collectErr, scanErr, repairErr)
}

// start waits for the rest of the store, and prepares what the workers need. It fails only if ctx
// is done first.
func (p *program) start(ctx context.Context) error {
	if err := p.startup.Await(ctx, p.loadState); err != nil {
		return err
	}

	p.clients.Go(p.state.Run)
	p.collector.CheckDownSince(ctx)
	return nil
}

// loadState reads what the last run has saved. It fails while the store is not ready.
func (p *program) loadState(ctx context.Context) error {
	if err := p.checkReady(ctx); err != nil {
		return err
	}
	return p.state.Load(ctx)
}

// checkReady returns an error unless the metadata and the data services can be used.
func (p *program) checkReady(ctx context.Context) error {
	if err := p.metadata.Ready(ctx); err != nil {
		return err
	}
	return p.dataServices.Ready()
}
