// Command apiservice serves clients. It stores nothing itself: Elasticsearch has the names and
// versions, and the data services have the objects' bytes, split into shards.
package main

import (
	"context"
	"log/slog"
	"time"

	"gostore/chapter9/apiservice/erasure"
	"gostore/chapter9/apiservice/heartbeat"
	"gostore/chapter9/apiservice/leases"
	"gostore/chapter9/apiservice/locate"
	"gostore/chapter9/apiservice/objects"
	"gostore/chapter9/apiservice/objectstream"
	"gostore/chapter9/apiservice/placement"
	"gostore/chapter9/apiservice/uploads"
	"gostore/chapter9/apiservice/versions"
	"gostore/chapter9/es"
	"gostore/common/budget"
	"gostore/common/guard"
	"gostore/common/httpd"
	"gostore/common/metrics"
	"gostore/common/rabbitmq"
	"gostore/common/service"
)

func main() {
	service.Main(readSettings, run)
}

type settings struct {
	address service.Address
	certs   service.TLS

	brokerURL    string
	brokerPrefix string

	metadata es.Config

	spoolDir  string
	spoolSize int64
	uploadAge time.Duration
	origins   []string

	memoryLimit string
}

func readSettings(env *service.Env) settings {
	var cfg settings
	cfg.address = env.Address("LISTEN_ADDRESS", "host:port to listen on")
	cfg.certs = env.TLS()

	cfg.brokerURL = env.Required("RABBITMQ_SERVER", "URL of the broker, such as amqp://user:password@host:5672")
	cfg.brokerPrefix = env.Optional("RABBITMQ_PREFIX", "prefix of exchange names, so that stores can share a broker")

	cfg.metadata.URL = env.Required("ES_SERVER", "URL or host:port of Elasticsearch")
	cfg.metadata.Index = env.OrElse("ES_INDEX", "metadata", "index with the metadata")
	cfg.metadata.TLS = cfg.certs.Servers

	cfg.spoolDir = env.OrElse("SPOOL_DIR", "/var/tmp", "directory on a disk, for pieces of uploads that are arriving")
	cfg.spoolSize = env.Number("SPOOL_SIZE", 4<<30, 4*objects.MaxPiece, "bytes that may be used in SPOOL_DIR")
	cfg.uploadAge = env.Duration("UPLOAD_AGE", 24*time.Hour, "how long an idle upload can be resumed")
	cfg.origins = env.Origins("ALLOWED_ORIGINS", "origins whose web pages may use the store (* for all)")

	cfg.memoryLimit = env.Optional("GOMEMLIMIT", "memory to use; 1GiB, or half of the machine or container if less")

	return cfg
}

func run(ctx context.Context, cfg settings, stats *metrics.Set, log *slog.Logger) error {
	memoryLimit, err := budget.ApplyLimit(cfg.memoryLimit)
	if err != nil {
		return err
	}
	memory := budget.New(memoryLimit, stats).WithSpool(cfg.spoolSize)
	memory.Include(cfg.address.Connections())
	log.Info("memory is bounded", "MiB", memoryLimit>>20)

	if err := uploads.CheckSpool(cfg.spoolDir); err != nil {
		return err
	}

	broker, err := rabbitmq.New(cfg.brokerURL, cfg.brokerPrefix, cfg.certs.Servers, stats, log)
	if err != nil {
		return err
	}

	esClient, err := es.New(cfg.metadata, stats, log)
	if err != nil {
		return err
	}
	defer esClient.Close()

	dataClient := objectstream.NewClient(cfg.certs.Peers)

	// Messages and requests carry the store's ID, which keeps other stores out.
	broker.Store = esClient.StoreID
	dataClient.Store = esClient.StoreID

	dataServices := heartbeat.NewMonitor(broker).WithRollCall()
	indexGuard := guard.NewIndex(broker, esClient, dataServices.Ready)
	locator := locate.NewLocator(broker, dataServices.Live, dataClient.Client, stats.Locates(), log)

	shardClient, err := erasure.NewClient(dataClient, log)
	if err != nil {
		return err
	}
	repairer := erasure.NewRepairer(shardClient, locator, dataServices, stats.Repaired(), log)

	leaseClient := leases.New(locator, dataServices.Live, dataClient, esClient)
	blobs := objects.NewBlobs(locator, dataServices, shardClient, repairer)
	homes := placement.NewHomes(dataServices.Live)
	uploadService := uploads.New(blobs, esClient, leaseClient, uploads.Config{
		MaxIdle:  cfg.uploadAge,
		SpoolDir: cfg.spoolDir,

		MemoryLimit: memoryLimit,
	})

	// Ctrl-C cancels ctx, but the clients keep running until the last request has ended.
	clients := service.NewGroup(context.WithoutCancel(ctx))
	defer clients.Stop()
	clients.Go(broker.Run)
	clients.Go(dataClient.Probe)

	// The workers outlive ctx too. They stop before the clients, because they need them.
	workers := service.NewGroup(context.WithoutCancel(ctx))
	defer workers.Stop()
	workers.Go(memory.Trim)
	workers.Go(repairer.Run)

	routes := httpd.Routes{
		"objects":  indexGuard.Handler(objects.Handler(blobs, esClient, leaseClient, homes, uploadService.Creation())),
		"uploads":  indexGuard.Handler(uploadService.Handler()),
		"versions": indexGuard.Handler(versions.Handler(esClient)),
		"locate":   locate.Handler(locator),
		"healthz":  httpd.Health(func() error { return indexGuard.Ready(ctx) }, dataServices.Ready),
	}

	// Open the port only when ready, because a load balancer sends requests as soon as it can
	// connect.
	httpd.AwaitReady(ctx, dataServices.Ready)
	listener, err := cfg.address.Listen(cfg.certs.Public)
	if err != nil {
		return err
	}
	defer listener.Close()

	return httpd.ServeTus(ctx, listener, httpd.CORS(cfg.origins, memory.Handler(routes)), stats, log)
}
