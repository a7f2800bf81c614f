// Command apiservice serves clients. It stores nothing itself: Elasticsearch has the names and versions, and the data
// services have the objects' bytes, split into shards.
package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"log/slog"
	"net/http"
	"os"
	"runtime/debug"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"gostore/chapter12/apiservice/erasure"
	"gostore/chapter12/apiservice/heartbeat"
	"gostore/chapter12/apiservice/leases"
	"gostore/chapter12/apiservice/locate"
	"gostore/chapter12/apiservice/members"
	"gostore/chapter12/apiservice/objects"
	"gostore/chapter12/apiservice/objectstream"
	"gostore/chapter12/apiservice/s3"
	"gostore/chapter12/apiservice/uploads"
	"gostore/chapter12/apiservice/versions"
	"gostore/chapter12/es"
	"gostore/chapter12/version"
	"gostore/common/httpd"
	"gostore/common/metrics"
	"gostore/common/rabbitmq"
	"gostore/common/service"
)

// maxBodies is the maximum number of objects transferred at the same time. Each request buffers one stripe, plain and
// compressed, about 2 MB. With more at the same time, requests to data services would time out.
const maxBodies = 64

// maxLists is the maximum number of version lists sent at the same time. Each takes up to 3 MB of memory.
const maxLists = 16

// memoryLimit makes the garbage collector run more often when the process uses nearly this much memory. Without a
// limit, the heap may grow to twice the size of the data in it, including unused buffers. GOMEMLIMIT overrides it.
const memoryLimit = 56 << 20

func main() {
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(memoryLimit)
	}
	version.PrintIfAsked()
	service.Main(run)
}

func run(ctx context.Context, env *service.Env, log *slog.Logger) error {
	listen, certs, stats := env.Required("LISTEN_ADDRESS"), env.TLS(), env.Metrics()
	brokerURL, prefix := env.Required("RABBITMQ_SERVER"), env.Optional("RABBITMQ_PREFIX")
	metadataConfig := es.Config{
		URL: env.Required("ES_SERVER"), TLS: certs.Servers, Index: env.OrElse("ES_INDEX", "metadata"),
	}
	uploadAge, s3Listen := env.Duration("UPLOAD_AGE", 24*time.Hour), env.Optional("S3_ADDRESS")
	access, err := readAccess(env)
	if err := cmp.Or(env.Err(), err); err != nil {
		return err
	}
	log.Info("starting", "version", version.String())
	broker, err := rabbitmq.New(brokerURL, prefix, certs.Servers, stats, log)
	if err != nil {
		return err
	}
	metadata, err := es.New(metadataConfig, stats, log)
	if err != nil {
		return err
	}
	defer metadata.Close()
	dataClient := objectstream.NewClient(certs.Peers)
	monitor := heartbeat.NewMonitor(broker).WithRollCall()
	dataServices := members.New(monitor, metadata.Document("map"), dataClient.Invite, log)
	broker.Store, dataClient.Store = metadata.Store, metadata.Store // keeps other stores out
	locator := locate.NewLocator(broker, dataServices, dataClient.Client, stats.Locates(), log)
	shards, err := erasure.NewClient(dataClient)
	if err != nil {
		return err
	}
	repairer := erasure.NewRepairer(shards, locator, dataServices, stats.Repaired(), log)
	leased := leases.New(locator, dataServices.Live, dataClient, metadata)
	blobs := objects.NewBlobs(locator, dataServices, shards, repairer)
	native := objects.New(blobs, metadata, leased)
	resumable := uploads.New(blobs, metadata, leased, uploadAge)
	gate := &gate{metadata: metadata, dataServices: dataServices}

	// ctx is canceled when the service is told to stop; serving is canceled after the last request.
	serving, served := context.WithCancel(context.WithoutCancel(ctx))
	var background sync.WaitGroup
	defer background.Wait()
	defer served()
	for _, run := range []func(context.Context){broker.Run, dataServices.Run, dataClient.Probe, repairer.Run, gate.watch} {
		background.Go(func() { run(serving) })
	}
	background.Go(func() { access.accounts.Watch(serving, log) })

	bodies := httpd.Admit(maxBodies, httpd.Routes{
		"objects": native.Handler(resumable.Creation()), "uploads": resumable.Handler(),
	}, log)
	buckets := &s3.Service{Objects: native, Uploads: resumable, Metadata: metadata, Leases: leased, Admit: gate.admit}
	httpd.AwaitReady(ctx, dataServices.CheckMap)
	return serveAll(ctx, map[string]http.Handler{
		listen: access.native(gate.handler(httpd.Routes{
			"objects":  bodies,
			"uploads":  bodies,
			"versions": httpd.Admit(maxLists, versions.Handler(metadata), log),
			"locate":   locate.Handler(locator),
			"healthz":  httpd.Health(func() error { return metadata.Ready(ctx) }, dataServices.Ready),
		})),
		s3Listen: access.s3(buckets),
	}, certs.Public, stats, log)
}

// serveAll serves each handler on its address until ctx is done or a server fails. It skips a handler without an
// address.
func serveAll(ctx context.Context, handlers map[string]http.Handler, secure *tls.Config, stats *metrics.Set,
	log *slog.Logger) error {
	servers, ctx := errgroup.WithContext(ctx)
	for address, handler := range handlers {
		if address != "" {
			servers.Go(func() error { return httpd.Serve(ctx, address, secure, handler, stats, log) })
		}
	}
	return servers.Wait()
}
