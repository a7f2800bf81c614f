package cluster

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"time"
)

// freezeTimeout is longer than the kernel needs to stop all threads.
const freezeTimeout = 10 * time.Second

// osProcess is a run that is a process of the operating system.
type osProcess struct {
	cmd *exec.Cmd
}

// start runs a program as a process in the leash's group.
func (l *leash) start(c *Cmd) (run, error) {
	cmd := exec.Command(c.Path, c.Args...)
	cmd.Env = c.environment()
	if RaceEnabled { // by default, the race detector delays every exit by a second
		cmd.Env = append(cmd.Env, "GORACE=atexit_sleep_ms=0 "+os.Getenv("GORACE"))
	}

	cmd.Stdin = c.Stdin
	cmd.Stdout = c.Stdout
	cmd.Stderr = c.Stderr
	cmd.SysProcAttr = l.attr()
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	return osProcess{cmd: cmd}, nil
}

func (p osProcess) wait() error { return p.cmd.Wait() }

func (p osProcess) terminate() {
	_ = p.thaw()                              // a frozen process would not handle SIGTERM
	_ = p.cmd.Process.Signal(syscall.SIGTERM) // it may just have exited
}

func (p osProcess) kill() {
	_ = p.cmd.Process.Kill() // it may have ended already
}

func (p osProcess) thaw() error { return p.cmd.Process.Signal(syscall.SIGCONT) }

// freeze sends SIGSTOP. On systems with /proc it waits until all threads have stopped, which takes
// a while on a busy machine.
func (p osProcess) freeze() error {
	if err := p.cmd.Process.Signal(syscall.SIGSTOP); err != nil {
		return err
	}

	if !HasOwnProc() {
		return nil
	}

	deadline := time.Now().Add(freezeTimeout)
	for p.runs() {
		if time.Now().After(deadline) {
			return fmt.Errorf("it still runs %s after SIGSTOP", freezeTimeout)
		}
		time.Sleep(time.Millisecond)
	}
	return nil
}

// runs reports whether any thread is neither stopped nor dead.
func (p osProcess) runs() bool {
	pattern := fmt.Sprintf("/proc/%d/task/*/stat", p.cmd.Process.Pid)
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
