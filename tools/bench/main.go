// Command bench measures a store, and prints the figures as Markdown. By default, its own client
// sends PUTs and GETs to a chapter, as docs/reference/09-performance.md describes:
//
//	go run ./tools/bench v5
//	go run ./tools/bench -compare v9 v8
//
// A flag selects another measurement. docs/performance.md has their figures and their method:
//
//	-link 1gbit s3:v12 minio           one PUT or GET over links of that speed, as root
//	-jobs all s3:v12 minio             rclone, restic and the AWS CLI
//	-nights DIR s3:v12 minio           the space for two backups of a directory
//	-idle v12 minio servers            CPU time and written bytes of a day without clients
//	-versions 100000 server:v12        memory, start and listings of a store in one process
//	-scale 200000,2000000 v12          CPU time of listings and passes; see .ci/scale.sh
//	-recover 1000000 v12               the lag of the journal, and a recovery of the metadata
//	-restore 10000 v12                 the restore of a disk
//	-operations all s3:v12 minio       every operation that users call
//
// The command starts its targets, and removes them at the end. A target is one of these:
//
//	v12                a chapter's directory: six data services, with the native API
//	s3:v12             the same over S3
//	server:v12         "gostore server"
//	minio              six processes of MinIO, with a drive each
//	minio-6, minio-1   one process of MinIO, on six directories or on one
//	servers            RabbitMQ and Elasticsearch without a store, only for -idle
package main

import (
	"context"
	"errors"
	"flag"
	"io"
	"os"
	"os/signal"
	"syscall"

	"gostore/common/service"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	context.AfterFunc(ctx, stop) // a second signal kills: removing a million files may take long
	o, err := parse(os.Args[1:])
	if errors.Is(err, flag.ErrHelp) {
		return
	}
	if err != nil {
		service.Exit(2, err)
	}

	if err := newReport(os.Args[1:]).run(ctx, o, os.Stdout); err != nil {
		service.Exit(1, err)
	}
}

// run measures and writes the results to w. It leaves no files but the profiles.
func (r *report) run(ctx context.Context, o options, w io.Writer) (err error) {
	dir, err := os.MkdirTemp(o.dir, "gostore-bench-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	spread(dir)

	r.writeHead(w)
	switch o.measurement {
	case "link":
		return r.measureTransfers(ctx, o, dir, w)
	case "jobs":
		return r.measureJobs(ctx, o, dir, w)
	case "nights":
		return r.measureNights(ctx, o, dir, w)
	case "idle":
		return measureIdle(ctx, o, dir, w)
	case "versions":
		return measureSizes(ctx, o, dir, w)
	case "scale":
		return measureCosts(ctx, o, dir, w)
	case "recover":
		return measureJournal(ctx, o, dir, w)
	case "restore":
		return measureRestore(ctx, o, dir, w)
	case "operations":
		return r.measureOperations(ctx, o, dir, w)
	default:
		return r.measureLoads(ctx, o, dir, w)
	}
}
