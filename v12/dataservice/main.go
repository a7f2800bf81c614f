// Command dataservice stores shards of objects on its disk, sends a heartbeat to the API services every second, and
// tells them which shards it holds.
package main

import (
	"context"
	"log/slog"
	"runtime/debug"
	"sync"
	"time"

	"gostore/chapter12/dataservice/heartbeat"
	"gostore/chapter12/dataservice/locate"
	"gostore/chapter12/dataservice/maintenance"
	"gostore/chapter12/dataservice/objects"
	"gostore/chapter12/dataservice/owner"
	"gostore/chapter12/dataservice/store"
	"gostore/chapter12/dataservice/temp"
	"gostore/chapter12/version"
	"gostore/common/files"
	"gostore/common/guard"
	"gostore/common/httpd"
	"gostore/common/rabbitmq"
	"gostore/common/service"
)

func main() {
	debug.SetGCPercent(50) // most of the heap is the index: garbage should not double it
	version.PrintIfAsked()
	service.Main(run)
}

func run(ctx context.Context, env *service.Env, log *slog.Logger) error {
	listen, certs, stats := env.Required("LISTEN_ADDRESS"), env.TLS(), env.Metrics()
	address, root := env.Advertised(listen), env.Directory("STORE_ROOT")
	brokerURL, prefix := env.Required("RABBITMQ_SERVER"), env.Optional("RABBITMQ_PREFIX")
	orphanAge := env.Duration("ORPHAN_AGE", time.Hour)
	weight, domain := env.Number("WEIGHT", heartbeat.BySize, 0), env.Optional("FAILURE_DOMAIN")
	if err := env.Err(); err != nil {
		return err
	}

	broker, err := rabbitmq.New(brokerURL, prefix, certs.Servers, stats, log)
	if err != nil {
		return err
	}
	dir, reserved, err := owner.Open(ctx, root, env.Optional("STORE_ID"))
	if err != nil {
		return err
	}
	defer dir.Close() // ignore the error: the kernel releases the lock when the process exits
	disk := files.NewWatched(dir)
	stats.DiskFree(disk.Free)
	content, err := store.Open(dir, orphanAge, stats)
	if err != nil {
		return err
	}
	content.Retired = weight == 0
	uploads := temp.NewUploads(content)
	guarded := guard.New(broker, address, root, dir, log).With(reserved) // against operator error
	asked := heartbeat.RollCalls(broker)
	identity, err := heartbeat.Identity(guarded.DiskID(), root, weight, domain)
	if err != nil {
		return err
	}
	locate.Answer(broker, address, content, log)
	log.Info("starting", "version", version.String())
	// ctx is canceled when the service is told to stop; serving is canceled after the last request.
	serving, served := context.WithCancel(context.WithoutCancel(ctx))
	ctx, stop := context.WithCancel(ctx)
	var background sync.WaitGroup
	defer background.Wait()
	defer served()
	defer stop()
	background.Go(func() { broker.Run(serving) })
	background.Go(func() {
		guarded.Await(ctx)
		heartbeat.Announce(ctx, broker, address, identity, disk.Free, asked)
	})
	background.Go(func() { disk.Watch(ctx, log) })
	background.Go(func() { disk.FollowPartitions(ctx, content.Refresh) })
	background.Go(func() { uploads.Sweep(ctx, log) })
	background.Go(func() { maintenance.SweepQuarantine(ctx, content, orphanAge, log) })

	return guarded.Serve(ctx, listen, certs.Mutual(log), httpd.Routes{
		"objects": objects.Handler(content),
		"temp":    temp.Handler(uploads),
		"locate":  locate.Handler(address, content),
		"healthz": httpd.Health(disk.Ready, broker.Ready, guarded.Ready),

		"maintenance": maintenance.Handler(content, log),
		"counter":     maintenance.Counter(root, dir),
		"used":        maintenance.Used(root),
		"pointer":     maintenance.Pointer(root, dir),
		"join":        maintenance.Join(guarded.DiskID()),
	}, stats)
}
