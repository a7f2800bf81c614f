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

	"gostore/common/service"
	"gostore/tools/cluster"
	"gostore/tools/gate"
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
	chapter  int           // its number
	programs string        // directory of its programs; empty with -api
	mains    cluster.Mains // its programs as functions; nil before chapter 12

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
	b := newBuild(number, expectedWay(t, want) != stack.Embedded)
	b.acquireShared = sync.OnceValues(func() (stack.Servers, error) { return b.acquire(t, want) })
	if !isExternal() {
		b.buildPrograms(t)
	}
	return b
}

func newBuild(number int, onReal bool) *build {
	maxStarting := 8
	if onReal {
		// Elasticsearch creates one index at a time, and the last of many stores would miss its
		// deadline.
		maxStarting = 2
	}

	return &build{
		chapter:  number,
		onReal:   onReal,
		report:   newReport(number),
		starting: make(chan struct{}, maxStarting),
	}
}

func (b *build) buildPrograms(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), startTimeout)
	defer cancel()
	b.programs = t.TempDir()
	require.NoError(t, cluster.Build(ctx, workingDir(t), b.programs))
}

// Chapter returns the number of the chapter under test.
func (b *build) Chapter() int { return b.chapter }

// Store is a running store under test. A test that needs OwnStore gets one without API and Cluster,
// which can only start others.
type Store struct {
	*build
	API  []string // base URLs, at least one
	HTTP *http.Client
	TLS  *tls.Config // used by HTTP; nil without TLS

	// A test must use these for its own connections and proxies, because it may be simulated.
	Network service.Network
	Gates   gate.Factory

	// The fields below are nil with -api.
	Cluster *cluster.Cluster
	Servers stack.Servers // nil for a chapter that needs none

	simulation *cluster.Simulation // nil for processes
	isGiven    bool                // the suite has started it, not a test
	isPaused   bool                // by Quiet, with -server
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
		return b.withoutStore(t, b.sharedServers).startGiven(t)
	}
	s := &Store{build: b, isGiven: true}
	s.HTTP = s.newHTTP(t)
	for _, address := range externalAddresses() {
		s.API = append(s.API, "http://"+address)
	}
	return s
}

// withoutStore returns what a test gets that needs OwnStore. A chapter with API and data services
// uses the servers from acquire.
func (b *build) withoutStore(t testing.TB, acquire func(t testing.TB) stack.Servers) *Store {
	s := &Store{build: b}
	s.HTTP = s.newHTTP(t)
	switch {
	case IsServer():
		s.Servers = serversToCome{skip: func() { s.Skip(t, NeedsProxy) }}
	case !cluster.Single(workingDir(t)):
		s.Servers = acquire(t)
	}
	return s
}

// startGiven runs a store for the tests that start none, until the end of t.
func (s *Store) startGiven(t testing.TB) *Store {
	given := s.start(t, func(*cluster.Config) {})
	given.isGiven = true
	return given
}

// Another runs a store on the same servers until the end of the test. change may modify its
// configuration. The test must be listed with OwnStore.
func (s *Store) Another(t *testing.T, change func(cfg *cluster.Config)) *Store {
	t.Helper()
	require.False(t, s.isGiven, "a test that starts a store must need OwnStore, or the one that it gets runs for nothing")
	return s.start(t, change)
}

// Quiet runs another store, in which nothing happens in the background: it has no objects of
// earlier tests to repair, and its maintenance program is stopped. In a server, that is only paused.
func (s *Store) Quiet(t *testing.T) *Store {
	t.Helper()
	quiet := s.Another(t, func(*cluster.Config) {})
	switch {
	case IsServer():
		quiet.setPaused(t, true)
	case quiet.Cluster.Maintenance != nil:
		require.NoError(t, quiet.Cluster.Maintenance.Stop())
	}
	return quiet
}

// start runs a store on the servers of s until the end of the test. change may modify its
// configuration.
func (s *Store) start(t testing.TB, change func(cfg *cluster.Config)) *Store {
	cfg := cluster.Config{
		Chapter:    workingDir(t),
		Dir:        t.TempDir(),
		Servers:    s.Servers,
		Simulation: s.simulation,
	}
	if s.simulation == nil {
		cfg.Programs = s.programs
	}

	s.assignAddresses(t, &cfg)
	if isFlagSet("tls") && encryption().has(s.chapter) {
		ca := newCA(t, "ca")
		cfg.TLS = issue(t, ca, "service", asIs)
	}
	change(&cfg)
	if IsServer() {
		s.useServer(t, &cfg)
	}

	started := &Store{build: s.build, Network: s.Network, Gates: s.Gates, Servers: s.Servers, simulation: s.simulation}
	if cfg.TLS != nil {
		started.TLS = configOf(t, cfg.TLS)
	}
	started.run(t, cfg)
	if IsServer() {
		started.attachToServer()
	}
	started.HTTP = started.newHTTP(t)
	return started
}

// assignAddresses gives each process of the chapter free ports: one for requests, one for
// debugging, and one for S3 if it serves that.
func (s *Store) assignAddresses(t testing.TB, cfg *cluster.Config) {
	numData := dataServices
	numProcesses := dataServices + apiServices
	if cfg.Servers == nil { // chapter 1 is a single program
		numData = 0
		numProcesses = 1
	}

	const maintenancePorts = 2
	const s3Ports = apiServices
	free := s.NewAddresses(t, 2*numProcesses+maintenancePorts+s3Ports)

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
	if s.simulation == nil {
		s.starting <- struct{}{} // waits while too many other stores start
		defer func() { <-s.starting }()
	}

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
	if isExternal() {
		s.Skip(t, "needs the store's processes and files; only its address is known")
	}
}

func workingDir(t testing.TB) string {
	dir, err := filepath.Abs(".")
	require.NoError(t, err)
	return dir
}

// NewAddress returns a host:port that is free, and stays reserved until the end of the test.
func (s *Store) NewAddress(t testing.TB) string { return s.NewAddresses(t, 1)[0] }

// NewAddresses is like NewAddress, for n addresses.
func (s *Store) NewAddresses(t testing.TB, n int) []string {
	if s.simulation == nil {
		return takePorts(t, n)
	}

	addresses := make([]string, n)
	for i := range addresses {
		addresses[i] = s.simulation.Network.NewAddress()
	}
	return addresses
}

// DeleteIndices deletes all indices whose names begin with name, and their templates.
func (s *Store) DeleteIndices(t *testing.T, name string) {
	t.Helper()
	client := stack.Client{Network: s.Network}
	require.NoError(t, client.DeleteIndices(s.Servers.URLs().Elasticsearch, name))
}

// takePorts reserves n free ports of this machine until the end of the test.
func takePorts(t testing.TB, n int) []string {
	ports, err := cluster.ReservePorts()
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, ports.Release()) })

	addresses, err := ports.Take(n)
	require.NoError(t, err)
	return addresses
}

// newHTTP returns a client that keeps up to 1,000 idle connections to each server until the end of
// the test.
func (s *Store) newHTTP(t testing.TB) *http.Client {
	transport := &http.Transport{
		DialContext:         s.Network.Dial,
		MaxIdleConnsPerHost: 1000,
		IdleConnTimeout:     5 * time.Second, // before the server closes an unused connection
		DisableCompression:  true,
		TLSClientConfig:     s.TLS,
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
