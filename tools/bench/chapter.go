package main

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"gostore/tools/cluster"
	"gostore/tools/stack"
)

// dataOrphanAge is how long the data services protect a new shard during -scale.
const dataOrphanAge = time.Minute

// s3Prefix comes before the directory of a chapter whose client uses S3.
const s3Prefix = "s3:"

// startChapter starts the chapter in the directory name, with its own RabbitMQ and Elasticsearch.
func startChapter(ctx context.Context, name, dir string, o options) (t *target, err error) {
	chapter, overS3 := strings.CutPrefix(name, s3Prefix)
	chapter, err = filepath.Abs(chapter)
	if err != nil {
		return nil, err
	}
	if _, err := os.Stat(filepath.Join(chapter, "go.mod")); err != nil {
		return nil, fmt.Errorf("%s is neither a chapter nor another target: %w", name, err)
	}
	var release []func() error // released in reverse order
	stop := func() error {
		var errs []error
		for i := range release {
			errs = append(errs, release[len(release)-1-i]())
		}
		return errors.Join(errs...)
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, stop())
		}
	}()
	ports, err := cluster.ReservePorts()
	if err != nil {
		return nil, err
	}
	release = append(release, ports.Release)
	cfg := cluster.Config{Chapter: chapter, Dir: dir}
	if err := addresses(&cfg, ports, o); err != nil {
		return nil, err
	}
	if o.idle && cluster.HasS3(chapter) {
		overS3 = true // as in a deployment: accounts and quotas have costs of their own
	}
	var simulated *simulation
	if len(o.scale) > 0 {
		overS3 = true
		simulated, cfg.Advertise = simulate(cfg.DataServices)
		release = append(release, simulated.close)

		// Let the collector remove what is deleted during the run. Maintenance keeps the default,
		// which is also the time between its passes.
		cfg.DataEnv = slices.Repeat([][]string{{"ORPHAN_AGE=" + dataOrphanAge.String()}}, dataServices)
	}
	if overS3 {
		if cfg.S3, err = ports.Take(len(cfg.APIServices)); err != nil {
			return nil, err
		}
	}
	if o.links != nil {
		o.links.place(&cfg)
	}
	if !cluster.Single(chapter) {
		if cfg.Servers, err = serversFor(ctx, cfg, o); err != nil {
			return nil, err
		}
		release = append(release, func() error { return closeServers(cfg.Servers) })
	}
	c, err := cluster.Start(ctx, cfg)
	if err != nil {
		return nil, err
	}
	release = append(release, c.Stop)
	t = chapterTarget(filepath.Clean(name), c, cfg, stop)
	t.simulation = simulated
	if overS3 {
		err = t.useS3(ctx, c, o)
	}
	return t, err
}

// startServers returns RabbitMQ and Elasticsearch without a store. The target has no client.
func startServers(ctx context.Context, dir string) (*target, error) {
	servers, err := acquire(ctx, dir, false)
	if err != nil {
		return nil, err
	}

	return &target{
		name:         "servers",
		about:        servers.Versions(),
		processes:    serverProcesses(servers.URLs()),
		healthChecks: serverChecks(servers.URLs()),
		stop:         func() error { return closeServers(servers) },
	}, nil
}

// useS3 replaces the clients of a chapter with S3 clients that share a new bucket.
func (t *target) useS3(ctx context.Context, c *cluster.Cluster, o options) error {
	account, err := c.Account()
	if err != nil {
		return err
	}
	keys := credentials.NewStaticV4(account.Key, account.Secret, "")

	writer, err := newS3Client(ctx, &url.URL{Scheme: o.scheme(), Host: c.API[0].S3}, keys, o)
	if err != nil {
		return err
	}
	t.client = writer
	if t.coldClient == nil {
		return nil
	}

	core, err := newS3Core(&url.URL{Scheme: o.scheme(), Host: c.API[1].S3}, keys, o)
	if err != nil {
		return err
	}
	t.coldClient = &s3Client{core: core, bucket: writer.bucket}
	return nil
}

func chapterTarget(name string, c *cluster.Cluster, cfg cluster.Config, stop func() error) *target {
	t := &target{name: name, about: "one server", client: newStoreClient(c.API[0].URL()), stop: stop}
	t.api, t.maintenance = c.API[0], c.Maintenance
	for _, p := range c.All() {
		t.processes = append(t.processes, process{name: p.Name, pid: p.PID})
		t.healthChecks = append(t.healthChecks, programCheck(p))
	}
	for _, p := range c.Data {
		t.drives = append(t.drives, p.Root)
	}
	apiServices := "one API service"
	if len(c.API) > 1 {
		apiServices = "two API services"
		t.coldClient = newStoreClient(c.API[1].URL())
	}
	if cfg.Servers != nil {
		t.about = fmt.Sprintf("%d data services, %s, %s", len(c.Data), apiServices, cfg.Servers.Versions())
		if cfg.Machines == nil { // otherwise they run in this process
			t.servers = serverProcesses(cfg.Servers.URLs())
		}
		t.processes = append(t.processes, t.servers...)
		t.healthChecks = append(t.healthChecks, serverChecks(cfg.Servers.URLs())...)
		if len(t.servers) == 0 {
			t.about += "; CPU time and memory without these servers"
		}
	}
	if _, err := os.Stat(filepath.Join(cfg.Chapter, "rs")); err == nil { // objects survive the loss of data services
		t.data, t.metadata = c.Data, cfg.Servers.URLs().Elasticsearch+"/"+c.Index()
		t.stoppable = c.Data[len(c.Data)-stoppedServices:]
	}
	if cluster.HasAdmin(cfg.Chapter) {
		t.admin = c.Admin
	}
	if cfg.DebugAddresses != nil {
		t.profiled = c.All()
	}
	return t
}

func addresses(cfg *cluster.Config, ports *cluster.Ports, o options) (err error) {
	apiServices := 1
	if cachesVersions(cfg.Chapter) && slices.Contains(o.loads, loadGet) {
		apiServices = 2
	}
	services := dataServices + apiServices
	if cluster.Single(cfg.Chapter) {
		services = 1
	}
	taken, err := ports.Take(2 * services)
	if err != nil {
		return err
	}
	cfg.DataServices = taken[:services-apiServices]
	cfg.APIServices = taken[services-apiServices : services]
	if o.profile != "" {
		cfg.DebugAddresses = taken[services:]
	} else if o.maintain && cluster.HasMaintenance(cfg.Chapter) {
		cfg.DebugAddresses = taken[services:] // for the metrics of the API service
		if taken, err = ports.Take(1); err != nil {
			return err
		}
		cfg.Maintenance = taken[0]
	}
	return nil
}

// cachesVersions reports whether the API services of a chapter remember what they have written.
func cachesVersions(chapter string) bool {
	_, err := os.Stat(filepath.Join(chapter, "es", "cache.go"))
	return err == nil
}

// serversFor starts the servers of a chapter.
func serversFor(ctx context.Context, cfg cluster.Config, o options) (stack.Servers, error) {
	if o.links != nil {
		return o.links.startServers(ctx, cfg.Dir)
	}
	return acquire(ctx, cfg.Dir, cluster.BrokerOnly(cfg.Chapter))
}

// acquire returns a pair of servers for one target only: embedded ones, unless STACK in the
// environment asks for others.
func acquire(ctx context.Context, dir string, brokerOnly bool) (stack.Servers, error) {
	return stack.Acquire(ctx, stack.Request{
		Ways:       []stack.Way{stack.Embedded},
		Dir:        filepath.Join(dir, "stack"),
		BrokerOnly: brokerOnly,
		Log:        func(string) {}, // the report has the versions
	})
}

func closeServers(servers stack.Servers) error {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	return servers.Close(ctx)
}

// serverProcesses returns the processes of RabbitMQ and Elasticsearch that are visible on this
// machine.
func serverProcesses(urls stack.URLs) (found []process) {
	if stack.Forced() == stack.Docker {
		return nil // Docker's ports belong to proxies, whose CPU time says nothing
	}

	for name, server := range map[string]string{"rabbitmq": urls.RabbitMQ, "elasticsearch": urls.Elasticsearch} {
		if u, err := url.Parse(server); err == nil && server != "" {
			found = append(found, listeners(name, u.Host)...)
		}
	}
	return oneEach(found)
}
