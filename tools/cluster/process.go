package cluster

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"gostore/common/httpd"
	"gostore/common/service"
	"gostore/tools/memnet"
)

// stopTimeout is longer than a service needs to finish its requests.
const stopTimeout = 15 * time.Second

// logTail is the maximum number of bytes that LogTail returns.
// A panic is logged as one line of 4 KiB, and several requests may cause it.
const logTail = 16 << 10

// Process is one service: a process of the operating system, or a call in a Simulation. It can be
// stopped and started again any number of times.
type Process struct {
	Name    string
	Address string   // host:port
	S3      string   // host:port of the S3 API; empty if not served
	Root    string   // STORE_ROOT; empty for a service without
	Debug   string   // host:port of /metrics and /debug/pprof; empty if not served
	Env     []string // settings, NAME=VALUE, without Debug

	program string
	args    []string
	health  string // path that returns 200 when the service is ready
	logFile string
	runner  runner
	network service.Network // for clients of the service
	secure  *tls.Config     // for clients of the service; nil for plain HTTP

	server      *Process          // the process that this is a part of, or nil
	secretFiles map[string]string // by the name of a setting: the file that may have its value

	mu  sync.Mutex
	cmd *Cmd // the latest run; nil before the first
}

func (p *Process) setRoot(dir string) {
	p.Root = dir
	p.Env = append(p.Env, "STORE_ROOT="+dir)
}

// Second returns another process of the same program, with the same settings, for another address.
// The caller starts it, and stops it before the cluster.
func (p *Process) Second(address string) *Process {
	return &Process{
		Name:    p.Name + "-second",
		Address: address,
		Env:     append(slices.Clone(p.Env), "LISTEN_ADDRESS="+address),
		program: p.program,
		health:  p.health,
		logFile: p.logFile + ".second",
		runner:  p.runner,
		network: p.network,
		secure:  p.secure,
	}
}

// UsePrograms makes the next start take the program from another directory, as after an upgrade.
func (p *Process) UsePrograms(dir string) {
	p.program = filepath.Join(dir, filepath.Base(p.program))
}

// URL returns the base URL of the service.
func (p *Process) URL() string { return httpd.Scheme(p.secure) + "://" + p.Address }

// Start starts the process. It does not wait until the service is healthy.
func (p *Process) Start() error {
	log, err := os.OpenFile(p.logFile, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}

	cmd := p.Cmd(context.Background(), p.args...)
	if p.Debug != "" {
		cmd.Env = append(cmd.Env, "DEBUG_ADDRESS="+p.Debug)
	}
	cmd.Stdout = log
	cmd.Stderr = log
	cmd.closeAtExit = log
	if err := cmd.Start(); err != nil {
		return errors.Join(fmt.Errorf("start %s: %w", p.Name, err), log.Close())
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	p.cmd = cmd
	return nil
}

// Cmd returns another run of the program, with the same settings but without Debug. The caller runs
// it. It is killed when ctx is done.
func (p *Process) Cmd(ctx context.Context, args ...string) *Cmd {
	return &Cmd{Path: p.program, Args: args, Env: slices.Clone(p.Env), ctx: ctx, runner: p.runner}
}

// PID returns the process id of the latest run, which must not be simulated.
func (p *Process) PID() int { return p.Whole().latest().PID() }

// Host returns the end of the network that the latest run has, which must be simulated.
func (p *Process) Host() *memnet.Host { return p.latest().run.(*call).host }

// Exited returns a channel that is closed when the latest run has ended, or nil before the first.
func (p *Process) Exited() <-chan struct{} {
	cmd := p.Whole().latest()
	if cmd == nil {
		return nil
	}
	return cmd.exited
}

func (p *Process) latest() *Cmd {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.cmd
}

// AwaitHealthy waits until the service reports that it is ready. It fails immediately if the
// service has exited.
func (p *Process) AwaitHealthy(ctx context.Context) error {
	err := poll(ctx, func() (again bool, err error) {
		if hasEnded(p.Exited()) {
			return false, errors.New("it exited")
		}
		return true, p.healthy(ctx)
	})
	if err != nil {
		return fmt.Errorf("%s on %s is not healthy: %w: its log ends with: %s",
			p.Name, p.Address, err, p.lastMessage())
	}
	return nil
}

// healthy asks the service once, and returns an error unless it is ready.
func (p *Process) healthy(ctx context.Context) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, p.URL()+p.health, nil)
	if err != nil {
		return err
	}
	request.Close = true // an idle connection would change what tests count

	client := &http.Client{Transport: &http.Transport{DialContext: p.network.Dial, TLSClientConfig: p.secure}}
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close() // the error does not matter: the body has been read by then

	line, err := io.ReadAll(io.LimitReader(response.Body, 1<<10))
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", response.Status, strings.TrimSpace(string(line)))
	}
	return nil
}

// Stop sends SIGTERM and waits for the process to exit. After 15 s it kills the process and returns
// an error. An exit status other than 0 is also an error.
// If the process is not running, Stop does nothing.
func (p *Process) Stop() error {
	if err := p.refuseIfPart(); err != nil {
		return err
	}

	cmd := p.latest()
	if cmd == nil || hasEnded(cmd.exited) {
		return nil
	}

	cmd.Terminate()
	select {
	case <-cmd.exited:
	case <-time.After(stopTimeout):
		cmd.Kill()
		return fmt.Errorf("%s did not stop within %v: killed", p.Name, stopTimeout)
	}

	if err := cmd.Wait(); err != nil {
		return fmt.Errorf("%s: %w", p.Name, err)
	}
	return nil
}

func hasEnded(exited <-chan struct{}) bool {
	select {
	case <-exited:
		return true
	default:
		return false
	}
}

// Kill sends SIGKILL and waits until the process has ended.
func (p *Process) Kill() {
	if err := p.refuseIfPart(); err != nil {
		panic(err) // otherwise a test would pass without its fault
	}
	if cmd := p.latest(); cmd != nil {
		cmd.Kill()
	}
}

// Freeze sends SIGSTOP: the process's ports accept connections, but nothing responds.
func (p *Process) Freeze() error {
	if err := p.refuseIfPart(); err != nil {
		return err
	}
	if err := p.latest().run.freeze(); err != nil {
		return fmt.Errorf("freeze %s: %w", p.Name, err)
	}
	return nil
}

// Thaw sends SIGCONT.
func (p *Process) Thaw() error {
	if err := p.refuseIfPart(); err != nil {
		return err
	}
	if err := p.latest().run.thaw(); err != nil {
		return fmt.Errorf("thaw %s: %w", p.Name, err)
	}
	return nil
}

// Resume starts the process, or thaws it after Freeze. If it is running, Resume does nothing.
func (p *Process) Resume() error {
	cmd := p.latest()
	if cmd == nil || hasEnded(cmd.exited) {
		return p.Start()
	}
	return p.Thaw()
}

// Command returns the shell command that starts the process. It leaves out Debug to stay short.
func (p *Process) Command() string { return p.commandWith(p.shellValue) }

// commandWithSecrets is Command for a private script, which needs nothing from the environment.
func (p *Process) commandWithSecrets() string {
	return p.commandWith(func(_, value string) string { return Quote(value) })
}

func (p *Process) commandWith(shellValue func(name, value string) string) string {
	var words []string
	for _, setting := range p.Env {
		name, value, _ := strings.Cut(setting, "=")
		words = append(words, name+"="+shellValue(name, value))
	}

	words = append(words, Quote(p.program))
	for _, arg := range p.args {
		words = append(words, Quote(arg))
	}
	return strings.Join(words, " ")
}

// Quote returns a word as a shell needs it, in quotes if necessary.
func Quote(word string) string {
	special := regexp.MustCompile(`[^\w@%+=:,./-]`)
	if word != "" && !special.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

// LogFile returns the path of the log, which all runs share.
func (p *Process) LogFile() string { return p.logFile }

// lastMessage returns the last line of the log, or the whole panic that ends it.
func (p *Process) lastMessage() string {
	tail := "\n" + p.LogTail()

	lastPanic := strings.LastIndex(tail, "\npanic: ")
	lastEntry := strings.LastIndex(tail, "\ntime=")
	if lastPanic > lastEntry {
		return tail[lastPanic+1:]
	}
	return tail[strings.LastIndexByte(tail, '\n')+1:]
}

// LogTail returns the last lines of the log.
// If the log reports a data race, that report comes first.
func (p *Process) LogTail() string {
	log, err := os.ReadFile(p.logFile)
	if err != nil {
		return err.Error()
	}

	race := firstDataRace(log)
	if cut := len(log) - logTail; cut > 0 {
		_, log, _ = bytes.Cut(log[cut:], []byte("\n"))
	}
	return race + strings.TrimSpace(string(log))
}

// firstDataRace returns the first report of the race detector, or "". A program runs on after a
// data race, so the report is rarely at the end of its log.
func firstDataRace(log []byte) string {
	start := bytes.Index(log, []byte("WARNING: DATA RACE"))
	if start < 0 {
		return ""
	}

	report, _, _ := bytes.Cut(log[start:], []byte("=================="))
	return string(report)
}
