// Command apiservice serves clients. It stores nothing itself: Elasticsearch has the names and
// versions, and the data services have the objects' bytes.
package main

import (
	"context"
	"log/slog"

	"gostore/chapter3/apiservice/heartbeat"
	"gostore/chapter3/apiservice/locate"
	"gostore/chapter3/apiservice/objects"
	"gostore/chapter3/apiservice/objectstream"
	"gostore/chapter3/apiservice/versions"
	"gostore/chapter3/es"
	"gostore/common/guard"
	"gostore/common/httpd"
	"gostore/common/metrics"
	"gostore/common/rabbitmq"
	"gostore/common/service"
)

// maxBodies is the maximum number of objects transferred at the same time. Each takes about 100 KB
// of memory.
const maxBodies = 512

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

	return cfg
}

func run(ctx context.Context, cfg settings, stats *metrics.Set, log *slog.Logger) error {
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
	locator := locate.NewLocator(broker, dataServices.Live, stats.Locates(), log)

	// Ctrl-C cancels ctx, but the clients keep running until the last request has ended.
	clients := service.NewGroup(context.WithoutCancel(ctx))
	defer clients.Stop()
	clients.Go(broker.Run)
	clients.Go(dataClient.Probe)

	objectHandler := objects.Handler(locator, dataServices, dataClient, esClient)
	routes := httpd.Routes{
		"objects":  indexGuard.Handler(httpd.Admit(maxBodies, objectHandler, log)),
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

	return httpd.Serve(ctx, listener, routes, stats, log)
}
