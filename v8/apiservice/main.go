// Command apiservice serves clients. It stores nothing itself: Elasticsearch has the names and versions, and the data
// services have the objects' bytes, split into shards.
package main

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"gostore/chapter8/apiservice/erasure"
	"gostore/chapter8/apiservice/heartbeat"
	"gostore/chapter8/apiservice/leases"
	"gostore/chapter8/apiservice/locate"
	"gostore/chapter8/apiservice/objects"
	"gostore/chapter8/apiservice/objectstream"
	"gostore/chapter8/apiservice/uploads"
	"gostore/chapter8/apiservice/versions"
	"gostore/chapter8/es"
	"gostore/common/httpd"
	"gostore/common/rabbitmq"
	"gostore/common/service"
)

// maxBodies is the maximum number of objects transferred at the same time. Each request buffers one stripe, plain and
// compressed, about 2 MB. With more at the same time, requests to data services would time out.
const maxBodies = 64

// maxLists is the maximum number of version lists sent at the same time. Each takes up to 3 MB of memory.
const maxLists = 16

func main() {
	service.Main(run)
}

func run(ctx context.Context, env *service.Env, log *slog.Logger) error {
	listen, certs, stats := env.Required("LISTEN_ADDRESS"), env.TLS(), env.Metrics()
	origins := env.Optional("ALLOWED_ORIGINS")
	brokerURL, prefix := env.Required("RABBITMQ_SERVER"), env.Optional("RABBITMQ_PREFIX")
	metadataConfig := es.Config{
		URL: env.Required("ES_SERVER"), TLS: certs.Servers, Index: env.OrElse("ES_INDEX", "metadata"),
	}
	uploadAge := env.Duration("UPLOAD_AGE", 24*time.Hour)
	if err := env.Err(); err != nil {
		return err
	}

	broker, err := rabbitmq.New(brokerURL, prefix, certs.Servers, stats, log)
	if err != nil {
		return err
	}
	metadata, err := es.New(metadataConfig, stats, log)
	if err != nil {
		return err
	}
	defer metadata.Close()
	dataServices := heartbeat.NewMonitor(broker)
	dataClient := objectstream.NewClient(certs.Peers)
	broker.Store, dataClient.Store = metadata.Store, metadata.Store // keeps other stores out
	locator := locate.NewLocator(broker, dataServices.Live, dataClient.Client, stats.Locates(), log)
	shards, err := erasure.NewClient(dataClient)
	if err != nil {
		return err
	}
	repairer := erasure.NewRepairer(shards, locator, dataServices, stats.Repaired(), log)
	leased := leases.New(locator, dataServices.Live, dataClient, metadata)
	blobs := objects.NewBlobs(locator, dataServices, shards, repairer)
	resumable := uploads.New(blobs, metadata, leased, uploadAge)

	// ctx is canceled when the service is told to stop; serving is canceled after the last request.
	serving, served := context.WithCancel(context.WithoutCancel(ctx))
	var background sync.WaitGroup
	defer background.Wait()
	defer served()
	background.Go(func() { broker.Run(serving) })
	background.Go(func() { dataClient.Probe(serving) })
	background.Go(func() { repairer.Run(serving) })

	bodies := httpd.Admit(maxBodies, httpd.Routes{
		"objects": objects.Handler(blobs, metadata, leased, resumable.Creation()),
		"uploads": resumable.Handler(),
	}, log)
	httpd.AwaitReady(ctx, dataServices.Ready)
	return httpd.Serve(ctx, listen, certs.Public, httpd.CORS(origins, httpd.Routes{
		"objects":  bodies,
		"uploads":  bodies,
		"versions": httpd.Admit(maxLists, versions.Handler(metadata), log),
		"locate":   locate.Handler(locator),
		"healthz":  httpd.Health(func() error { return metadata.Ready(ctx) }, dataServices.Ready),
	}), stats, log)
}
