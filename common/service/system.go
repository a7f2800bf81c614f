package service

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
)

// System is what a program gets from outside, apart from files and the clock. A program that uses
// nothing else can be called like a function.
type System struct {
	Args   []string // as in os.Args, the program's name comes first
	Getenv func(name string) string

	Stdin  io.Reader
	Stdout io.Writer
	Stderr io.Writer

	Network Network

	// A program that shares its process with others gets these from it.
	Log    slog.Handler // nil for Stderr
	Memory int64        // bytes; 0 for the limit of the process
}

// OS returns the System of this process.
func OS() System {
	return System{Args: os.Args, Getenv: os.Getenv, Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr}
}

// NewEnv returns an Env with the variables and the network of s.
func (s System) NewEnv() *Env {
	env := NewEnv(s.Getenv)
	env.Network = s.Network
	env.memory = s.Memory
	return env
}

// PrintError prints err in one line to standard error.
func (s System) PrintError(err error) {
	line := strings.ReplaceAll(err.Error(), "\n", "; ")
	_, _ = fmt.Fprintln(s.Stderr, "error:", line) // there is no other place to report a failure
}

func (s System) logHandler() slog.Handler {
	if s.Log != nil {
		return s.Log
	}
	return slog.NewTextHandler(s.Stderr, nil)
}

func (s System) programName() string {
	return filepath.Base(s.Args[0])
}

// Network opens connections and ports. A nil function stands for the real network, like a nil
// DialContext in an http.Transport.
type Network struct {
	Dial   func(ctx context.Context, network, address string) (net.Conn, error)
	Listen func(network, address string) (net.Listener, error)
}

// DialTCP connects to host:port. The caller closes the connection.
func (n Network) DialTCP(ctx context.Context, address string) (net.Conn, error) {
	if n.Dial == nil {
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}
	return n.Dial(ctx, "tcp", address)
}

// ListenTCP opens host:port. The caller closes the listener.
func (n Network) ListenTCP(address string) (net.Listener, error) {
	if n.Listen == nil {
		return net.Listen("tcp", address)
	}
	return n.Listen("tcp", address)
}
