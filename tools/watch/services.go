package watch

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os/exec"
	"strconv"
	"strings"
	"sync"

	"gostore/tools/cluster"
	"gostore/tools/stack"
)

// states of a process, as the page's texts name them.
const (
	alive    = "alive"
	frozen   = "frozen"
	dead     = "dead"
	starting = "starting"
	unready  = "unready" // it runs, but cannot serve: its broker is down, for example
)

// state is a snapshot of the whole store.
type state struct {
	Services []service `json:"services"` // data services first
	Servers  []server  `json:"servers"`
	Counters counters  `json:"counters"`
	Lost     bool      `json:"lost"` // the metadata must be recovered
}

// service is one process of the chapter.
type service struct {
	Name    string `json:"name"`
	Address string `json:"address"`
	PID     int    `json:"pid"`
	State   string `json:"state"`
	Note    string `json:"note,omitempty"` // why it is not ready
	Beat    *beat  `json:"beat,omitempty"`
	Disk    *disk  `json:"disk,omitempty"`
}

// beat says when a data service sent its last heartbeat.
type beat struct {
	Age    float64 `json:"age"`    // seconds since the last heartbeat
	Silent bool    `json:"silent"` // none since the page was opened, so the last one is older than Age
}

// server is the broker or Elasticsearch.
type server struct {
	Name  string `json:"name"`
	State string `json:"state"`
}

func (s *stream) state(ctx context.Context) state {
	all := s.page.cfg.Cluster.All()
	now := state{Services: make([]service, len(all)), Counters: s.traffic.counters()}
	stopped := stoppedProcesses(ctx, all)
	var asking sync.WaitGroup
	for i, process := range all {
		asking.Go(func() { now.Services[i] = s.service(ctx, process, stopped[process.PID()]) })
	}
	asking.Go(func() { now.Servers = s.servers(ctx) })
	asking.Wait()
	now.Lost = isLost(now.Services)
	for i, process := range all {
		if process.Root != "" {
			now.Services[i].Disk = s.disks.of(process.Root)
		}
	}
	return now
}

func (s *stream) service(ctx context.Context, process *cluster.Process, stopped bool) service {
	found := service{Name: process.Name, Address: process.Address, PID: process.PID()}
	if s.messages != nil && process.Root != "" {
		found.Beat = s.messages.age(process.Address)
	}
	if stopped {
		found.State = frozen
		return found
	}
	err := health(ctx, s.client, process.URL()+"/healthz")
	switch {
	case err == nil: // perhaps in a process that a reader has started by hand
		found.State = alive
		s.page.setHealthy(process.Name, found.PID)
	case hasEnded(process):
		found.State = dead
	case s.page.wasHealthy(process.Name, found.PID):
		found.State, found.Note = unready, err.Error()
	default:
		found.State, found.Note = starting, err.Error()
	}
	return found
}

func (p *Page) setHealthy(name string, pid int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.healthy[name] = pid
}

func (p *Page) wasHealthy(name string, pid int) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.healthy[name] == pid
}

func hasEnded(process *cluster.Process) bool {
	select {
	case <-process.Exited():
		return true
	default:
		return false
	}
}

// stoppedProcesses returns the IDs of processes that SIGSTOP has stopped. It asks the system, because a reader may
// have sent the signal in a terminal.
func stoppedProcesses(ctx context.Context, all []*cluster.Process) map[int]bool {
	var ids []string
	for _, process := range all {
		if !hasEnded(process) {
			ids = append(ids, strconv.Itoa(process.PID()))
		}
	}
	// ps fails if none of the processes is left. Without ps, a frozen service is shown as not ready.
	out, _ := exec.CommandContext(ctx, "ps", "-o", "pid=,state=", "-p", strings.Join(ids, ",")).Output()
	stopped := map[int]bool{}
	for row := range strings.Lines(string(out)) {
		if id, state, _ := strings.Cut(strings.TrimSpace(row), " "); strings.HasPrefix(strings.TrimSpace(state), "T") {
			pid, _ := strconv.Atoi(id) // printed as a number
			stopped[pid] = true
		}
	}
	return stopped
}

// health returns nil if a service responds with 200, and otherwise the service's message as an error.
func health(ctx context.Context, client *http.Client, url string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close() // the rest is not needed
	said, err := io.ReadAll(io.LimitReader(response.Body, 1<<10))
	if err == nil && response.StatusCode != http.StatusOK {
		err = errors.New(strings.TrimSpace(string(said)))
	}
	return err
}

// servers returns the state of the broker and of Elasticsearch.
func (s *stream) servers(ctx context.Context) []server {
	list := []server{}
	if s.messages != nil {
		list = append(list, server{broker, s.messages.state()})
	}
	if s.page.has.Versions {
		url := s.page.cfg.Servers.URLs().Elasticsearch + "/_nodes/_local"
		list = append(list, server{elasticsearch, aliveIf(health(ctx, s.client, url) == nil)})
	}
	return list
}

func aliveIf(ok bool) string {
	if ok {
		return alive
	}
	return dead
}

// ours reports whether the page may stop the servers. Others may be using servers that come from the environment.
func (p *Page) ours() bool {
	return p.cfg.Servers != nil && stack.Stoppable(p.cfg.Servers)
}
