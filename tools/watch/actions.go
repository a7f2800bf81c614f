package watch

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"

	"gostore/tools/cluster"
)

// Names of the servers.
const (
	broker        = "broker"
	elasticsearch = "elasticsearch"
)

var (
	errUnknown = errors.New("not found")
	errEnded   = errors.New("it is not running, or was started by hand")
	errRuns    = errors.New("it is already running")
	errNoSpare = errors.New("the page cannot add more data services: startup.sh -n starts any number")
	errOthers  = errors.New("startup.sh did not start this server, so others may be using it")
	errNoByte  = errors.New("no byte to corrupt is left in the middle of the file")
)

// action returns a handler for requests with the token. It calls do and responds with the equivalent shell command.
func (p *Page) action(do func(r *http.Request) (command string, err error)) http.Handler {
	return p.withToken(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		command, err := do(r)
		switch {
		case errors.Is(err, errUnknown):
			http.Error(w, err.Error(), http.StatusNotFound)
		case err != nil:
			http.Error(w, err.Error(), http.StatusConflict)
		default:
			w.Header().Set("Content-Type", "text/plain; charset=utf-8")
			fmt.Fprint(w, command) //nolint:errcheck // the action is done
		}
	}))
}

func (p *Page) process(name string) (*cluster.Process, error) {
	for _, process := range p.cfg.Cluster.All() {
		if process.Name == name {
			return process, nil
		}
	}
	return nil, fmt.Errorf("%w: service %q", errUnknown, name)
}

func (p *Page) serviceAction(r *http.Request) (command string, err error) {
	process, err := p.process(r.PathValue("service"))
	if err != nil {
		return "", err
	}
	action, pid := r.PathValue("action"), process.PID()
	if action == "start" {
		return process.Command(), p.start(process)
	}
	if hasEnded(process) {
		return "", fmt.Errorf("%s: %w", process.Name, errEnded)
	}
	switch action {
	case "kill":
		process.Kill()
		return fmt.Sprintf("kill -9 %d", pid), nil
	case "freeze":
		return fmt.Sprintf("kill -STOP %d", pid), process.Freeze()
	case "thaw":
		return fmt.Sprintf("kill -CONT %d", pid), process.Thaw()
	case "stop":
		return fmt.Sprintf("kill %d", pid), process.Stop()
	}
	return "", fmt.Errorf("%w: action %q", errUnknown, action)
}

// start starts a process that is not running. Concurrent calls start it once.
func (p *Page) start(process *cluster.Process) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !hasEnded(process) {
		return fmt.Errorf("%s: %w", process.Name, errRuns)
	}
	if err := process.Start(); err != nil {
		return err
	}
	p.cfg.Started(process)
	return nil
}

// add starts one more data service, at the first spare address that is free. A reader may have used some by hand.
func (p *Page) add(*http.Request) (command string, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	err = errNoSpare
	for i, address := range p.cfg.Spare {
		var process *cluster.Process
		if process, err = p.cfg.Cluster.AddData(address); err == nil {
			p.cfg.Spare = slices.Delete(p.cfg.Spare, i, i+1)
			p.cfg.Started(process)
			return process.Command(), nil
		}
	}
	return "", err
}

// serverAction stops, starts or restarts a server. There is no equivalent command, because another process runs
// the servers.
func (p *Page) serverAction(r *http.Request) (command string, err error) {
	name, action := r.PathValue("server"), r.PathValue("action")
	if name != broker && name != elasticsearch {
		return "", fmt.Errorf("%w: server %q", errUnknown, name)
	}
	if !p.ours() {
		return "", errOthers
	}
	// Start a stopped server again even if the browser disconnects.
	ctx := context.WithoutCancel(r.Context())
	said := "# " + action + " " + name
	switch action {
	case "stop":
		return said, p.stopServer(ctx, name)
	case "start":
		return said, p.startServer(ctx, name)
	case "restart":
		return said, errors.Join(p.stopServer(ctx, name), p.startServer(ctx, name))
	}
	return "", fmt.Errorf("%w: action %q", errUnknown, action)
}

func (p *Page) stopServer(ctx context.Context, name string) error {
	p.setStopped(name, true)
	if name == broker {
		return p.cfg.Servers.StopBroker(ctx)
	}
	return p.cfg.Servers.StopElasticsearch(ctx)
}

func (p *Page) startServer(ctx context.Context, name string) error {
	start := p.cfg.Servers.StartElasticsearch
	if name == broker {
		start = p.cfg.Servers.StartBroker
	}
	err := start(ctx)
	if err == nil {
		p.setStopped(name, false)
	}
	return err
}

func (p *Page) setStopped(name string, stopped bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if stopped {
		p.stopped[name] = true
	} else {
		delete(p.stopped, name)
	}
}

func (p *Page) stoppedServers() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Collect(maps.Keys(p.stopped))
}

// fileAction deletes or corrupts a file in a data service's objects/.
func (p *Page) fileAction(r *http.Request) (command string, err error) {
	process, err := p.process(r.PathValue("service"))
	if err != nil {
		return "", err
	}
	file := r.PathValue("file")
	if process.Root == "" || filepath.Base(file) != file || !filepath.IsLocal(file) {
		return "", fmt.Errorf("%w: file %q of %s", errUnknown, file, process.Name)
	}
	path := pathOf(process.Root, file)
	switch r.PathValue("action") {
	case "delete":
		return "rm " + cluster.Quote(path), os.Remove(path)
	case "corrupt":
		return corruptByte(path)
	}
	return "", fmt.Errorf("%w: action %q", errUnknown, r.PathValue("action"))
}

// corruptByte overwrites one byte in the middle of a file, and returns the equivalent shell command. It always writes
// the same value, over the next byte that has another one. So a second call adds damage, and never undoes the first.
func corruptByte(path string) (command string, err error) {
	const (
		garbage = 0xa5    // real files have no long runs of it
		window  = 4 << 10 // bytes to choose from
	)

	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, f.Close()) }()

	info, err := f.Stat()
	if err != nil {
		return "", err
	}
	middle := info.Size() / 2
	stored, err := io.ReadAll(io.NewSectionReader(f, middle, window))
	if err != nil {
		return "", err
	}

	next := slices.IndexFunc(stored, func(b byte) bool { return b != garbage })
	if next < 0 {
		return "", errNoByte
	}
	at := middle + int64(next)
	_, err = f.WriteAt([]byte{garbage}, at)
	return fmt.Sprintf(`printf '\%03o' | dd of=%s bs=1 seek=%d conv=notrunc`, garbage, cluster.Quote(path), at), err
}
