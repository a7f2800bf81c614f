package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"gostore/tools/cluster"
)

const (
	dataServices    = 6
	stoppedServices = 2 // stopped for degraded reads

	startTimeout = 5 * time.Minute // enough for a build without a cache

	// settleTime is how long a store may take to notice that a data service stopped or returned: an
	// API service treats it as dead after 5 s.
	settleTime = 7 * time.Second
)

// target is a store under measurement.
type target struct {
	name      string
	about     string // description for the report
	client    client
	processes []process          // visible ones, for CPU time and memory
	servers   []process          // those of processes that are RabbitMQ and Elasticsearch
	data      []*cluster.Process // data services
	drives    []string           // directories of a chapter or of MinIO
	metadata  string             // URL of the index that takes new versions
	stoppable []*cluster.Process // stopped for degraded reads; none if the store does not support them
	profiled  []*cluster.Process // services with /debug/pprof
	stop      func() error

	coldClient client // of a second API service, which has written nothing; may be nil

	api, maintenance *cluster.Process // of a chapter; maintenance runs only where it is measured

	server *oneProcess // only for "gostore server"

	simulation *simulation // only for -scale

	healthChecks []healthCheck // those of deploy/compose.yaml; none for other stores

	admin func(ctx context.Context, args ...string) *cluster.Cmd // nil without a journal
}

// withTargets starts targets, calls do, and stops them.
func withTargets(ctx context.Context, o options, dir string, names []string,
	do func(*progress, []*target) error) (err error) {
	progress := newProgress()
	defer progress.done()
	var targets []*target
	defer func() {
		progress.say("stopping")
		for _, t := range targets {
			if stopErr := t.stop(); stopErr != nil {
				err = errors.Join(err, fmt.Errorf("stop %s: %w", t.name, stopErr))
			}
		}
	}()
	for _, name := range names {
		progress.say("starting", name)
		own, err := os.MkdirTemp(dir, filepath.Base(name)+"-")
		if err != nil {
			return err
		}
		t, err := openTarget(ctx, name, own, o)
		if err != nil {
			return err
		}
		targets = append(targets, t)
	}
	return do(progress, targets)
}

// openTarget starts a store, which keeps its data in dir. name is one of those in the documentation
// of this command. The caller stops the target, and removes dir.
func openTarget(ctx context.Context, name, dir string, o options) (*target, error) {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	switch {
	case name == "minio" || name == minioOnSix || name == minioOnOne:
		return startMinIO(ctx, name, dir, o)
	case isServer(name):
		return startServer(ctx, name, dir, o)
	case name == "servers":
		return startServers(ctx, dir)
	default:
		return startChapter(ctx, name, dir, o)
	}
}

// stopSome stops the services that degraded reads do not need.
func (t *target) stopSome() error {
	var errs []error
	for _, p := range t.stoppable {
		errs = append(errs, p.Stop())
	}
	return errors.Join(errs...)
}

// restartStopped starts the services that stopSome has stopped.
func (t *target) restartStopped(ctx context.Context) error {
	for _, p := range t.stoppable {
		if err := p.Start(); err != nil {
			return err
		}
	}
	for _, p := range t.stoppable {
		if err := p.AwaitHealthy(ctx); err != nil {
			return err
		}
	}
	return nil
}

// clientFor returns the client for a load. The first GET of an object must not profit from what its
// PUT has left in a cache.
func (t *target) clientFor(l load) client {
	if l == loadGet && t.coldClient != nil {
		return t.coldClient
	}
	return t.client
}

// can reports whether a store supports a load.
func (t *target) can(l load) bool { return l != loadDegraded || len(t.stoppable) > 0 }
