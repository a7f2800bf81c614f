package app

import (
	"context"
	"errors"
	"fmt"
	"slices"

	admin "gostore/chapter12/admin/app"
	"gostore/chapter12/gostore/storedir"
	"gostore/common/service"
)

// runAdmin runs "gostore admin". Its first argument is the directory.
func runAdmin(ctx context.Context, sys service.System, args []string) int {
	if len(args) == 1 && isHelpFlag(args[0]) {
		sys.Args = []string{"admin", "--help"}
		return admin.Run(ctx, sys)
	}
	if len(args) < 2 || !isDirectory(args[0]) {
		return refuseArguments(sys)
	}

	code, err := operate(ctx, sys, args[0], args[1:])
	if err != nil {
		return exitCode(sys, err)
	}
	return code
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

	command := admin.CommandIn(args)
	needsNoStore := slices.Contains([]string{"", "help", "completion", "settings", "certificate"}, command)
	if needsNoStore {
		return admin.Run(ctx, s.adminSystem(args)), nil
	}

	err = dir.Lock()
	if errors.Is(err, storedir.ErrInUse) { // by the server
		return admin.Run(ctx, s.adminSystem(args)), nil
	}
	if err != nil {
		return 0, err
	}
	return s.operateStopped(ctx, command, args)
}

// adminSystem returns what a command gets from outside.
func (s *store) adminSystem(args []string) service.System {
	sys := s.sys
	sys.Args = append([]string{"admin"}, args...)
	sys.Network = s.network
	sys.Getenv = s.getenv
	return sys
}
