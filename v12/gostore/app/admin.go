package app

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"

	admin "gostore/chapter12/admin/app"
	"gostore/chapter12/gostore/storedir"
	"gostore/common/service"
)

// maxVersions is how many versions such a store is made for, removed ones included.
const maxVersions = 1_000_000

// runAdmin runs "gostore admin". Its first argument is the directory.
func runAdmin(ctx context.Context, sys service.System, args []string) int {
	if !beginsWithDirectory(args) {
		if !asksForHelp(args) {
			return refuseArguments(sys)
		}
		return runWithoutStore(ctx, sys, newAdviser("gostore admin DIR"), args, nil)
	}
	if len(args) == 1 {
		return refuseArguments(sys)
	}

	path := args[0]
	args = args[1:]
	if !admin.NeedsStore(admin.CommandIn(args)) {
		return runWithoutStore(ctx, sys, adviserFor(path), args, nil)
	}

	code, err := operate(ctx, sys, path, args)
	if err != nil {
		return runWithoutStore(ctx, sys, adviserFor(path), args, err)
	}
	return code
}

// beginsWithDirectory is false if the user has left it out. A directory may have the name of a command.
func beginsWithDirectory(args []string) bool {
	if len(args) == 0 || !isDirectory(args[0]) {
		return false
	}

	info, err := os.Stat(args[0])
	return admin.CommandIn(args[:1]) == "" || err == nil && info.IsDir()
}

func asksForHelp(args []string) bool {
	if !slices.ContainsFunc(args, isHelpFlag) && slices.Index(args, "help") != 0 {
		return false
	}
	return !admin.NeedsStore(admin.CommandIn(args))
}

// runWithoutStore runs a command that needs no store, or lets one report why it has none. So the exit
// codes and --json work as they do for any other failure.
func runWithoutStore(ctx context.Context, sys service.System, advice *adviser, args []string, why error) int {
	sys.Args = append([]string{"admin"}, args...)
	sys.Getenv = func(string) string { return "" }

	return admin.Single{Command: advice.command, Reword: advice.reword, Unavailable: why}.Run(ctx, sys)
}

// operate runs a command of gostore-admin for the store in a directory, and returns its exit code.
// It returns an error instead if the command cannot run.
func operate(ctx context.Context, sys service.System, path string, args []string) (int, error) {
	cfg, err := readSettings(sys)
	if err != nil {
		return 0, err
	}
	cfg.debugAddress = service.Address{} // the server's

	dir, err := storedir.Open(path)
	if err != nil {
		return 0, err
	}
	defer dir.Close() // the kernel releases the lock anyway

	if dir.IsNew() {
		return 0, fmt.Errorf(`the store in %s is not complete: wait until "gostore server" says that it is ready`, path)
	}

	s, err := newStore(sys, cfg, dir)
	if err != nil {
		return 0, err
	}
	if err := s.loadKey(); err != nil {
		return 0, err
	}

	code, err := s.operate(ctx, args)
	if err != nil && s.hasRunCommand { // it has printed its result, and must not print a second one
		return exitCode(sys, err), nil
	}
	return code, err
}

// operate runs a command beside the server, or without it.
func (s *store) operate(ctx context.Context, args []string) (int, error) {
	command := admin.CommandIn(args)
	if command == "certificate" { // it needs only the key
		return s.runCommand(ctx, args), nil
	}

	err := s.dir.Lock()
	if errors.Is(err, storedir.ErrInUse) { // by the server
		return s.runCommand(ctx, args), nil
	}
	if err != nil {
		return 0, err
	}
	return s.operateStopped(ctx, command, args)
}

// runCommand runs the operator's command, and returns its exit code.
func (s *store) runCommand(ctx context.Context, args []string) int {
	s.hasRunCommand = true
	advice := s.log.adviser

	sys := s.adminSystem(args)
	sys.Log = advising{slog.NewTextHandler(sys.Stderr, nil), advice}
	return admin.Single{Command: advice.command, Reword: advice.reword, MaxVersions: maxVersions}.Run(ctx, sys)
}

// adminSystem returns what a command gets from outside.
func (s *store) adminSystem(args []string) service.System {
	sys := s.sys
	sys.Args = append([]string{"admin"}, args...)
	sys.Network = s.network
	sys.Getenv = s.getenv
	return sys
}
