// Package app wires the packages of the data service together.
//
// The data service's HTTP API is internal. These packages describe it:
//
//	/objects/       objects: reads shards, and stores those that fit into one request
//	/temp/          temp: stores shards in two phases
//	/locate/        locate: says which shards of a blob are here
//	/maintenance/   maintenance, which also has /counter/, /pointer/, /join/, /used/ and /footprint/
//	/healthz        200 if the broker and the disk work, and no copy of the disk is running
//
// Our programs name their store in the header Gostore-Store, and their format number in
// Gostore-Format. A request with another store or number gets 409. So does a DELETE that names no
// store, except below /temp/.
package app

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"gostore/chapter12/cluster/notice"
	"gostore/chapter12/dataservice/heartbeat"
	"gostore/chapter12/dataservice/locate"
	"gostore/chapter12/dataservice/maintenance"
	"gostore/chapter12/dataservice/objects"
	"gostore/chapter12/dataservice/owner"
	"gostore/chapter12/dataservice/probe"
	"gostore/chapter12/dataservice/store"
	"gostore/chapter12/dataservice/temp"
	"gostore/chapter12/format"
	"gostore/chapter12/internal/units"
	"gostore/chapter12/trust"
	"gostore/common/files"
	"gostore/common/guard"
	"gostore/common/httpd"
	"gostore/common/metrics"
	"gostore/common/rabbitmq"
	"gostore/common/service"
)

// Run runs a data service until ctx is done, and returns its exit code.
func Run(ctx context.Context, sys service.System) int {
	return service.Run(ctx, sys, service.Program[settings]{
		ReadSettings: readSettings,
		Run:          run,
		HealthTLS:    trust.PeerHealthTLS,
	})
}

type settings struct {
	address    service.Address
	advertised string
	trust      *trust.Trust
	secure     *tls.Config // of the port; nil on loopback
	network    service.Network
	root       string
	reserve    int64

	brokerURL    string
	brokerPrefix string

	orphanAge time.Duration

	weight  int64
	domain  string
	storeID string
}

func readSettings(env *service.Env) settings {
	var cfg settings
	cfg.address = env.Address("LISTEN_ADDRESS", "host:port to listen on")
	cfg.advertised = env.Advertised(cfg.address)
	cfg.trust = trust.Read(env)
	cfg.secure = cfg.trust.ForPeers(env, cfg.address, cfg.advertised)
	cfg.network = env.Network
	cfg.root = env.Directory("STORE_ROOT", "directory for the objects")
	cfg.reserve = units.Size(env, "DISK_RESERVE", "0", 0,
		"space that clients must leave free on the disk, such as 8GiB")

	cfg.brokerURL = env.Required("RABBITMQ_SERVER", "URL of the broker, such as amqp://user:password@host:5672")
	cfg.brokerPrefix = env.Optional("RABBITMQ_PREFIX", "prefix of exchange names, so that stores can share a broker")

	cfg.orphanAge = units.Duration(env, "ORPHAN_AGE", "1h", "how long a stored or leased shard is safe from removal")

	cfg.weight = env.Number("WEIGHT", heartbeat.BySize, 0,
		"this disk's share of all shards; its size in GiB if not set, and 0 retires it")
	cfg.domain = env.Optional("FAILURE_DOMAIN", "this disk's machine or rack; the advertised host if not set")
	cfg.domain = cmp.Or(cfg.domain, heartbeat.DomainOf(cfg.advertised))
	if !heartbeat.IsValidDomain(cfg.domain) {
		env.Invalidf("FAILURE_DOMAIN=%.40q is not a name: use up to 64 letters, digits, _, . and -", cfg.domain)
	}
	cfg.storeID = env.Optional("STORE_ID", "the store that an empty disk may join")

	return cfg
}

func run(ctx context.Context, cfg settings, stats *metrics.Set, log *slog.Logger) error {
	broker, err := rabbitmq.New(cfg.brokerURL, cfg.brokerPrefix, cfg.trust.Servers, stats, log)
	if err != nil {
		return err
	}
	broker.Network = cfg.network
	broker.Explain = cfg.trust.Explain

	store.RenameUnreadable(cfg.root, log)
	dir, ownership, err := owner.Open(ctx, cfg.root, cfg.storeID)
	if err != nil {
		return err
	}
	defer dir.Close() // ignore the error: the kernel releases the lock when the process exits

	fileStore, err := store.Open(dir, cfg.orphanAge, stats)
	if err != nil {
		return err
	}
	fileStore.Log = log.With("address", cfg.advertised)
	fileStore.WarnIfUnlisted()
	fileStore.Retired = cfg.weight == 0
	fileStore.Reserve = cfg.reserve
	uploads := temp.NewUploads(fileStore)

	steady := maintenance.OpenSteadyClock(cfg.root, dir, log)
	disk := probe.NewDisk(cfg.root, dir, fileStore, log)
	disk.EachRound = steady.SaveIfMoved
	freeForClients := func() (int64, error) {
		free, err := disk.Free()
		return fileStore.Available(free, store.NoReserve), err
	}
	stats.DiskFree(freeForClients)

	freeIfPresent := func() (int64, error) {
		if err := disk.CheckPresent(); err != nil {
			return 0, err
		}
		return freeForClients()
	}

	// The guard refuses requests of other stores, and detects a running copy of this disk.
	diskGuard := guard.New(broker, cfg.advertised, cfg.root, dir, log).With(ownership)
	identity, err := heartbeat.Identity(diskGuard.DiskID(), cfg.root, cfg.weight, cfg.domain)
	if err != nil {
		return err
	}

	inflation, err := heartbeat.Inflation(cfg.root, cfg.weight)
	if err != nil {
		return err
	}

	// Heartbeats carry the counter, so that each API service can tell whether its index is current.
	storeID, _ := ownership.Store(ctx) // the broker's client gets the same error, and reports it
	counterHandler, counter := maintenance.Counter(cfg.root, dir, storeID)
	describe := func() string {
		free, _ := disk.Free() // after an error, no heartbeat is sent
		freeForRepairs := fileStore.Available(free, store.HalfReserve)
		return fmt.Sprintf("%s %d %d %d %d", identity, counter(), freeForRepairs, format.Current, inflation)
	}

	rollCalls := heartbeat.RollCalls(broker)
	locate.Answer(broker, cfg.advertised, disk, log)

	listener, err := cfg.address.Listen(cfg.secure)
	if err != nil {
		return err
	}
	defer listener.Close()

	log.Info("starting", "version", service.Version())

	// Ctrl-C cancels ctx, but the broker stays connected until the last request has ended.
	clients := service.NewGroup(context.WithoutCancel(ctx))
	defer clients.Stop()
	clients.Go(broker.Run)

	// The heartbeats end with ctx, so that API services stop sending new requests.
	workers := service.NewGroup(ctx)
	defer workers.Stop()
	workers.Go(func(ctx context.Context) {
		diskGuard.Await(ctx) // waits until the guard has found no copy
		files.RunUntilDone(ctx, func() {
			heartbeat.Announce(ctx, broker, cfg.advertised, describe, freeIfPresent, rollCalls)
		})
	})
	workers.Go(disk.Run)
	workers.Go(func(ctx context.Context) { uploads.Sweep(ctx, log) })
	workers.Go(func(ctx context.Context) { maintenance.SweepQuarantine(ctx, fileStore, steady, cfg.orphanAge, log) })

	notices := notice.Sender{Broker: broker, Address: cfg.advertised, Certificates: cfg.trust.Expiries, Disk: disk}
	workers.Go(notices.Run)

	onShards := disk.InUse(maintenance.Handler(fileStore, cfg.advertised, log))
	routes := httpd.Routes{
		"objects": disk.InUse(objects.Handler(fileStore)),
		"temp":    disk.InUse(temp.Handler(uploads)),
		"locate":  locate.Handler(cfg.advertised, disk),
		"healthz": httpd.Health(disk.Ready, broker.Ready, diskGuard.Ready),

		"maintenance": maintenance.WithStatus(onShards, fileStore, disk, steady),
		"counter":     httpd.Routine(counterHandler, http.MethodGet, http.MethodPatch),
		"used":        httpd.Routine(maintenance.Used(cfg.root), http.MethodGet),
		"footprint":   maintenance.Footprint(cfg.root, dir),
		"pointer":     httpd.Routine(maintenance.Pointer(cfg.root, dir), http.MethodGet),
		"join":        maintenance.Join(diskGuard.DiskID()),
	}
	return diskGuard.Serve(ctx, listener, routes, stats)
}
