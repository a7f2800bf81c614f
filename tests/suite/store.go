package suite

import (
	"context"
	"crypto/tls"
	"errors"
	"net/http"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tools/cluster"
	"gostore/tools/stack"
)

const (
	dataServices = 6
	apiServices  = 2
	startTimeout = 5 * time.Minute // enough for a build without a cache and for containers to start
	stopTimeout  = 30 * time.Second
)

// build is a chapter under test and its programs.
type build struct {
	chapter  int    // its number
	programs string // directory of its programs; empty with -api

	onReal        bool                          // its servers are a real RabbitMQ and Elasticsearch
	acquireShared func() (stack.Servers, error) // acquires the servers that all concurrent test binaries share, once
	starting      chan struct{}                 // limits how many stores start at a time

	report  *report // nil after Attach
	logs    failureLogs
	rereads rereads // counted by AwaitRepair
}

// buildChapter builds the chapter in the working directory, unless -api names a running server.
func buildChapter(t *testing.T, number int) *build {
	want := serversRequest(t)
	onReal := stack.Expected(t.Context(), want) != stack.Embedded

	maxStarting := 8
	if onReal {
		// Elasticsearch creates one index at a time, and the last of many stores would miss its
		// deadline.
		maxStarting = 2
	}

	b := &build{
		chapter:       number,
		onReal:        onReal,
		report:        newReport(number),
		acquireShared: sync.OnceValues(func() (stack.Servers, error) { return acquire(t, want) }),
		starting:      make(chan struct{}, maxStarting),
	}
	if isExternal() {
		return b
	}

	ctx, cancel := context.WithTimeout(t.Context(), startTimeout)
	defer cancel()
	b.programs = t.TempDir()
	require.NoError(t, cluster.Build(ctx, workingDir(t), b.programs))
	return b
}

// Chapter returns the number of the chapter under test.
func (b *build) Chapter() int { return b.chapter }

// Store is a running store under test.
type Store struct {
	*build
	API  []string // base URLs, at least one
	HTTP *http.Client
	TLS  *tls.Config // used by HTTP; nil without TLS

	// The fields below are nil with -api.
	Cluster *cluster.Cluster
	Servers stack.Servers // nil for a chapter that needs none
}

// Attach returns the store of a cluster that the caller has started, and will stop.
func Attach(chapter int, c *cluster.Cluster) *Store {
	s := &Store{build: &build{chapter: chapter}, HTTP: &http.Client{Timeout: time.Minute}, Cluster: c}
	for _, api := range c.API {
		s.API = append(s.API, api.URL())
	}
	return s
}

// open starts a store, or connects to the one that -api names.
func (b *build) open(t *testing.T) *Store {
	if !isExternal() {
		return b.start(t, b.sharedServers)
	}
	s := &Store{build: b, HTTP: newHTTP(t, nil)}
	for _, address := range externalAddresses() {
		s.API = append(s.API, "http://"+address)
	}
	return s
}

// start runs a store until the end of the test. A chapter with API and data services uses the
// servers from acquire.
func (b *build) start(t testing.TB, acquire func(t testing.TB) stack.Servers) *Store {
	if cluster.Single(workingDir(t)) {
		return b.startOn(t, nil, func(*cluster.Config) {})
	}
	return b.startOn(t, acquire(t), func(*cluster.Config) {})
}

// Another runs a second store on the same servers until the end of the test. change may modify its
// configuration. With -api the test is skipped.
func (s *Store) Another(t *testing.T, change func(cfg *cluster.Config)) *Store {
	t.Helper()
	s.NeedProcesses(t)
	return s.startOn(t, s.Servers, change)
}

// Quiet runs another store, in which nothing happens in the background: it has no objects of
// earlier tests to repair, and its maintenance program is stopped.
func (s *Store) Quiet(t *testing.T) *Store {
	t.Helper()
	quiet := s.Another(t, func(*cluster.Config) {})
	if quiet.Cluster.Maintenance != nil {
		require.NoError(t, quiet.Cluster.Maintenance.Stop())
	}
	return quiet
}

// startOn runs a store on these servers until the end of the test. change may modify its
// configuration.
func (b *build) startOn(t testing.TB, servers stack.Servers, change func(cfg *cluster.Config)) *Store {
	cfg := cluster.Config{
		Chapter:  workingDir(t),
		Dir:      t.TempDir(),
		Programs: b.programs,
		Servers:  servers,
	}
	assignAddresses(t, &cfg)
	if isFlagSet("tls") && encryption().has(b.chapter) {
		ca := newCA(t, "ca")
		cfg.TLS = issue(t, ca, "service", asIs)
	}
	change(&cfg)

	s := &Store{build: b, Servers: servers}
	if cfg.TLS != nil {
		s.TLS = configOf(t, cfg.TLS)
	}
	s.HTTP = newHTTP(t, s.TLS)
	s.run(t, cfg)
	return s
}

// assignAddresses gives each process of the chapter free ports: one for requests, one for
// debugging, and one for S3 if it serves that.
func assignAddresses(t testing.TB, cfg *cluster.Config) {
	numData := dataServices
	numProcesses := dataServices + apiServices
	if cfg.Servers == nil { // chapter 1 is a single program
		numData = 0
		numProcesses = 1
	}

	const maintenancePorts = 2
	const s3Ports = apiServices
	free := takePorts(t, 2*numProcesses+maintenancePorts+s3Ports)

	cfg.DataServices = free[:numData]
	cfg.APIServices = free[numData:numProcesses]
	free = free[numProcesses:]

	if cluster.HasMaintenance(cfg.Chapter) {
		cfg.Maintenance = free[0]
		free = free[1:]
		numProcesses++
	}

	cfg.DebugAddresses = free[:numProcesses]
	free = free[numProcesses:]

	if cluster.HasS3(cfg.Chapter) {
		cfg.S3 = free[:s3Ports]
	}
}

// run starts the store's processes. At the end of the test it stops them, and shows their logs if
// anything has failed.
func (s *Store) run(t testing.TB, cfg cluster.Config) {
	s.starting <- struct{}{} // waits while too many other stores start
	defer func() { <-s.starting }()

	ctx, cancel := context.WithTimeout(t.Context(), startTimeout)
	defer cancel()
	started, err := cluster.Start(ctx, cfg)
	require.NoError(t, err)

	t.Cleanup(func() {
		if t.Failed() && !s.logs.wereShown(started) {
			s.logs.show(t, started, time.Time{})
		}

		err := started.Stop()
		if !assert.NoError(t, err) {
			s.logs.show(t, started, time.Time{})
		}
	})

	s.Cluster = started
	for _, api := range started.API {
		s.API = append(s.API, api.URL())
	}
}

// withProcesses returns s for a test that stops, kills or freezes processes. After the test it
// resumes them and waits until all are healthy.
func (s *Store) withProcesses(t *testing.T) *Store {
	t.Cleanup(func() { require.NoError(t, s.Cluster.Resume(context.Background())) })
	return s
}

// restoreServers starts the servers that a failed test has left stopped. Otherwise all later tests
// on this store would fail too.
func (s *Store) restoreServers(t *testing.T) {
	if !t.Failed() || s.Servers == nil {
		return
	}

	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	for _, start := range []func(context.Context) error{s.Servers.StartBroker, s.Servers.StartElasticsearch} {
		if err := start(ctx); !errors.Is(err, stack.ErrUnsupported) {
			require.NoError(t, err)
		}
	}
}

// NeedProcesses skips the test with -api.
func (s *Store) NeedProcesses(t *testing.T) {
	if s.Cluster == nil {
		s.Skip(t, "needs the store's processes and files; only its address is known")
	}
}

func workingDir(t testing.TB) string {
	dir, err := filepath.Abs(".")
	require.NoError(t, err)
	return dir
}

// takePorts returns n addresses with free ports, which stay reserved until the end of the test.
func takePorts(t testing.TB, n int) []string {
	ports, err := cluster.ReservePorts()
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, ports.Release()) })

	addresses, err := ports.Take(n)
	require.NoError(t, err)
	return addresses
}

// sharedServers returns servers that all concurrent test binaries share.
func (b *build) sharedServers(t testing.TB) stack.Servers {
	servers, err := b.acquireShared()
	require.NoError(t, err)
	return servers
}

// ownServers returns servers for this test binary only, until the end of the test.
func ownServers(t testing.TB) stack.Servers {
	want := serversRequest(t)
	want.Exclusive = true
	servers, err := acquire(t, want)
	require.NoError(t, err)
	return servers
}

// serversRequest returns the request for the servers that the chapter in the working directory
// needs.
func serversRequest(t testing.TB) stack.Request {
	return stack.Request{
		Ways:       stack.ForTests(),
		BrokerOnly: cluster.BrokerOnly(workingDir(t)),
		Log: func(line string) {
			if testing.Verbose() { // otherwise every failure would begin with these lines
				t.Log(line)
			}
		},
	}
}

// acquire returns servers until the end of the test.
func acquire(t testing.TB, want stack.Request) (stack.Servers, error) {
	ctx, cancel := context.WithTimeout(t.Context(), startTimeout)
	defer cancel()
	servers, err := stack.Acquire(ctx, want)
	if err != nil {
		return nil, err
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
		defer cancel()
		assert.NoError(t, servers.Close(ctx))
	})
	return servers, nil
}

// newHTTP returns a client that keeps up to 1,000 idle connections to each server until the end of
// the test.
func newHTTP(t testing.TB, secure *tls.Config) *http.Client {
	transport := &http.Transport{
		MaxIdleConnsPerHost: 1000,
		IdleConnTimeout:     5 * time.Second, // before the server closes an unused connection
		DisableCompression:  true,
		TLSClientConfig:     secure,
	}
	t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport, Timeout: 2 * time.Minute}
}

// AwaitHealthy waits until all these services are healthy.
func AwaitHealthy(t *testing.T, all ...*cluster.Process) {
	ctx, cancel := context.WithTimeout(t.Context(), MaintenanceTimeout)
	defer cancel()
	for _, p := range all {
		require.NoError(t, p.AwaitHealthy(ctx))
	}
}
