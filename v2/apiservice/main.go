// Command apiservice serves clients. It stores nothing itself. It forwards each request to the data
// service that holds the object, or picks one for a new object.
package main

import (
	"context"
	"log/slog"

	"gostore/chapter2/apiservice/heartbeat"
	"gostore/chapter2/apiservice/locate"
	"gostore/chapter2/apiservice/objects"
	"gostore/chapter2/apiservice/objectstream"
	"gostore/common/httpd"
	"gostore/common/metrics"
	"gostore/common/rabbitmq"
	"gostore/common/service"
)

// maxBodies is the maximum number of objects transferred at the same time. Each takes about 100 KB
// of memory.
const maxBodies = 512

func main() {
	service.Main(readSettings, run)
}

type settings struct {
	address service.Address
	certs   service.TLS

	brokerURL    string
	brokerPrefix string
}

func readSettings(env *service.Env) settings {
	var cfg settings
	cfg.address = env.Address("LISTEN_ADDRESS", "host:port to listen on")
	cfg.certs = env.TLS()

	cfg.brokerURL = env.Required("RABBITMQ_SERVER", "URL of the broker, such as amqp://user:password@host:5672")
	cfg.brokerPrefix = env.Optional("RABBITMQ_PREFIX", "prefix of exchange names, so that stores can share a broker")

	return cfg
}

func run(ctx context.Context, cfg settings, stats *metrics.Set, log *slog.Logger) error {
	broker, err := rabbitmq.New(cfg.brokerURL, cfg.brokerPrefix, cfg.certs.Servers, stats, log)
	if err != nil {
		return err
	}

	dataClient := objectstream.NewClient(cfg.certs.Peers)

	dataServices := heartbeat.NewMonitor(broker)
	locator := locate.NewLocator(broker, dataServices.Live, stats.Locates(), log)

	// Ctrl-C cancels ctx, but the clients keep running until the last request has ended.
	clients := service.NewGroup(context.WithoutCancel(ctx))
	defer clients.Stop()
	clients.Go(broker.Run)
	clients.Go(dataClient.Probe)

	objectHandler := objects.Handler(locator, dataServices, dataClient)
	routes := httpd.Routes{
		"objects": httpd.Admit(maxBodies, objectHandler, log),
		"locate":  locate.Handler(locator),
		"healthz": httpd.Health(dataServices.Ready),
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
