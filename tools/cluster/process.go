package cluster

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"gostore/common/httpd"
)

// stopTimeout is longer than a service needs to finish its requests.
const stopTimeout = 15 * time.Second

// freezeTimeout is longer than the kernel needs to stop all threads.
const freezeTimeout = 10 * time.Second

// logTail is the maximum number of bytes that LogTail returns.
// A panic is logged as one line of 4 KiB, and several requests may cause it.
const logTail = 16 << 10

// Process is one service. It can be stopped and started again any number of times.
type Process struct {
	Name    string
	Address string   // host:port
	S3      string   // host:port of the S3 API; empty if not served
	Root    string   // STORE_ROOT; empty for a service without
	Debug   string   // host:port of /metrics and /debug/pprof; empty if not served
	Env     []string // settings, NAME=VALUE, without Debug

	program string // a glob pattern before the first start
	args    []string
	health  string // path that returns 200 when the service is ready
	logFile string
	leash   *leash
	secure  *tls.Config // for clients of the service; nil for plain HTTP

	secretFiles map[string]string // by the name of a setting: the file that may have its value

	mu     sync.Mutex
	cmd    *exec.Cmd     // of the latest run; nil before the first
	exited chan struct{} // closed when that run has ended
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
		leash:   p.leash,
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
	program, err := onlyMatch(p.program)
	if err != nil {
		return err
	}

	log, err := os.OpenFile(p.logFile, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer log.Close() // the process has a copy

	p.program = program
	cmd := exec.Command(program, p.args...)
	cmd.Env = p.environment()
	cmd.Stdout = log
	cmd.Stderr = log
	cmd.SysProcAttr = p.leash.attr()
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start %s: %w", p.Name, err)
	}

	exited := make(chan struct{})
	go func() {
		defer close(exited)
		_ = cmd.Wait() // the result is in cmd.ProcessState
	}()

	p.mu.Lock()
	defer p.mu.Unlock()
	p.cmd = cmd
	p.exited = exited
	return nil
}

// environment returns our own environment with the settings of the process added.
func (p *Process) environment() []string {
	env := append(os.Environ(), p.Env...)
	if p.Debug != "" {
		env = append(env, "DEBUG_ADDRESS="+p.Debug)
	}
	if RaceEnabled { // by default, the race detector delays every exit by a second
		env = append(env, "GORACE=atexit_sleep_ms=0 "+os.Getenv("GORACE"))
	}
	return env
}

// onlyMatch returns the single file that matches. If a chapter is one program, its name contains
// the chapter's number, so the caller passes a pattern. The directory is taken literally.
func onlyMatch(pattern string) (string, error) {
	dir := filepath.Dir(pattern)
	found, err := fs.Glob(os.DirFS(dir), filepath.Base(pattern))
	if err != nil || len(found) != 1 {
		return "", fmt.Errorf("want one program at %s, have %d", pattern, len(found))
	}
	return filepath.Join(dir, found[0]), nil
}

// PID returns the process id of the latest run.
func (p *Process) PID() int {
	cmd, _ := p.latest()
	return cmd.Process.Pid
}

// Exited returns a channel that is closed when the latest run has ended.
func (p *Process) Exited() <-chan struct{} {
	_, exited := p.latest()
	return exited
}

func (p *Process) latest() (*exec.Cmd, <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.cmd, p.exited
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

	client := &http.Client{Transport: &http.Transport{TLSClientConfig: p.secure}}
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
	cmd, exited := p.latest()
	if cmd == nil || hasEnded(exited) {
		return nil
	}

	_ = cmd.Process.Signal(syscall.SIGCONT) // a frozen process would not handle SIGTERM
	_ = cmd.Process.Signal(syscall.SIGTERM) // it may just have exited
	select {
	case <-exited:
	case <-time.After(stopTimeout):
		p.Kill()
		return fmt.Errorf("%s did not stop within %v: killed", p.Name, stopTimeout)
	}

	if !cmd.ProcessState.Success() {
		return fmt.Errorf("%s: %s", p.Name, cmd.ProcessState)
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
	cmd, exited := p.latest()
	if cmd == nil {
		return
	}

	_ = cmd.Process.Kill() // it may have ended already
	<-exited
}

// Freeze sends SIGSTOP: the process's ports accept connections, but nothing responds. On systems
// with /proc it waits until all threads have stopped, which takes a while on a busy machine.
func (p *Process) Freeze() error {
	if err := p.signal(syscall.SIGSTOP); err != nil {
		return err
	}

	if !HasOwnProc() {
		return nil
	}

	deadline := time.Now().Add(freezeTimeout)
	for p.runs() {
		if time.Now().After(deadline) {
			return fmt.Errorf("%s still runs %s after SIGSTOP", p.Name, freezeTimeout)
		}
		time.Sleep(time.Millisecond)
	}
	return nil
}

// runs reports whether any thread is neither stopped nor dead.
func (p *Process) runs() bool {
	pattern := fmt.Sprintf("/proc/%d/task/*/stat", p.PID())
	threads, _ := filepath.Glob(pattern) // the pattern is valid
	return slices.ContainsFunc(threads, threadRuns)
}

// threadRuns reports whether a thread is neither stopped nor dead.
func threadRuns(statFile string) bool {
	stat, err := os.ReadFile(statFile)
	if err != nil {
		return false // the thread has ended
	}

	// The file begins with "ID (NAME) STATE". T means stopped; Z and X mean dead.
	_, state, _ := bytes.Cut(stat, []byte(") "))
	return len(state) > 0 && !bytes.ContainsAny(state[:1], "TZX")
}

// Thaw sends SIGCONT.
func (p *Process) Thaw() error { return p.signal(syscall.SIGCONT) }

// Resume starts the process, or thaws it after Freeze. If it is running, Resume does nothing.
func (p *Process) Resume() error {
	cmd, exited := p.latest()
	if cmd == nil || hasEnded(exited) {
		return p.Start()
	}
	return p.Thaw()
}

func (p *Process) signal(s os.Signal) error {
	cmd, _ := p.latest()
	if err := cmd.Process.Signal(s); err != nil {
		return fmt.Errorf("signal %s to %s: %w", s, p.Name, err)
	}
	return nil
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
