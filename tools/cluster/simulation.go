package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"gostore/common/service"
	"gostore/tools/memnet"
)

// startTime is how long it takes to start a simulated program. Without it, all programs would send
// their heartbeats at the same instant, which hides what happens between two of them.
const startTime = 30 * time.Millisecond

// Mains are a chapter's programs as functions, by their names: apiservice, dataservice and so on.
// Each runs until ctx is done, and returns its exit code.
type Mains map[string]func(ctx context.Context, sys service.System) int

// Simulation runs programs as function calls, on a network in memory. Create it in a bubble of
// testing/synctest, and they run in simulated time.
//
// A goroutine cannot be killed or stopped, so two faults differ from signals. A killed program is
// cut off from the network and from its log, and then asked to stop: it still cleans up its files.
// A frozen program is cut off until it is thawed: its timers keep running.
type Simulation struct {
	Network *memnet.Network
	Outside *memnet.Host // for the clients and proxies of a test

	mains Mains
}

// NewSimulation returns a simulation without running programs. The caller must close its host Outside.
func NewSimulation(mains Mains) *Simulation {
	network := memnet.New()
	return &Simulation{Network: network, Outside: network.NewHost(), mains: mains}
}

// call is a run that is a function call.
type call struct {
	host   *memnet.Host
	cancel context.CancelFunc
	main   func() int

	mu       sync.Mutex // also lets one write at a time through to the output
	isKilled bool
	hasEnded bool
}

// start prepares a call. Cmd.Start then calls wait in a new goroutine, which runs it.
func (s *Simulation) start(cmd *Cmd) (run, error) {
	main, exists := s.mains[cmd.Path]
	if !exists {
		return nil, fmt.Errorf("%s cannot be simulated", cmd.Path)
	}

	time.Sleep(startTime)

	ctx, cancel := context.WithCancel(context.Background())
	c := &call{host: s.Network.NewHost(), cancel: cancel}

	sys := service.System{
		Args:    append([]string{cmd.Path}, cmd.Args...),
		Getenv:  getenv(cmd.environment()),
		Stdin:   cmd.Stdin,
		Stdout:  output{call: c, to: cmd.Stdout},
		Stderr:  output{call: c, to: cmd.Stderr},
		Network: c.host.Network(),
	}
	if sys.Stdin == nil {
		sys.Stdin = strings.NewReader("")
	}

	c.main = func() int { return main(ctx, sys) }
	return c, nil
}

// getenv returns a function like os.Getenv for a list of NAME=VALUE.
func getenv(environment []string) func(string) string {
	values := map[string]string{}
	for _, setting := range environment {
		name, value, _ := strings.Cut(setting, "=")
		values[name] = value
	}
	return func(name string) string { return values[name] }
}

func (c *call) wait() error {
	code := c.main()
	c.host.Close()
	c.cancel()

	c.mu.Lock()
	defer c.mu.Unlock()
	c.hasEnded = true

	switch {
	case c.isKilled:
		return errors.New("signal: killed")
	case code != 0:
		return exitError(code)
	}
	return nil
}

func (c *call) terminate() {
	c.host.Thaw()
	c.cancel()
}

func (c *call) kill() {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.isKilled = true
	c.host.Close()
	c.cancel()
}

func (c *call) freeze() error { return c.ifRunning(c.host.Freeze) }
func (c *call) thaw() error   { return c.ifRunning(c.host.Thaw) }

func (c *call) ifRunning(do func()) error {
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.isKilled || c.hasEnded {
		return os.ErrProcessDone
	}
	do()
	return nil
}

// output is the standard output or standard error of a call. It discards what a dead process could
// not have written.
type output struct {
	call *call
	to   io.Writer // nil discards everything
}

func (o output) Write(p []byte) (int, error) {
	o.call.mu.Lock()
	defer o.call.mu.Unlock()

	if o.to == nil || o.call.isKilled || o.call.hasEnded {
		return len(p), nil
	}
	return o.to.Write(p)
}

// exitError is an exit code other than 0. It reads like an exec.ExitError.
type exitError int

func (e exitError) Error() string { return fmt.Sprint("exit status ", int(e)) }
func (e exitError) ExitCode() int { return int(e) }
