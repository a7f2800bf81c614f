// Package service starts and stops a program: arguments, settings, log, signals, exit code.
package service

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"

	"gostore/common/metrics"
	"gostore/common/requestid"
)

// RunFunc runs a service with its settings. When ctx is canceled, it finishes its work and returns.
type RunFunc[Settings any] func(ctx context.Context, cfg Settings, stats *metrics.Set, log *slog.Logger) error

// Main reads the settings of a service and runs it. If a setting is invalid, a port is taken or run
// fails, Main prints the error and exits with 1.
//
// It accepts -help, -version, -health, and the flags that the program has defined with package
// flag. For any other argument it exits with 2. readSettings must change nothing, because -help
// calls it too, to list the settings.
func Main[Settings any](readSettings func(*Env) Settings, run RunFunc[Settings]) {
	help := flag.Bool("help", false, "print this text")
	version := flag.Bool("version", false, "print the version")
	health := flag.Bool("health", false, "ask the running service whether it is ready, and exit with 0 or 1")

	err := parseArguments()
	switch {
	case errors.Is(err, flag.ErrHelp): // -h
		printHelp(readSettings)
	case err != nil:
		Exit(2, fmt.Errorf("%w: see %s -help", err, programName()))
	case *help:
		printHelp(readSettings)
	case *version:
		fmt.Println(programName(), "version", Version())
	case *health:
		if err := checkHealth(NewEnv(os.Getenv)); err != nil {
			Exit(1, err)
		}
	default:
		if err := runService(readSettings, run); err != nil {
			Exit(1, err)
		}
	}
}

func runService[Settings any](readSettings func(*Env) Settings, run RunFunc[Settings]) error {
	env := NewEnv(os.Getenv)
	cfg := readSettings(env)
	debug := env.debugAddress()
	if err := env.Err(); err != nil {
		return err
	}
	if err := checkFree(env.addresses); err != nil {
		return err
	}

	ctx := UntilSignal()
	stats := metrics.New()
	log := slog.New(requestid.Logged(slog.NewTextHandler(os.Stderr, nil)))

	for _, expiry := range env.expiries {
		stats.CertificateExpiry(expiry.Setting, expiry.Time)
	}

	if debug.IsSet() {
		listener, err := debug.Listen(nil)
		if err != nil {
			return err
		}

		server := NewGroup(ctx)
		defer server.Stop()
		server.Go(func(ctx context.Context) { serveDebug(ctx, listener, stats, log) })
	}

	return run(ctx, cfg, stats, log)
}

// UntilSignal returns a context that SIGINT or SIGTERM cancels. A second signal kills the process.
func UntilSignal() context.Context {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop)
	return ctx
}

// Exit prints err in one line to standard error, and ends the process with code.
func Exit(code int, err error) {
	fmt.Fprintln(os.Stderr, "error:", strings.ReplaceAll(err.Error(), "\n", "; "))
	os.Exit(code)
}

// parseArguments is like flag.Parse, but returns its error instead of printing it, and accepts only
// flags.
func parseArguments() error {
	flag.CommandLine.Init(programName(), flag.ContinueOnError)
	flag.CommandLine.SetOutput(io.Discard)
	if err := flag.CommandLine.Parse(os.Args[1:]); err != nil {
		return err
	}

	if flag.NArg() > 0 {
		return fmt.Errorf("unknown argument %q", flag.Arg(0))
	}
	return nil
}

func printHelp[Settings any](readSettings func(*Env) Settings) {
	// An Env remembers what it was asked for. In an empty one, no setting names a file to read.
	env := NewEnv(func(string) string { return "" })
	readSettings(env)
	env.debugAddress()

	fmt.Printf("Usage: [SETTING=VALUE ...] %s [FLAG]\n", programName())

	fmt.Println("\nSettings, from the environment:")
	for _, s := range env.settings {
		fmt.Printf("  %s (%s)\n    \t%s\n", s.name, s.ifUnset, s.usage)
	}

	fmt.Println("\nFlags:")
	flag.CommandLine.SetOutput(os.Stdout)
	flag.PrintDefaults()
}

func programName() string {
	return filepath.Base(os.Args[0])
}
