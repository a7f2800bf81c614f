package cluster

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"time"
)

// Cmd is one run of a program. It is like an exec.Cmd, but in a Simulation it starts no process.
// Call Start first, or one of Run, Output and CombinedOutput. Then the other methods may be called
// concurrently.
type Cmd struct {
	Path string
	Args []string // without the program's name
	Env  []string // settings, NAME=VALUE; they override our own environment, and later ones earlier ones

	Stdin          io.Reader
	Stdout, Stderr io.Writer // a write must not wait

	ctx         context.Context // the program is killed when it is done
	runner      runner
	closeAtExit io.Closer // or nil

	run    run
	exited chan struct{}
	err    error // why the run has failed; valid once exited is closed
}

// runner starts programs. It is a *leash for processes, or a *Simulation.
type runner interface {
	start(cmd *Cmd) (run, error)
}

// run is a program that has been started.
type run interface {
	wait() error
	terminate() // asks it to stop
	kill()
	freeze() error
	thaw() error
}

// Start starts the program. It does not wait for its end.
func (c *Cmd) Start() error {
	started, err := c.runner.start(c)
	if err != nil {
		return err
	}
	c.run = started
	c.exited = make(chan struct{})

	stopWatching := context.AfterFunc(c.ctx, started.kill)
	go func() {
		defer close(c.exited)

		c.err = started.wait()
		stopWatching()
		if c.closeAtExit != nil {
			c.err = errors.Join(c.err, c.closeAtExit.Close())
		}
	}()
	return nil
}

// environment returns our own environment, followed by Env.
func (c *Cmd) environment() []string { return append(os.Environ(), c.Env...) }

// Wait waits until the program has ended. It returns an error unless the exit code is 0.
func (c *Cmd) Wait() error {
	<-c.exited
	return c.err
}

// Run starts the program, and waits for it.
func (c *Cmd) Run() error {
	if err := c.Start(); err != nil {
		return err
	}
	return c.Wait()
}

// Output runs the program, and returns its standard output.
func (c *Cmd) Output() ([]byte, error) {
	var out bytes.Buffer
	c.Stdout = &out

	err := c.Run()
	return out.Bytes(), err
}

// CombinedOutput runs the program, and returns its standard output and standard error.
func (c *Cmd) CombinedOutput() ([]byte, error) {
	var out bytes.Buffer
	c.Stdout = &out
	c.Stderr = &out

	err := c.Run()
	return out.Bytes(), err
}

// Terminate asks the program to stop, like SIGTERM. It does not wait.
func (c *Cmd) Terminate() { c.run.terminate() }

// Kill ends the program, like SIGKILL, and waits until it has ended.
func (c *Cmd) Kill() {
	c.run.kill()
	<-c.exited
}

// PID returns the process id. The run must not be simulated.
func (c *Cmd) PID() int { return c.run.(osProcess).cmd.Process.Pid }

// CPUTime returns the processor time that the process has used. Call it after Wait. It returns 0 if
// no process has run.
func (c *Cmd) CPUTime() time.Duration {
	p, isProcess := c.run.(osProcess)
	if !isProcess {
		return 0
	}
	return p.cmd.ProcessState.UserTime() + p.cmd.ProcessState.SystemTime()
}

// Exited returns a channel that is closed when the program has ended.
func (c *Cmd) Exited() <-chan struct{} { return c.exited }

// ExitCode returns the exit code in an error of Cmd. That is 0 for nil, and -1 if the program has
// not started or was killed.
func ExitCode(err error) int {
	if err == nil {
		return 0
	}

	var exit interface{ ExitCode() int }
	if !errors.As(err, &exit) {
		return -1
	}
	return exit.ExitCode()
}
