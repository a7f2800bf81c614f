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
	os.Exit(Run(UntilSignal(), OS(), Program[Settings]{
		Flags:        flag.CommandLine,
		ReadSettings: readSettings,
		Run:          run,
		HealthTLS:    tlsFromFiles,
	}))
}

// Program has the parts of a service that Run needs.
type Program[Settings any] struct {
	Flags        *flag.FlagSet // the program's own, or nil if there are none
	ReadSettings func(*Env) Settings
	Run          RunFunc[Settings]
	HealthTLS    HealthTLS
}

// Run is like Main, but uses sys instead of this process, and returns the exit code. The service
// stops when ctx is done.
func Run[Settings any](ctx context.Context, sys System, program Program[Settings]) int {
	flags := program.Flags
	if flags == nil {
		flags = new(flag.FlagSet)
	}
	help := flags.Bool("help", false, "print this text")
	version := flags.Bool("version", false, "print the version")
	health := flags.Bool("health", false, "ask the running service whether it is ready, and exit with 0 or 1")

	err := parseArguments(sys, flags)
	if err != nil && !errors.Is(err, flag.ErrHelp) {
		sys.PrintError(fmt.Errorf("%w: see %s -help", err, sys.programName()))
		return 2
	}

	switch {
	case *help || errors.Is(err, flag.ErrHelp): // -h
		err = printHelp(sys, flags, program.ReadSettings)
	case *version:
		_, err = fmt.Fprintln(sys.Stdout, sys.programName(), "version", Version())
	case *health:
		err = checkHealth(ctx, sys.NewEnv(), program.HealthTLS)
	default:
		err = runService(ctx, sys, program.ReadSettings, program.Run)
	}
	if err != nil {
		sys.PrintError(err)
		return 1
	}
	return 0
}

func runService[Settings any](ctx context.Context, sys System, readSettings func(*Env) Settings,
	run RunFunc[Settings]) error {
	env := sys.NewEnv()
	cfg := readSettings(env)
	debug := env.DebugAddress()
	if err := env.Err(); err != nil {
		return err
	}
	if err := checkFree(env.addresses); err != nil {
		return err
	}

	stats := metrics.New()
	log := slog.New(requestid.Logged(sys.logHandler()))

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
	OS().PrintError(err)
	os.Exit(code)
}

// parseArguments is like flag.Parse, but returns its error instead of printing it, and accepts only
// flags.
func parseArguments(sys System, flags *flag.FlagSet) error {
	flags.Init(sys.programName(), flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	if err := flags.Parse(sys.Args[1:]); err != nil {
		return err
	}

	if flags.NArg() > 0 {
		return fmt.Errorf("unknown argument %q", flags.Arg(0))
	}
	return nil
}

func printHelp[Settings any](sys System, flags *flag.FlagSet, readSettings func(*Env) Settings) error {
	// An Env remembers what it was asked for. In an empty one, no setting names a file to read.
	env := NewEnv(func(string) string { return "" })
	readSettings(env)
	env.DebugAddress()

	var text strings.Builder
	fmt.Fprintf(&text, "Usage: [SETTING=VALUE ...] %s [FLAG]\n", sys.programName())

	fmt.Fprintln(&text, "\nSettings, from the environment:")
	for _, s := range env.settings {
		fmt.Fprintf(&text, "  %s (%s)\n    \t%s\n", s.name, s.ifUnset, s.usage)
	}

	fmt.Fprintln(&text, "\nFlags:")
	flags.SetOutput(&text)
	flags.PrintDefaults()

	_, err := io.WriteString(sys.Stdout, text.String())
	return err
}
