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
)

// shell runs the commands of the lesson, one at a time.
type shell struct {
	running  sync.Mutex
	terminal *console.Terminal // nil before the first command and after a stopped one
	names    console.Names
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
}

// run runs a command of the lesson. Each line of the response is JSON: output while the command runs, and the result at
// the end. If the browser cancels the request, the command and its shell are killed.
func (p *Page) run(w http.ResponseWriter, r *http.Request) {
	c, language, err := p.command(r.PathValue("lesson"), r.PathValue("number"))
	if err == nil && !p.shell.running.TryLock() {
		err = errBusy
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}
	defer p.shell.running.Unlock()
	ctx, cancel := context.WithTimeoutCause(r.Context(), commandTimeout,
		fmt.Errorf("stopped after %v, with its shell", commandTimeout))
	defer cancel()
	send := func(line any) {
		_ = json.NewEncoder(w).Encode(line) // an error means that the page was closed
		_ = http.NewResponseController(w).Flush()
	}
	done, err := p.typeIn(ctx, c, language, func(lines string) { send(progress{lines}) })
	if err != nil {
		done.Error = err.Error()
	}
	send(done)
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

// close kills the shell and everything that runs in it.
func (s *shell) close() error {
	if s.terminal == nil {
		return nil
	}
	t := s.terminal
	s.terminal = nil
	return t.Kill()
}
