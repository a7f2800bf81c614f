// Package app wires the packages of the API service together.
package app

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net/http"
	"time"

	"golang.org/x/sync/errgroup"

	"gostore/chapter12/apiservice/native"
	"gostore/chapter12/apiservice/objects"
	"gostore/chapter12/apiservice/s3"
	"gostore/chapter12/apiservice/tus"
	"gostore/chapter12/blobs"
	"gostore/chapter12/blobs/erasure"
	"gostore/chapter12/blobs/leases"
	"gostore/chapter12/blobs/locate"
	"gostore/chapter12/blobs/objectstream"
	"gostore/chapter12/cluster/clock"
	"gostore/chapter12/cluster/gate"
	"gostore/chapter12/cluster/heartbeat"
	"gostore/chapter12/cluster/members"
	"gostore/chapter12/cluster/notice"
	"gostore/chapter12/cluster/vitals"
	"gostore/chapter12/es"
	"gostore/chapter12/internal/units"
	"gostore/chapter12/lock"
	"gostore/chapter12/tenants/accounts"
	"gostore/chapter12/tenants/buckets"
	"gostore/chapter12/tenants/quota"
	"gostore/chapter12/trust"
	"gostore/common/budget"
	"gostore/common/httpd"
	"gostore/common/metrics"
	"gostore/common/rabbitmq"
	"gostore/common/service"
)

// Run runs an API service until ctx is done, and returns its exit code.
func Run(ctx context.Context, sys service.System) int {
	return service.Run(ctx, sys, service.Program[settings]{
		ReadSettings: readSettings,
		Run:          run,
		HealthTLS:    trust.ClientHealthTLS,
	})
}

type settings struct {
	address service.Address
	trust   *trust.Trust
	secure  *tls.Config // of both ports; nil for plain HTTP
	network service.Network

	brokerURL    string
	brokerPrefix string

	metadata es.Config

	spoolDir  string
	spoolSize int64
	uploadAge time.Duration
	origins   []string

	memoryLimit func() (int64, error)

	s3Address service.Address
	s3Domains []string
	s3Buckets []string
	accounts  accounts.Config

	maxComplianceDays int64
}

func readSettings(env *service.Env) settings {
	var cfg settings
	cfg.address = env.Address("LISTEN_ADDRESS", "host:port to listen on")
	cfg.trust = trust.Read(env)
	cfg.secure = cfg.trust.ForClients(env)
	cfg.network = env.Network

	cfg.brokerURL = env.Required("RABBITMQ_SERVER", "URL of the broker, such as amqp://user:password@host:5672")
	cfg.brokerPrefix = env.Optional("RABBITMQ_PREFIX", "prefix of exchange names, so that stores can share a broker")

	cfg.metadata.URL = env.Required("ES_SERVER", "Elasticsearch nodes (URL or host:port), separated by commas")
	cfg.metadata.Index = env.OrElse("ES_INDEX", "metadata", "index with the metadata")
	cfg.metadata.TLS = cfg.trust.Servers
	cfg.metadata.Explain = cfg.trust.Explain
	cfg.metadata.Network = cfg.network
	cfg.metadata.FormatAge = 2 * time.Second // the gate has just checked, so a write need not

	cfg.spoolDir = env.OrElse("SPOOL_DIR", "/var/tmp", "directory on a disk, for pieces of uploads that are arriving")
	cfg.spoolSize = units.Size(env, "SPOOL_SIZE", "4GiB", 4*objects.MaxPiece, "space that may be used in SPOOL_DIR")
	cfg.uploadAge = units.Duration(env, "UPLOAD_AGE", "24h", "how long an idle upload can be resumed")
	cfg.origins = env.Origins("ALLOWED_ORIGINS", "origins whose web pages may use the store (* for all)")

	cfg.memoryLimit = env.MemoryLimit()

	cfg.s3Address = env.OptionalAddress("S3_ADDRESS", "host:port for the S3 API; without it there is none")

	cfg.accounts = accounts.ServiceConfig(env, cfg.trust.Keys)
	if cfg.s3Address.IsSet() && !cfg.accounts.HasAccounts() {
		env.Invalidf("S3_ADDRESS needs accounts: set ACCOUNTS_KEY, or S3_ROOT_KEY and S3_ROOT_SECRET")
	}
	cfg.s3Buckets = readBuckets(env, cfg.s3Address, cfg.accounts.Root)

	if !cfg.accounts.OpenNative {
		cfg.address = cfg.address.Authenticated()
	}
	cfg.s3Domains = readDomains(env, cfg.s3Address.IsSet() || cfg.accounts.OpenNative)

	cfg.maxComplianceDays = lock.ReadMaxDays(env)

	return cfg
}

func readDomains(env *service.Env, isUsed bool) []string {
	items := env.List("S3_DOMAIN", "* if the bucket is always in the path, or the store's host names")
	if len(items) > 0 && !isUsed {
		env.Invalidf("S3_DOMAIN needs S3_ADDRESS, or an open native API")
	}

	domains, err := s3.ParseDomains(items)
	if err != nil {
		env.Invalidf("S3_DOMAIN: %w", err)
	}
	return domains
}

func readBuckets(env *service.Env, s3Address service.Address, root accounts.Account) []string {
	names := env.List("S3_BUCKETS", "buckets to create at the start if they are missing")
	if len(names) == 0 {
		return nil
	}

	if !s3Address.IsSet() {
		env.Invalidf("S3_BUCKETS needs S3_ADDRESS")
	}
	if root.Key == "" {
		env.Invalidf("S3_BUCKETS needs S3_ROOT_KEY, which will own the buckets")
	}

	for _, name := range names {
		if err := buckets.CheckName(name); err != nil {
			env.Invalidf("S3_BUCKETS: %w", err)
		}
	}
	return names
}

func run(ctx context.Context, cfg settings, stats *metrics.Set, log *slog.Logger) error {
	memoryLimit, err := cfg.memoryLimit()
	if err != nil {
		return err
	}
	memory := budget.New(memoryLimit, stats).WithSpool(cfg.spoolSize)
	memory.Include(cfg.address.Connections())
	log.Info("memory is bounded", "MiB", memoryLimit>>20)

	if err := objects.CheckSpool(cfg.spoolDir); err != nil {
		return err
	}

	broker, err := rabbitmq.New(cfg.brokerURL, cfg.brokerPrefix, cfg.trust.Servers, stats, log)
	if err != nil {
		return err
	}
	broker.Network = cfg.network
	broker.Explain = cfg.trust.Explain

	esClient, err := es.New(cfg.metadata, stats, log)
	if err != nil {
		return err
	}
	defer esClient.Close()

	dataClient := objectstream.NewClient(cfg.trust.Peers)
	dataClient.IsPlain = cfg.trust.IsPlain
	dataClient.Dial = cfg.network.Dial

	// Messages and requests carry the store's ID, which keeps other stores out.
	broker.Store = esClient.StoreID
	dataClient.Store = esClient.StoreID

	monitor := heartbeat.NewMonitor(broker).WithRollCall()
	dataServices := members.New(monitor, esClient.Document("map"), dataClient.Invite, log)
	locator := locate.NewLocator(broker, dataServices, dataClient.Client, stats.Locates(), log)
	indexGate := gate.New(esClient, dataServices)

	// The clocks have a client of their own. A data service whose disk hangs still tells the time,
	// and that must not close its circuit in dataClient.
	clockClient := objectstream.NewClient(cfg.trust.Peers)
	clockClient.IsPlain = cfg.trust.IsPlain
	clockClient.Dial = cfg.network.Dial
	clockClient.Store = esClient.StoreID
	clocks := clock.NewWatcher(dataServices, clockClient.Date, log)
	clocks.Grace = 250 * time.Millisecond // one hung data service must not delay all requests

	vault := accounts.NewVault(esClient, cfg.accounts)
	directory := accounts.NewDirectory(cfg.accounts, vault.Load, log)
	directory.CheckIndex = refuseOutdated(indexGate)
	stats.AccountsInvalid(directory.Err)

	initialBuckets := &s3.InitialBuckets{
		Names: cfg.s3Buckets,
		Owner: cfg.accounts.Root.Key,
		Store: &buckets.Store{Metadata: esClient},
		Admit: indexGate.Admit,
	}

	checks := []vitals.Check{
		{Problem: indexGate.Problem, Refresh: indexGate.Refresh},
		{Problem: directory.Err, Refresh: directory.Refresh},
		{Problem: initialBuckets.Ready},
		{Problem: clocks.Problem, Refresh: clocks.Refresh},
	}
	address := cfg.address.OrHostName().String()
	reporter := vitals.NewReporter(broker, address, checks, stats)

	shardClient, err := erasure.NewClient(dataClient, log)
	if err != nil {
		return err
	}
	repairClient := shardClient.WithReserve(objectstream.HalfReserve)
	repairer := erasure.NewRepairer(repairClient, locator, dataServices, stats.Repaired(), log)
	repairer.OnFailure = reporter.AddSuspect

	defaults := buckets.Defaults{Store: &buckets.Store{Metadata: esClient}, Now: clocks.AtMost}
	leaseClient := leases.New(locator, dataServices.Live, dataClient, esClient)
	leaseClient.CheckClock = clocks.Check
	leaseClient.ApplyDefault = defaults.Apply
	leaseClient.ConfirmBucket = defaults.Confirm

	blobStore := blobs.New(locator, dataServices, shardClient, repairer, reporter)
	quotas := quota.NewLedger(esClient, log)
	objectService := objects.New(blobStore, esClient, leaseClient, objects.Config{
		MaxIdle:  cfg.uploadAge,
		Now:      clocks.AtLeast,
		SpoolDir: cfg.spoolDir,
		Quotas:   quotas,

		MemoryLimit: memoryLimit,
	})

	log.Info("starting", "version", service.Version())

	// Ctrl-C cancels ctx, but the clients keep running until the last request has ended.
	clients := service.NewGroup(context.WithoutCancel(ctx))
	defer clients.Stop()
	clients.Go(broker.Run)
	clients.Go(dataClient.Probe)
	clients.Go(clockClient.Probe)
	clients.Go(dataServices.Run)

	// The workers outlive ctx too. They stop before the clients, because they need them.
	workers := service.NewGroup(context.WithoutCancel(ctx))
	defer workers.Stop()
	workers.Go(memory.Trim)
	workers.Go(repairer.Run)
	workers.Go(indexGate.Run)
	workers.Go(directory.Run)
	workers.Go(quotas.Run)
	workers.Go(initialBuckets.Create)

	notices := notice.Sender{
		Broker:       broker,
		Program:      "API service",
		Address:      address,
		Certificates: cfg.trust.Expiries,
		Clock:        clocks,
	}
	workers.Go(notices.Run)

	healthChecks := []func() error{
		func() error { return indexGate.Admit(ctx) },
		func() error { return esClient.Ready(ctx) },
		dataServices.Ready,
		func() error { return directory.Ready(ctx) },
		initialBuckets.Ready,
		clocks.Ready,
	}

	nativeService := &native.Service{
		Objects:     objectService,
		Metadata:    esClient,
		Leases:      leaseClient,
		Locator:     locator,
		Quotas:      quotas,
		TimeReached: clocks.AtLeast,
	}
	tusService := &tus.Service{Objects: objectService}

	routes := nativeService.Routes(tusService.Creation())
	routes["uploads"] = tusService.Handler()
	routes["healthz"] = httpd.Health(healthChecks...)

	// Behind the guard, such a request is signed, or the operator trusts all clients of this API.
	isGuarded := func(r *http.Request) bool { return !accounts.IsPublic(r) }
	nativeAPI := reporter.Watch(indexGate.Handler(routes), isGuarded)
	nativeAPI = directory.Guard(nativeAPI, clocks.OwnOffset)
	nativeAPI = memory.Handler(nativeAPI)
	if len(cfg.origins) > 0 { // otherwise a preflight gets the 204 of tus
		nativeAPI = httpd.CORS(cfg.origins, nativeAPI)
	}

	s3Service := &s3.Service{
		Objects:  objectService,
		Metadata: esClient,
		Leases:   leaseClient,
		Quotas:   quotas,
		Defaults: defaults,
		Accounts: directory,
		Domains:  cfg.s3Domains,
		Admit:    indexGate.Admit,

		HealthChecks: healthChecks,
		ClockOffset:  clocks.OwnOffset,
		TimeReached:  clocks.AtLeast,

		MaxComplianceDays: cfg.maxComplianceDays,
	}

	isSigned := func(r *http.Request) bool { return budget.HasOwner(r.Context()) }
	s3API := reporter.Watch(s3Service.Handler(), isSigned)
	s3API = httpd.CORS(cfg.origins, memory.Handler(s3API))

	// Open the port only when ready, because a load balancer sends requests as soon as it can
	// connect.
	httpd.AwaitReady(ctx, dataServices.CheckMap)
	if err := directory.CheckKeys(ctx); err != nil {
		return err
	}

	workers.Go(clocks.Run)

	listener, err := cfg.address.Listen(cfg.secure)
	if err != nil {
		return err
	}
	defer listener.Close()
	workers.Go(reporter.Run) // only now, because a heartbeat says that clients can connect

	if !cfg.s3Address.IsSet() {
		return httpd.ServeTus(ctx, listener, nativeAPI, stats, log)
	}

	s3Listener, err := cfg.s3Address.Authenticated().Listen(cfg.secure)
	if err != nil {
		return err
	}
	defer s3Listener.Close()

	// If one server fails, the other stops too.
	servers, serveCtx := errgroup.WithContext(ctx)
	servers.Go(func() error { return httpd.ServeTus(serveCtx, listener, nativeAPI, stats, log) })
	servers.Go(func() error { return httpd.Serve(serveCtx, s3Listener, s3API, stats, log) })
	return servers.Wait()
}

// refuseOutdated returns a function that fails for an outdated index, whose accounts may include
// revoked ones. It also fails for one of another format, whose accounts might look damaged, and
// for one that does not respond.
func refuseOutdated(indexGate *gate.Gate) func(context.Context) error {
	return func(ctx context.Context) error {
		err := indexGate.Admit(ctx)
		if errors.Is(err, es.ErrOutdated) || es.IsOtherFormat(err) || errors.Is(err, es.ErrUnreachable) {
			return err
		}
		return nil
	}
}
