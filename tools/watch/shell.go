package watch

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strconv"
	"sync"
	"time"

	"gostore/tools/console"
	"gostore/tools/locale"
)

// commandTimeout is how long a command of a lesson may run. The longest compares two chapters.
const commandTimeout = 15 * time.Minute

var (
	errOtherLesson = errors.New("the lesson has changed: reload this page")
	errBusy        = errors.New("another command is running")
	errStopped     = errors.New("the reader has stopped the shell")
	errNoDirectory = errors.New("the command's directory does not exist")
)

// shell runs the commands of the lesson, one at a time.
type shell struct {
	running  sync.Mutex
	terminal *console.Terminal // nil before the first command and after a stopped one
	names    console.Names

	mu        sync.Mutex
	interrupt context.CancelCauseFunc // ends the command that began last; nil before the first
}

// progress holds lines that a running command has just printed.
type progress struct {
	More string `json:"more"`
}

// result holds a command as it was run, and everything it printed.
type result struct {
	Typed   string `json:"typed"` // with placeholders filled in
	Printed string `json:"printed"`
	Same    bool   `json:"same"`             // it did what the lesson says
	Failed  bool   `json:"failed,omitempty"` // it should have ended with exit status 0, but did not
	Error   string `json:"error,omitempty"`  // why the command did not run to its end
	Cause   string `json:"cause,omitempty"`  // names an Error that the page explains in the reader's language
}

// run runs a command of the lesson. Each line of the response is JSON: output while the command runs, and the result at
// the end. If the browser cancels the request, the command and its shell are killed.
func (p *Page) run(w http.ResponseWriter, r *http.Request) {
	c, language, err := p.command(r.PathValue("lesson"), r.PathValue("number"))
	ctx, interrupt := context.WithCancelCause(r.Context())
	defer interrupt(nil)
	if err == nil {
		err = p.shell.take(interrupt)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}
	defer p.shell.running.Unlock()

	ctx, cancel := context.WithTimeoutCause(ctx, commandTimeout,
		fmt.Errorf("stopped after %v, with its shell", commandTimeout))
	defer cancel()
	send := func(line any) {
		_ = json.NewEncoder(w).Encode(line) // an error means that the page was closed
		_ = http.NewResponseController(w).Flush()
	}
	done, err := p.typeIn(ctx, c, language, func(lines string) { send(progress{lines}) })
	if err != nil {
		done.Error, done.Cause = err.Error(), causeOf(err)
	}
	send(done)
}

// causeOf returns the name that assets/lesson.js has for an error, or "" if it has none.
func causeOf(err error) string {
	switch {
	case errors.Is(err, errStopped):
		return "stopped"
	case errors.Is(err, errNoDirectory):
		return "noDirectory"
	}
	return ""
}

// take reserves the shell for one command, which stop can end with interrupt. The caller must unlock s.running.
func (s *shell) take(interrupt context.CancelCauseFunc) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.running.TryLock() {
		return errBusy
	}
	s.interrupt = interrupt
	return nil
}

// stop ends the running command, whichever tab has started it, and kills the shell. It responds when the next command
// can run, in a new shell.
func (s *shell) stop(w http.ResponseWriter, _ *http.Request) {
	s.mu.Lock() // no command can begin meanwhile
	defer s.mu.Unlock()
	if s.interrupt != nil {
		s.interrupt(errStopped)
	}

	s.running.Lock()
	defer s.running.Unlock()
	if err := s.close(); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
	}
}

// command returns the command with this number in the lesson with this hash, and the language of
// that lesson. The hash differs between languages.
func (p *Page) command(hash, number string) (command, string, error) {
	for _, language := range []string{"en", "zh"} {
		l, err := p.lesson(language, lessonOf(p.cfg.Chapter))
		if err != nil {
			return command{}, "", err
		}
		if n, err := strconv.ParseUint(number, 10, 16); err == nil && l.Hash == hash && int(n) < len(l.commands) &&
			l.commands[n].Terminal == "" {
			return l.commands[n], language, nil
		}
	}
	return command{}, "", errOtherLesson
}

// typeIn types a command into the shell and returns when it has ended. Meanwhile, show receives the output.
func (p *Page) typeIn(ctx context.Context, c command, language string,
	show func(lines string)) (done result, err error) {
	s := &p.shell
	if s.terminal == nil {
		s.names = console.Names{}
		if s.terminal, err = console.Open(p.root, os.Environ()); err != nil {
			return result{}, err
		}
	}
	for _, service := range p.cfg.Cluster.All() {
		pid := strconv.Itoa(service.PID())
		s.names["pid of "+service.Name], s.names["pid of "+service.Address] = pid, pid
	}
	if done.Typed, err = s.names.Fill(c.Command); err != nil {
		return result{}, err
	}

	if err := s.enter(ctx, c.Dir); err != nil {
		return result{}, err
	}

	// The shell stays when the reader switches the language, so each command sets it.
	line := fmt.Sprintf("export %s=%s; %s", locale.Variable, language, done.Typed)
	if done.Printed, err = s.terminal.Run(ctx, line, show); err != nil {
		return result{}, errors.Join(err, s.close())
	}

	// Some commands fail on purpose, but then the lesson shows their output.
	if len(c.Want) == 0 && !s.terminal.Succeeded() {
		done.Failed = true
		return done, nil
	}

	done.Same = c.Free || s.names.Learn(c.Want, done.Printed, false)
	return done, nil
}

// enter changes the shell's directory. dir is a word of the shell.
func (s *shell) enter(ctx context.Context, dir string) error {
	if _, err := s.terminal.Run(ctx, "cd "+dir, func(string) {}); err != nil {
		return errors.Join(err, s.close())
	}
	if !s.terminal.Succeeded() {
		return fmt.Errorf("%w: %s", errNoDirectory, dir)
	}
	return nil
}

// close kills the shell and everything that runs in it.
func (s *shell) close() error {
	if s.terminal == nil {
		return nil
	}
	t := s.terminal
	s.terminal = nil
	return t.Kill()
}
