// Package cluster runs a chapter's programs as separate processes, each with its own port and
// STORE_ROOT. Tests, and the page that startup.sh serves, stop, kill and freeze them.
//
// In a [Simulation] the same programs are function calls, and a test uses them in the same way. With
// [Config.Server] they are the parts of one process.
package cluster

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"gostore/common/service"
	"gostore/tools/certs"
	"gostore/tools/programs"
	"gostore/tools/stack"
)

// healthTimeout is how long the services may take to become healthy.
const healthTimeout = 30 * time.Second

// Config says what to run.
type Config struct {
	Chapter string // directory of the chapter's module
	Dir     string // STORE_ROOTs are Dir/1, Dir/2, …; logs are in Dir/log

	// DataServices and APIServices are the addresses to listen on, host:port, one per service. A
	// chapter that is one program (see Single) uses the first of APIServices.
	DataServices, APIServices []string
	// Maintenance is the address of the maintenance program (see HasMaintenance).
	// If empty, it does not run.
	Maintenance string
	// S3 are the addresses for S3 requests, in the order of APIServices (see HasS3).
	// If empty, there is no S3.
	S3 []string

	// AccountsKey is ACCOUNTS_KEY (see HasAccounts).
	AccountsKey string
	// RootKey and RootSecret are the root account.
	// If RootKey is empty, the secret is random, and is kept in Dir.
	RootKey, RootSecret string

	// Advertise are the addresses that data services announce, in the order of DataServices.
	// If empty, they announce DataServices.
	Advertise []string
	// DebugAddresses are the addresses for /metrics and /debug/pprof, in the order of All.
	// If empty, services do not serve them.
	DebugAddresses []string

	// Servers are RabbitMQ and Elasticsearch; nil for a chapter that needs none (see Single).
	Servers stack.Servers
	// Index is the name of the metadata index. If empty, the cluster uses an index of its own and
	// deletes it when it stops.
	Index string

	// Programs is the directory with the programs from Build. If empty, Start builds them.
	Programs string
	Env      []string   // more settings, NAME=VALUE; they override those of the cluster
	DataEnv  [][]string // still more for the first data services, in their order

	// Simulation runs the programs, in place of processes. Programs must then be empty, and all
	// addresses belong to its network.
	Simulation *Simulation
	// Machines is the network that all addresses belong to; nil for that of this machine.
	Machines Machines

	// Server runs "gostore server" in place of the services, on the first of APIServices, S3 and
	// DebugAddresses. It needs no Servers. See server.go.
	Server bool
	// Refused is called when a caller treats a part of that process as a program, before the call
	// fails with ErrOneProcess. A test may skip itself there. It may be nil.
	Refused func()

	// DebugInfo makes Start build programs in which a debugger can set breakpoints.
	DebugInfo bool
	// TLS holds the certificates of the services and of the health checks; nil for plain HTTP.
	TLS *certs.Files
	// MayBeLost lets Start succeed if the services are not healthy because they wait for a recovery
	// of the metadata.
	MayBeLost bool
	// Upgrades makes Start run "gostore-admin upgrade" if the services wait for that.
	Upgrades bool
}

// Cluster is a running chapter. Its methods may be called concurrently.
type Cluster struct {
	API, Data   []*Process // while AddData may run, use DataServices instead of Data
	Maintenance *Process   // nil if none runs
	Server      *Process   // nil without Config.Server

	cfg      Config
	prefix   string      // of the cluster's exchanges and index
	secure   *tls.Config // for clients of the services; nil for plain HTTP
	runner   runner
	leash    *leash          // nil in a simulation
	network  service.Network // for clients of the services
	lost     bool            // see StartedLost
	upgraded bool            // see Upgraded
	growing  sync.Mutex      // guards Data
}

// Single reports whether a chapter is one program, without API and data services.
// It needs no servers.
func Single(chapter string) bool { return !Has(chapter, "apiservice") }

// BrokerOnly reports whether a chapter works without Elasticsearch.
func BrokerOnly(chapter string) bool { return !Has(chapter, "apiservice/versions") }

// HasMaintenance reports whether a chapter has a program that maintains the store.
func HasMaintenance(chapter string) bool { return Has(chapter, "maintenance") }

// Grows reports whether a chapter moves shards to new data services.
func Grows(chapter string) bool { return Has(chapter, "apiservice/members") }

// Has reports whether a chapter has the feature that a file or directory of the course stands for.
// Chapter 12 has all features, but its own layout.
func Has(chapter, path string) bool {
	return exists(filepath.Join(chapter, path)) || exists(filepath.Join(chapter, "journal"))
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// Start builds the chapter, starts its services and returns when all are healthy.
// After an error, none is left running.
func Start(ctx context.Context, cfg Config) (*Cluster, error) {
	addresses := slices.Concat(cfg.DataServices, cfg.APIServices, cfg.S3)
	if cfg.Maintenance != "" {
		addresses = append(addresses, cfg.Maintenance)
	}

	prefix := "gostore-" + strings.ToLower(rand.Text()[:8]) + "-"
	c := &Cluster{cfg: cfg, prefix: prefix}
	if cfg.Simulation != nil {
		c.runner = cfg.Simulation
		c.network = cfg.Simulation.Outside.Network()
	}
	if cfg.Machines != nil {
		c.network = cfg.Machines.Network()
	}

	if err := c.checkFree(addresses); err != nil {
		return nil, err
	}
	if cfg.Simulation == nil {
		if err := c.prepareProcesses(ctx); err != nil {
			return nil, err
		}
	}

	if err := c.plan(); err != nil {
		return nil, errors.Join(err, c.killLeftovers())
	}
	if err := c.startAll(ctx); err != nil {
		return nil, errors.Join(err, c.Stop())
	}
	return c, nil
}

// prepareProcesses builds the programs if necessary, and creates the group for their processes.
func (c *Cluster) prepareProcesses(ctx context.Context) error {
	if c.cfg.Programs == "" {
		c.cfg.Programs = filepath.Join(c.cfg.Dir, "bin")
		if err := buildPrograms(ctx, c.cfg); err != nil {
			return err
		}
	}

	leash, err := newLeash()
	if err != nil {
		return err
	}
	c.leash = leash
	c.runner = leash
	return nil
}

// killLeftovers kills all processes that the cluster has ever started.
func (c *Cluster) killLeftovers() error {
	if c.leash == nil {
		return nil
	}
	return c.leash.kill()
}

// checkFree returns an error if an address is in use, or occurs twice in the list.
func (c *Cluster) checkFree(addresses []string) error {
	for i, address := range addresses {
		if slices.Contains(addresses[:i], address) { // one service would answer the health checks of both
			return fmt.Errorf("two services would listen on %s: choose other ports", address)
		}
		if err := tryListen(c.network, address); err != nil {
			return fmt.Errorf("cannot listen on %s: is another program running there? (%w)", address, err)
		}
	}
	return nil
}

// Build compiles a chapter's programs: dir/apiservice, dir/dataservice and so on, or dir/chapterN
// for a single program. Callers that start several clusters of a chapter build it once.
func Build(ctx context.Context, chapter, dir string) error {
	if err := showInputs(chapter); err != nil {
		return err
	}

	name := filepath.Base(chapter)
	if RaceEnabled {
		return programs.Build(ctx, chapter, name+"-race", dir, programs.NoDebugInfo, "-race", "./...")
	}
	return programs.Build(ctx, chapter, name, dir, programs.NoDebugInfo, "./...")
}

// buildPrograms fills cfg.Programs.
func buildPrograms(ctx context.Context, cfg Config) error {
	if !cfg.DebugInfo {
		return Build(ctx, cfg.Chapter, cfg.Programs)
	}

	name := filepath.Base(cfg.Chapter) + "-debug" // with one cache for both, each build would link again
	return programs.Build(ctx, cfg.Chapter, name, cfg.Programs, "./...")
}

// plan creates the processes without starting them.
func (c *Cluster) plan() error {
	if c.cfg.TLS != nil {
		secure, err := c.cfg.TLS.Config()
		if err != nil {
			return err
		}
		c.secure = secure
		c.cfg.Env = append(c.cfg.Env, c.cfg.TLS.Env()...)
	}

	if c.cfg.Server {
		return c.planServer()
	}
	if Single(c.cfg.Chapter) {
		if err := c.planSingle(); err != nil {
			return err
		}
	} else {
		c.planServices()
	}

	all := c.All()
	for i, address := range c.cfg.DebugAddresses {
		all[i].Debug = address
	}
	return c.planS3()
}

func (c *Cluster) planSingle() error {
	// The program's name contains the number of the chapter.
	found, err := fs.Glob(os.DirFS(c.cfg.Programs), "chapter*")
	if err != nil || len(found) != 1 {
		return fmt.Errorf("want one program chapterN in %s, have %d", c.cfg.Programs, len(found))
	}

	p := c.process("server", found[0], c.cfg.APIServices[0])
	p.setRoot(filepath.Join(c.cfg.Dir, "1"))
	c.API = []*Process{p}
	return nil
}

func (c *Cluster) planServices() {
	for i, address := range c.cfg.DataServices {
		p := c.dataService(i+1, address)
		if len(c.cfg.Advertise) > 0 {
			p.Env = append(p.Env, "ADVERTISE_ADDRESS="+c.cfg.Advertise[i])
		}
		if i < len(c.cfg.DataEnv) {
			p.Env = append(p.Env, c.cfg.DataEnv[i]...)
		}
		c.Data = append(c.Data, p)
	}

	for i, address := range c.cfg.APIServices {
		p := c.process("apiservice-"+strconv.Itoa(i+1), "apiservice", address)
		c.API = append(c.API, p)
	}

	if c.cfg.Maintenance != "" {
		c.Maintenance = c.process("maintenance", "maintenance", c.cfg.Maintenance)
	}
}

func (c *Cluster) dataService(n int, address string) *Process {
	p := c.process("dataservice-"+strconv.Itoa(n), "dataservice", address)
	p.setRoot(filepath.Join(c.cfg.Dir, strconv.Itoa(n)))
	return p
}

// AddData starts one more data service of this store, with more settings.
// It does not wait until the service is healthy.
func (c *Cluster) AddData(address string, env ...string) (*Process, error) {
	c.growing.Lock()
	defer c.growing.Unlock()

	if err := c.checkFree([]string{address}); err != nil {
		return nil, err
	}

	p := c.dataService(c.nextDataNumber(), address)
	p.Env = slices.Concat(p.Env, c.joinSettings(), env)
	if err := os.Mkdir(p.Root, 0o755); err != nil { // so that the next call sees it
		return nil, err
	}

	if err := p.Start(); err != nil {
		return nil, err
	}
	c.Data = append(c.Data, p)
	return p, nil
}

// nextDataNumber returns the number for a new data service. It skips numbers that have a directory,
// because somebody may have started a data service by hand.
func (c *Cluster) nextDataNumber() int {
	n := len(c.Data) + 1
	for exists(filepath.Join(c.cfg.Dir, strconv.Itoa(n))) {
		n++
	}
	return n
}

// DataServices returns the data services.
func (c *Cluster) DataServices() []*Process {
	c.growing.Lock()
	defer c.growing.Unlock()
	return slices.Clone(c.Data)
}

// Index returns the name of the metadata index.
func (c *Cluster) Index() string { return cmp.Or(c.cfg.Index, c.prefix+"metadata") }

func (c *Cluster) process(name, program, address string) *Process {
	env := []string{"LISTEN_ADDRESS=" + address}
	if c.cfg.Servers != nil {
		urls := c.cfg.Servers.URLs()
		env = append(env, "RABBITMQ_SERVER="+urls.RabbitMQ, "RABBITMQ_PREFIX="+c.prefix)
		if urls.Elasticsearch != "" {
			env = append(env, "ES_SERVER="+urls.Elasticsearch, "ES_INDEX="+c.Index())
		}
	}

	p := &Process{
		Name:    name,
		Address: address,
		Env:     append(env, c.cfg.Env...),
		program: filepath.Join(c.cfg.Programs, program),
		health:  "/healthz",
		logFile: filepath.Join(c.cfg.Dir, "log", name+".log"),
		runner:  c.runner,
		network: c.network,
		secure:  c.secure,
	}
	if c.cfg.Machines != nil {
		p.placeOn(c.cfg.Machines)
	}
	return p
}

func (c *Cluster) startAll(ctx context.Context) error {
	if err := os.MkdirAll(filepath.Join(c.cfg.Dir, "log"), 0o755); err != nil {
		return err
	}
	if err := c.nameStore(ctx); err != nil {
		return err
	}

	if c.cfg.MayBeLost || c.cfg.Upgrades {
		return c.resume(ctx, c.awaitHealthyOrHelp)
	}
	return c.Resume(ctx)
}

// Resume starts or thaws every service that is not running, and waits until all are healthy. Data
// services come first, so that the others know all of them from the start.
func (c *Cluster) Resume(ctx context.Context) error { return c.resume(ctx, awaitHealthy) }

func (c *Cluster) resume(ctx context.Context, await func(context.Context, []*Process) error) error {
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()

	if c.Server != nil {
		return c.resumeServer(ctx)
	}

	others := c.All()[len(c.Data):]
	for _, group := range [][]*Process{c.Data, others} {
		for _, p := range group {
			if err := p.Resume(); err != nil {
				return err
			}
		}

		if err := await(ctx, group); err != nil {
			return err
		}
	}
	return nil
}

// AwaitHealthy waits until every service reports that it is ready.
func (c *Cluster) AwaitHealthy(ctx context.Context) error { return awaitHealthy(ctx, c.All()) }

func awaitHealthy(ctx context.Context, processes []*Process) error {
	for _, p := range processes {
		if err := p.AwaitHealthy(ctx); err != nil {
			return err
		}
	}
	return nil
}

// All returns all processes: data services, API services, and the maintenance program.
func (c *Cluster) All() []*Process {
	all := slices.Concat(c.DataServices(), c.API)
	if c.Maintenance != nil {
		all = append(all, c.Maintenance)
	}
	return all
}

// Running is like All, but has "gostore server" in place of its parts.
func (c *Cluster) Running() []*Process {
	if c.Server != nil {
		return []*Process{c.Server}
	}
	return c.All()
}

// Stop stops the API services, then maintenance, whose journal records their last writes, and then
// the data services, which both need. It kills services that do not stop within 15 s, and returns
// an error for them. It deletes the cluster's exchanges, and its index unless Config.Index names
// one. When it returns, no process of the cluster is left.
func (c *Cluster) Stop() error {
	if c.Server != nil {
		stopErr := c.Server.Stop()
		return errors.Join(stopErr, c.killLeftovers())
	}

	maintenance := c.All()[len(c.Data)+len(c.API):] // none before chapter 8

	// Every step runs even after an error, so that nothing is left behind.
	apiErr := stopAll(c.API)
	maintenanceErr := stopAll(maintenance)
	dataErr := stopAll(c.Data)
	killErr := c.killLeftovers()
	cleanErr := c.cleanServers()
	return errors.Join(apiErr, maintenanceErr, dataErr, killErr, cleanErr)
}

// cleanServers deletes the cluster's exchanges, and its index unless Config.Index names one.
func (c *Cluster) cleanServers() error {
	if c.cfg.Servers == nil {
		return nil
	}
	urls := c.cfg.Servers.URLs()
	client := stack.Client{Network: c.network}

	exchangesErr := client.DeleteExchanges(urls.RabbitMQ, c.exchanges()...)

	ownsIndex := urls.Elasticsearch != "" && c.cfg.Index == ""
	if !ownsIndex {
		return exchangesErr
	}
	indicesErr := client.DeleteIndices(urls.Elasticsearch, c.Index())
	return errors.Join(exchangesErr, indicesErr)
}

// exchanges returns the names of all exchanges that the services may have declared.
func (c *Cluster) exchanges() []string {
	names := []string{
		c.prefix + "apiServers",
		c.prefix + "dataServers",
		c.prefix + "rollCall",
		c.prefix + "maintenance",
	}

	for _, p := range c.Data {
		id, err := os.ReadFile(filepath.Join(p.Root, "id"))
		if err != nil {
			continue // a test may have removed the root
		}
		names = append(names, c.prefix+"disk-"+strings.Trim(string(id), "\n"))
	}
	return names
}

func stopAll(processes []*Process) error {
	errs := make([]error, len(processes))
	var stopping sync.WaitGroup
	for i, p := range processes {
		stopping.Go(func() { errs[i] = p.Stop() })
	}
	stopping.Wait()
	return errors.Join(errs...)
}

// WriteLogs writes the end of every service's log, to explain a failed test.
func (c *Cluster) WriteLogs(w io.Writer) {
	for _, p := range c.Running() {
		fmt.Fprintf(w, "--- %s (%s)\n%s\n", p.Name, p.Address, p.LogTail()) //nolint:errcheck // nowhere to report it
	}
}

// poll calls ready until it returns no error, or again is false, or ctx is done.
func poll(ctx context.Context, ready func() (again bool, err error)) error {
	for {
		again, err := ready()
		if err == nil || !again {
			return err
		}

		select {
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", ctx.Err(), err)
		case <-time.After(10 * time.Millisecond):
		}
	}
}
