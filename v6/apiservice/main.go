// Command apiservice serves clients. It stores nothing itself: Elasticsearch has the names and
// versions, and the data services have the objects' bytes, split into shards.
package main

import (
	"context"
	"log/slog"
	"time"

	"gostore/chapter6/apiservice/erasure"
	"gostore/chapter6/apiservice/heartbeat"
	"gostore/chapter6/apiservice/locate"
	"gostore/chapter6/apiservice/objects"
	"gostore/chapter6/apiservice/objectstream"
	"gostore/chapter6/apiservice/uploads"
	"gostore/chapter6/apiservice/versions"
	"gostore/chapter6/es"
	"gostore/common/guard"
	"gostore/common/httpd"
	"gostore/common/metrics"
	"gostore/common/rabbitmq"
	"gostore/common/service"
)

// maxBodies is the maximum number of objects transferred at the same time. Each request buffers one
// stripe, about 1.2 MB. With more at the same time, requests to data services would time out.
const maxBodies = 64

// maxLists is the maximum number of version lists sent at the same time. Each takes up to 3 MB of
// memory.
const maxLists = 16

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
	uploadAge time.Duration
	origins   []string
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
	cfg.uploadAge = env.Duration("UPLOAD_AGE", 24*time.Hour, "how long an idle upload can be resumed")
	cfg.origins = env.Origins("ALLOWED_ORIGINS", "origins whose web pages may use the store (* for all)")

	return cfg
}

func run(ctx context.Context, cfg settings, stats *metrics.Set, log *slog.Logger) error {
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

	dataServices := heartbeat.NewMonitor(broker)
	indexGuard := guard.NewIndex(broker, esClient, dataServices.Ready)
	locator := locate.NewLocator(broker, dataServices.Live, dataClient.Client, stats.Locates(), log)

	shardClient, err := erasure.NewClient(dataClient, log)
	if err != nil {
		return err
	}
	repairer := erasure.NewRepairer(shardClient, locator, dataServices, stats.Repaired(), log)

	blobs := objects.NewBlobs(locator, dataServices, shardClient, repairer)
	uploadService := uploads.New(blobs, esClient, uploads.Config{
		MaxIdle:  cfg.uploadAge,
		SpoolDir: cfg.spoolDir,
	})

	// Ctrl-C cancels ctx, but the clients keep running until the last request has ended.
	clients := service.NewGroup(context.WithoutCancel(ctx))
	defer clients.Stop()
	clients.Go(broker.Run)
	clients.Go(dataClient.Probe)

	// The workers outlive ctx too. They stop before the clients, because they need them.
	workers := service.NewGroup(context.WithoutCancel(ctx))
	defer workers.Stop()
	workers.Go(repairer.Run)
	workers.Go(repairer.RunSpread)

	// Objects and uploads share one limit.
	transfers := httpd.Admit(maxBodies, httpd.Routes{
		"objects": objects.Handler(blobs, esClient, uploadService.Creation()),
		"uploads": uploadService.Handler(),
	}, log)
	routes := httpd.Routes{
		"objects":  indexGuard.Handler(transfers),
		"uploads":  indexGuard.Handler(transfers),
		"versions": indexGuard.Handler(httpd.Admit(maxLists, versions.Handler(esClient), log)),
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

	return httpd.ServeTus(ctx, listener, httpd.CORS(cfg.origins, routes), stats, log)
}
