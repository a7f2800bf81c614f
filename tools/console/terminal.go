package console

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"gostore/tools/cluster"
)

const (
	poll = 10 * time.Millisecond
	// closeTimeout is how long Close waits. A store that startup.sh has started needs a few seconds to stop.
	closeTimeout = time.Minute
)

// ended matches the exit status that the shell prints after each command.
func ended() *regexp.Regexp { return regexp.MustCompile("\x01(\\d+)\n") }

var errEnded = errors.New("the shell has ended")

// Terminal is a shell in its own process group. Only Kill may be called while another method runs.
type Terminal struct {
	shell   *exec.Cmd
	input   io.WriteCloser
	output  *os.File
	running string        // command that was started last
	done    chan struct{} // closed when all output was read

	mu      sync.Mutex
	printed bytes.Buffer // since the last step
}

// Open starts a shell in dir. The shell and its children end with this process, even if it is killed, because the
// shell's input ends then. via is a command that runs the shell, such as nsenter with its flags; it may be empty.
func Open(dir string, env []string, via ...string) (*Terminal, error) {
	args := slices.Concat(via, []string{"bash", "--norc", "--noprofile"})
	t := &Terminal{shell: exec.Command(args[0], args[1:]...), done: make(chan struct{})}
	t.shell.Dir, t.shell.Env = dir, env
	t.shell.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	output, write, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	t.output, t.shell.Stdout, t.shell.Stderr = output, write, write
	if t.input, err = t.shell.StdinPipe(); err != nil {
		return nil, err
	}
	if err := t.shell.Start(); err != nil {
		return nil, err
	}
	_ = write.Close() // the shell has a copy
	go t.read()
	return t, t.enter(`set -m; trap 'kill $(jobs -p) 2>/dev/null' EXIT`)
}

func (t *Terminal) read() {
	defer close(t.done)
	defer t.output.Close() // ignore the error: all output was read
	buffer := make([]byte, 4<<10)
	for {
		n, err := t.output.Read(buffer)
		t.mu.Lock()
		t.printed.Write(buffer[:n])
		t.mu.Unlock()
		if err != nil {
			return
		}
	}
}

func (t *Terminal) enter(line string) error {
	_, err := io.WriteString(t.input, line+"\n")
	return err
}

// Output returns what was printed since the last command started.
func (t *Terminal) Output() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.printed.String()
}

func (t *Terminal) forget() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.printed.Reset()
}

// Run runs a command to its end and returns its output. While the command runs, show receives the new lines.
func (t *Terminal) Run(ctx context.Context, command string, show func(lines string)) (printed string, err error) {
	t.forget()
	// Job control would print messages about jobs. The command must not read the shell's input.
	if err := t.enter("set +m; eval " + cluster.Quote(command) + ` </dev/null; printf '\001%d\n' $?`); err != nil {
		return "", err
	}
	shown := 0
	err = t.Await(ctx, func(printed string) bool {
		if ended().MatchString(printed) {
			return true
		}
		if end := strings.LastIndex(printed, "\n") + 1; end > shown {
			show(printed[shown:end])
			shown = end
		}
		return false
	})
	return ended().ReplaceAllString(t.Output(), ""), err
}

// Succeeded reports whether the command of the last Run has ended with exit status 0.
func (t *Terminal) Succeeded() bool {
	status := ended().FindStringSubmatch(t.Output())
	return status != nil && status[1] == "0"
}

// Begin starts a command that runs until Interrupt, such as startup.sh.
func (t *Terminal) Begin(command string) error {
	t.forget()
	t.running = command
	return t.enter(command + " </dev/null & job=$!")
}

// Interrupt sends Ctrl-C and waits for the command to exit. An exit status other than 0 is an error, except for go
// run, which always returns 1.
func (t *Terminal) Interrupt(ctx context.Context) error {
	t.forget()
	if err := t.enter(`kill -INT -- -$job; wait $job; printf '\001%d\n' $?`); err != nil {
		return err
	}
	err := t.Await(ctx, ended().MatchString)
	if code := ended().FindStringSubmatch(t.Output()); err == nil && code[1] != "0" &&
		!strings.Contains(t.running, "go run ") {
		err = fmt.Errorf("exit status %s", code[1])
	}
	return err
}

// Await polls until ok reports true for the output. It returns an error if ctx or the shell ends before.
func (t *Terminal) Await(ctx context.Context, ok func(printed string) bool) error {
	for !ok(t.Output()) {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-t.done:
			if ok(t.Output()) {
				return nil
			}
			return errEnded
		case <-time.After(poll):
		}
	}
	return nil
}

// Close ends the shell and its children, even in the middle of a command, and waits for them. If they take too long, it
// gives up and returns an error.
func (t *Terminal) Close() error {
	// A busy shell would not notice the end of its input. An error means that it has ended already.
	_ = syscall.Kill(-t.shell.Process.Pid, syscall.SIGTERM)
	err := t.input.Close()
	select {
	case <-t.done:
		_ = t.shell.Wait() // the exit status does not matter
		return err
	case <-time.After(closeTimeout):
		return errors.Join(fmt.Errorf("the shell or a child still runs after %v", closeTimeout), t.Kill())
	}
}

// Kill kills the process group: the shell and what Run has started in it. A command from Begin has a group of its own.
func (t *Terminal) Kill() error {
	err := syscall.Kill(-t.shell.Process.Pid, syscall.SIGKILL)
	_ = t.output.Close() // a process outside the group may keep the pipe open
	<-t.done
	_ = t.shell.Wait() // it closes the input
	return err
}
