// Package app wires the packages of the maintenance program together.
package app

import (
	"context"
	"crypto/tls"
	"errors"
	"flag"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"time"

	"gostore/chapter12/blobs/erasure"
	"gostore/chapter12/blobs/objectstream"
	"gostore/chapter12/cluster/clock"
	"gostore/chapter12/cluster/heartbeat"
	"gostore/chapter12/cluster/members"
	"gostore/chapter12/cluster/notice"
	"gostore/chapter12/cluster/standby"
	"gostore/chapter12/cluster/vitals"
	"gostore/chapter12/es"
	"gostore/chapter12/es/changes"
	"gostore/chapter12/health/servers"
	"gostore/chapter12/health/status"
	"gostore/chapter12/internal/units"
	"gostore/chapter12/journal"
	"gostore/chapter12/maintenance/control"
	"gostore/chapter12/maintenance/gc"
	"gostore/chapter12/maintenance/inventory"
	"gostore/chapter12/maintenance/lifecycle"
	"gostore/chapter12/maintenance/repair"
	"gostore/chapter12/maintenance/rollback"
	"gostore/chapter12/maintenance/space"
	"gostore/chapter12/maintenance/startup"
	"gostore/chapter12/maintenance/stop"
	"gostore/chapter12/maintenance/usage"
	"gostore/chapter12/tenants/audit"
	"gostore/chapter12/trust"
	"gostore/common/httpd"
	"gostore/common/metrics"
	"gostore/common/rabbitmq"
	"gostore/common/service"
)

// onceTimeout is how long -once waits for the rest of the store. Without a limit, cron would pile
// up waiting processes.
const onceTimeout = 15 * time.Second

// memoryShares divides the memory. A count or its repairs, the moves, the collector and "ok-to-stop" may
// each hold a reference table. The fifth share is for the scan's small table, and for everything else.
const memoryShares = 5

// Run runs the maintenance program until ctx is done, and returns its exit code.
func Run(ctx context.Context, sys service.System) int {
	flags := new(flag.FlagSet)
	once := flags.Bool("once", false, "make one pass, scan the store if that is due, and exit")

	return service.Run(ctx, sys, service.Program[settings]{
		Flags:        flags,
		ReadSettings: func(env *service.Env) settings { return readSettings(env, *once) },
		Run:          runAgainIfReplaced,
		HealthTLS:    trust.PeerHealthTLS,
	})
}

type settings struct {
	once       bool
	address    service.Address
	advertised string
	trust      *trust.Trust
	secure     *tls.Config // of the port; nil on loopback
	network    service.Network

	brokerURL    string
	brokerPrefix string

	elasticsearch es.Config
	memoryLimit   func() (int64, error)

	gc     gc.Config
	repair repair.Config
	scrub  repair.ScrubConfig
	day    time.Duration
}

func readSettings(env *service.Env, once bool) settings {
	cfg := settings{once: once}
	if !once {
		cfg.address = env.Address("LISTEN_ADDRESS", "host:port to listen on; -once needs none")
		cfg.advertised = env.Advertised(cfg.address.OrHostName())
	}
	cfg.trust = trust.Read(env)
	cfg.secure = cfg.trust.ForPeers(env, cfg.address, cfg.advertised)
	cfg.network = env.Network

	cfg.brokerURL = env.Required("RABBITMQ_SERVER", "URL of the broker, such as amqp://user:password@host:5672")
	cfg.brokerPrefix = env.Optional("RABBITMQ_PREFIX", "prefix of exchange names, so that stores can share a broker")

	cfg.elasticsearch.URL = env.Required("ES_SERVER", "Elasticsearch nodes (URL or host:port), separated by commas")
	cfg.elasticsearch.Index = env.OrElse("ES_INDEX", "metadata", "index with the metadata")
	cfg.elasticsearch.TLS = cfg.trust.Servers
	cfg.elasticsearch.Explain = cfg.trust.Explain
	cfg.elasticsearch.Network = cfg.network
	cfg.memoryLimit = env.MemoryLimit()

	cfg.gc.OrphanAge = units.Duration(env, "ORPHAN_AGE", "1h", "how long a stored or leased shard is safe from removal")
	cfg.gc.UploadAge = units.Duration(env, "UPLOAD_AGE", "24h", "how long an idle upload can be resumed")
	cfg.gc.KeepVersions = env.Number("KEEP_VERSIONS", 0, 1, "how many versions a name keeps; all if not set")
	cfg.gc.Force = env.Number("MAINTENANCE_FORCE", 0, 1, "how many unexpected orphans a pass may remove in any case")
	cfg.day = units.Duration(env, "LIFECYCLE_DAY", "24h", "length of a day in lifecycle rules; for tests")

	cfg.repair.MaxInterval = cfg.gc.OrphanAge
	cfg.repair.DeadAge = units.Duration(env, "DEAD_AGE", "15m", "how long to wait for a data service that is down")
	cfg.repair.RepairRate = units.Rate(env, "REPAIR_RATE", "32MiB", 128<<10,
		"bytes to repair per second and data service")
	cfg.repair.MoveRate = units.Rate(env, "MOVE_RATE", "32MiB", 128<<10, "bytes to move per second and data service")

	cfg.scrub.Interval = units.Duration(env, "SCAN_INTERVAL", "30d", "time between the starts of two scans")
	cfg.scrub.Rate = units.Rate(env, "SCAN_RATE", "8MiB", 1, "bytes to scan per second and data service")

	return cfg
}

// program has the parts of maintenance that need to be started.
type program struct {
	cfg          settings
	metadata     *es.Client
	dataServices *members.Members
	state        *status.State
	counter      *rollback.Counter // notices if the metadata goes back to an older state
	commands     *control.Commands
	journal      *journal.Writer
	collector    *gc.Collector
	repairer     *repair.Repairer
	scrubber     *repair.Scrubber
	prober       *servers.Prober
	space        *space.Watcher
	disks        *inventory.Disks
	dataClient   *objectstream.Client
	apiServices  *vitals.Monitor
	quotas       *usage.Worker
	notices      *notice.Board
	clocks       *clock.Watcher
	startup      *startup.Gate
	clients      *service.Group // goroutines that the workers rely on
}

// runAgainIfReplaced starts from scratch whenever another program has become the active one. So this
// one stands by, and keeps nothing that would be outdated when it takes over again.
func runAgainIfReplaced(ctx context.Context, cfg settings, stats *metrics.Set, log *slog.Logger) error {
	for {
		err := run(ctx, cfg, stats, log)
		if !errors.Is(err, standby.ErrReplaced) {
			return err
		}

		log.Info("starting again as a standby", "reason", err)
	}
}

func run(ctx context.Context, cfg settings, stats *metrics.Set, log *slog.Logger) error {
	broker, err := rabbitmq.New(cfg.brokerURL, cfg.brokerPrefix, cfg.trust.Servers, stats, log)
	if err != nil {
		return err
	}
	broker.Network = cfg.network
	broker.Explain = cfg.trust.Explain

	memoryLimit, err := cfg.memoryLimit()
	if err != nil {
		return err
	}

	cfg.elasticsearch.TableBytes = memoryLimit / memoryShares
	cfg.elasticsearch.LongListings = true
	metadata, err := es.New(cfg.elasticsearch, stats, log)
	if err != nil {
		return err
	}
	defer metadata.Close()

	dataClient := objectstream.NewClient(cfg.trust.Peers)
	dataClient.IsPlain = cfg.trust.IsPlain
	dataClient.Dial = cfg.network.Dial

	// Messages and requests carry the store's ID, which keeps other stores out.
	broker.Store = metadata.StoreID
	dataClient.Store = metadata.StoreID

	dataServices := members.New(heartbeat.NewMonitor(broker), metadata.Document("map"), dataClient.Invite, log)
	dataServices.DeadAge = cfg.repair.DeadAge

	shardClient, err := erasure.NewClient(dataClient, log)
	if err != nil {
		return err
	}

	state := status.NewState(metadata.MaintenanceDocument(status.DocumentID), log)
	state.Update(func(r *status.Report) { r.KeepVersions = &cfg.gc.KeepVersions })

	counter := rollback.NewCounter(metadata.Counter(), dataServices.Live, dataClient, state, log)
	commands := newCommands(metadata, log)
	disks := inventory.NewDisks(dataServices, dataClient, log)
	apiServices := vitals.NewMonitor(broker)
	notices := notice.NewBoard(broker)

	journalDisks, err := journal.NewDisks(broker, dataServices, dataClient.Client, log)
	if err != nil {
		return err
	}
	journalWriter := &journal.Writer{
		Disks:    journalDisks,
		Metadata: metadata,
		Check:    counter.Check,
		Raise:    counter.Raise,
		Adopt:    counter.Adopt,
		Log:      log,
	}

	clocks := clock.NewWatcher(dataServices, dataClient.Date, log)
	wallClock := &gc.WallClock{DataServices: dataServices, Date: dataClient.Date}
	sweeper := lifecycle.NewSweeper(metadata, wallClock.Now, cfg.gc.UploadAge, cfg.day, log)
	sweeper.Stamp = wallClock.Stamp
	sweeper.TimeReached = clocks.AtLeast

	collector := gc.New(cfg.gc, gc.Parts{
		Live:       dataServices.Live,
		Free:       dataServices.Free,
		DataClient: dataClient,
		Metadata:   metadata,
		References: metadata.References(),
		Uploads:    metadata.Uploads(),
		FirstSeen:  metadata.MaintenanceDocument("unexpected"),
		LastWalk:   metadata.MaintenanceDocument("walk"),
		Clock:      wallClock,
		Counter:    counter,
		State:      state,
		Sweep:      sweeper.Sweep,

		FollowChanges: changes.NewFollower(metadata, "keep", cfg.gc.KeepVersions, log).Run,
		SyncJournal:   journalWriter.Sync,
		TimeReached:   clocks.AtLeast,
	}, log)

	repairer := repair.New(cfg.repair, repair.Parts{
		DataServices: dataServices,
		DataClient:   dataClient,
		ShardClient:  shardClient.WithReserve(objectstream.HalfReserve),
		Disks:        disks,
		APIServices:  apiServices,
		Notices:      notices,
		References:   metadata.References(),
		Metadata:     metadata,
		Indices:      metadata.Indices(),
		Commands:     commands,
		Journal:      journalWriter,
		Counter:      counter,
		State:        state,
		Repaired:     stats.Repaired(),
	}, log)

	log.Info("starting", "version", service.Version())

	// The clients stop last, because the workers need them to finish.
	clients := service.NewGroup(context.WithoutCancel(ctx))
	defer clients.Stop()
	clients.Go(broker.Run)
	clients.Go(dataClient.Probe)
	clients.Go(clocks.Run)

	p := &program{
		cfg:          cfg,
		metadata:     metadata,
		dataServices: dataServices,
		state:        state,
		counter:      counter,
		commands:     commands,
		journal:      journalWriter,
		collector:    collector,
		repairer:     repairer,
		scrubber:     repair.NewScrubber(cfg.scrub, repairer),
		prober:       servers.NewProber(metadata, broker, cfg.advertised),
		space:        space.NewWatcher(dataServices, disks.UsedBytes, metadata),
		disks:        disks,
		dataClient:   dataClient,
		apiServices:  apiServices,
		quotas:       usage.NewWorker(metadata, cfg.gc.OrphanAge, log),
		notices:      notices,
		clocks:       clocks,
		startup:      startup.NewGate(log),
		clients:      clients,
	}
	if cfg.once {
		return p.runOnce(ctx)
	}

	ownNotices := notice.Sender{
		Broker:       broker,
		Program:      "maintenance",
		Address:      cfg.advertised,
		Certificates: cfg.trust.Expiries,
		Clock:        clocks,
	}
	clients.Go(ownNotices.Run)
	return p.serve(ctx, cfg, stats, log)
}

// newCommands returns the commands that an operator writes into the index of maintenance.
func newCommands(metadata *es.Client, log *slog.Logger) *control.Commands {
	pause := metadata.MaintenanceDocument("pause")
	scan := metadata.MaintenanceDocument("scan")
	records := metadata.MaintenanceDocument(audit.DocumentID)

	anyWritten := func(ctx context.Context) (bool, error) { return metadata.AnyWritten(ctx, pause, scan, records) }
	commands := control.New(pause, scan, anyWritten, log)
	commands.LogChanges = audit.NewReader(records, log).Poll
	return commands
}

// serve answers HTTP requests, and works once this program is active. It returns when ctx is done,
// or with standby.ErrReplaced or es.ErrTooNew.
func (p *program) serve(ctx context.Context, cfg settings, stats *metrics.Set, log *slog.Logger) error {
	listener, err := cfg.address.Listen(cfg.secure)
	if err != nil {
		return err
	}
	defer listener.Close()

	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)

	document := p.metadata.MaintenanceDocument(standby.DocumentID)
	checks := standby.Checks{
		Servers:      p.checkServers,
		DataServices: p.journal.Disks.CheckReachable,
		IsWorking:    func() bool { return p.isWorking(ctx) },
	}
	lease := standby.NewLease(document, cfg.advertised, checks, log)

	// Start in the background, so that the server can say what maintenance is waiting for.
	background := service.NewGroup(ctx)
	defer background.Stop()
	background.Go(func(ctx context.Context) {
		take := func(ctx context.Context) error {
			p.clocks.NoticeJump() // a standby has no poll
			return lease.Take(ctx)
		}
		if err := p.startup.Await(ctx, take); err != nil {
			return // told to stop
		}

		background.Go(func(ctx context.Context) { p.work(ctx, cfg, stats) })
		background.Go(func(ctx context.Context) { p.poll(ctx, stop) })
		err := lease.Hold(ctx)
		stop(err)
	})

	if err := httpd.Serve(ctx, listener, p.handler(ctx, lease, stats), stats, log); err != nil {
		return err
	}

	if cause := context.Cause(ctx); mustLeave(cause) {
		return cause
	}
	return nil
}

// mustLeave reports whether the work now belongs to another program, or to a later release.
func mustLeave(cause error) bool {
	return errors.Is(cause, standby.ErrReplaced) || errors.Is(cause, es.ErrTooNew)
}

// work runs all workers and exports their metrics, until ctx is done.
func (p *program) work(ctx context.Context, cfg settings, stats *metrics.Set) {
	if err := p.start(ctx); err != nil {
		return // told to stop
	}

	workers := service.NewGroup(ctx)
	defer workers.Stop()
	workers.Go(p.repairer.Run)
	workers.Go(p.repairer.VerifySuspects)
	workers.Go(p.commands.Pausable(p.repairer.VerifyLost))
	workers.Go(p.commands.Pausable(p.collector.Run))
	workers.Go(p.commands.Pausable(p.scrubber.Run))
	workers.Go(p.prober.Run)
	workers.Go(p.space.Run)
	workers.Go(p.disks.Run)
	workers.Go(p.followDataServices)
	workers.Go(p.counter.Run)
	workers.Go(p.journal.Run)
	workers.Go(p.quotas.Run)

	stats.Maintenance(cfg.gc.OrphanAge, func() metrics.Maintenance {
		return p.report(ctx).Metrics()
	})
	defer stats.DropMaintenance()

	p.startup.Finish()
	<-ctx.Done()

	if !mustLeave(context.Cause(ctx)) { // otherwise the active program continues the journal
		p.journal.Finish(ctx)
	}
}

// handler returns the HTTP API. It refuses requests until the workers run. A standby refuses only
// those for the report and for ok-to-stop.
func (p *program) handler(ctx context.Context, lease *standby.Lease, stats *metrics.Set) http.Handler {
	report := httpd.Methods{http.MethodGet: p.serveReport}
	checker := stop.New(p.repairer, p.dataServices, p.prober, p.disks, p.report)
	okToStop := httpd.Methods{http.MethodPost: checker.Serve}
	routes := httpd.Routes{
		"ok-to-stop": httpd.Checked(okToStop, p.startup.Admit),
		"report":     httpd.Checked(httpd.Routine(report, http.MethodGet), p.startup.Admit),
		"metrics":    stats,
		"healthz":    httpd.Health(func() error { return p.checkHealth(ctx) }),
	}

	return httpd.Checked(routes, func(r *http.Request) error {
		if lease.IsStandby() {
			return nil
		}
		return p.startup.Admit(r)
	})
}

// runOnce collects garbage, counts the buckets with a quota, scans the store if that is due, and
// repairs it. These jobs do not depend on each other, so each runs even if an earlier one has failed.
func (p *program) runOnce(ctx context.Context) error {
	starting, cancel := context.WithTimeout(ctx, onceTimeout)
	defer cancel()
	if err := p.start(starting); err != nil {
		return err
	}

	// The journal is written even during a pause. An error can be ignored here: the collector syncs
	// the journal again, and reports errors.
	_, _ = p.journal.Sync(ctx)
	defer p.journal.Finish(ctx) // the steps may take hours

	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	p.clients.Go(func(context.Context) { p.poll(ctx, stop) })

	err := p.commands.RunSteps(ctx, p.collector.RunOnce, p.quotas.RunOnce, p.scrubber.RunOnce, p.repairer.RunOnce)
	if cause := context.Cause(ctx); errors.Is(cause, es.ErrTooNew) {
		return cause // err only says that the steps were canceled
	}
	return err
}

// start waits for the rest of the store, and prepares what the workers need. It fails only if ctx
// is done first.
func (p *program) start(ctx context.Context) error {
	p.clients.Go(p.dataServices.Run) // it edits the map, which a standby must not do
	if err := p.startup.Await(ctx, p.loadState); err != nil {
		return err
	}

	p.clients.Go(p.state.Run)
	p.clients.Go(p.commands.Run)
	p.collector.CheckDownSince(ctx)
	return nil
}

// loadState reads what the last run has saved. It fails while the store is not ready.
func (p *program) loadState(ctx context.Context) error {
	if err := p.checkReady(ctx); err != nil {
		return err
	}
	if err := p.dataServices.CheckMap(); err != nil {
		return err
	}
	if err := p.commands.Poll(ctx); err != nil {
		return err
	}
	return p.state.Load(ctx)
}

// checkHealth answers /healthz. Maintenance starts on an outdated index, so that its report can say
// what is wrong, but it is not healthy there.
func (p *program) checkHealth(ctx context.Context) error {
	if err := p.checkReady(ctx); err != nil {
		return err
	}

	onDisks := p.dataServices.Counters() // first, because the counter may be rising
	counter, err := p.metadata.Counter().Load(ctx)
	if err != nil {
		return err
	}
	return counter.Check(onDisks)
}

// checkReady returns an error unless the metadata and the data services can be used.
func (p *program) checkReady(ctx context.Context) error {
	if err := p.checkServers(ctx); err != nil {
		return err
	}
	return p.dataServices.Ready()
}

// isWorking reports whether this program has just used the metadata, the broker and the data
// services. A round of the journal needs them, and runs whenever the poll fails or the heartbeats
// change.
//
// The heartbeats also arrive while this program cannot reach their senders, so it asks one of them.
func (p *program) isWorking(ctx context.Context) bool {
	live, err := p.dataServices.Live()
	if err != nil || !p.journal.IsWorking() {
		return false
	}

	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()

	address := live[rand.IntN(len(live))] // without an error, there is at least one
	_, err = p.dataClient.Status(ctx, address)
	return err == nil
}

// checkServers returns an error unless the metadata and the broker can be used. That is enough to
// become active: the disks of a new store may be waiting for maintenance to invite them.
func (p *program) checkServers(ctx context.Context) error {
	if err := p.metadata.Ready(ctx); err != nil {
		return err
	}
	if err := p.dataServices.CheckStore(ctx); err != nil {
		return err
	}

	_, err := p.dataServices.Heard()
	return err
}
