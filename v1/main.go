// Command v1 is chapter 1: an object store in one process. An object is a name and bytes; clients
// PUT and GET it over HTTP.
//
//	LISTEN_ADDRESS=:8888 STORE_ROOT=/tmp/store go run .
package main

import (
	"context"
	"log/slog"

	"gostore/chapter1/objects"
	"gostore/common/files"
	"gostore/common/httpd"
	"gostore/common/metrics"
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
	root    string
}

func readSettings(env *service.Env) settings {
	var cfg settings
	cfg.address = env.Address("LISTEN_ADDRESS", "host:port to listen on")
	cfg.root = env.Directory("STORE_ROOT", "directory for the objects")
	env.RefuseTLS()

	return cfg
}

func run(ctx context.Context, cfg settings, stats *metrics.Set, log *slog.Logger) error {
	listener, err := cfg.address.Listen(nil) // no TLS
	if err != nil {
		return err
	}
	defer listener.Close()

	dir, err := files.Open(cfg.root)
	if err != nil {
		return err
	}
	defer dir.Close() // ignore the error: the kernel releases the lock when the process exits

	disk, stopProbe := startProbe(ctx, dir, stats, log)
	defer stopProbe()

	routes := httpd.Routes{
		"objects": httpd.Admit(maxBodies, objects.Handler(dir), log),
		"healthz": httpd.Health(disk.Ready),
	}
	return httpd.Serve(ctx, listener, routes, stats, log)
}

// startProbe probes the disk in the background, so that /healthz notices if it fails. It also adds
// the free space to the metrics. The caller must call stop.
func startProbe(ctx context.Context, dir *files.Dir, stats *metrics.Set,
	log *slog.Logger) (disk *files.Watched, stop func()) {
	disk = files.NewWatched(dir)
	stats.DiskFree(disk.Free)

	workers := service.NewGroup(ctx)
	workers.Go(func(ctx context.Context) { disk.Watch(ctx, log) })

	return disk, workers.Stop
}
