package app

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
)

// Two commands must also work while the server is stopped, because it may not start without them.
// They start the parts that they need, and serve no clients.

// operateStopped is like operate, for a store that this process has locked.
func (s *store) operateStopped(ctx context.Context, command string, args []string) (int, error) {
	if command != "account" && command != "recover" {
		return 0, fmt.Errorf("the server is not running: start it with: gostore server %s", shellWord(s.dir.Path))
	}
	if err := s.dir.Prepare(); err != nil {
		return 0, err
	}
	s.log.out = io.Discard // the command reports what concerns it
	s.sys.Getenv = keepingEverything(s.sys.Getenv)

	code := 1 // unless the command runs
	err := s.run(ctx, func(ctx context.Context) error {
		if err := s.startStorage(ctx, s.dir.Index()); err != nil {
			return err
		}

		if command == "account" {
			s.startJournal(ctx)
		}
		code = s.runCommand(ctx, args)
		return nil
	})

	if command == "recover" && errors.Is(err, errIndexLost) {
		return s.rebuildIndex(ctx, args)
	}
	return code, err
}

// keepingEverything returns settings with which nothing expires. Those of the server are unknown: it
// may keep more than the defaults do, or than the operator's shell says.
func keepingEverything(getenv func(string) string) func(string) string {
	const forever = "20000d" // small enough for maintenance to multiply it

	return func(name string) string {
		switch name {
		case "ORPHAN_AGE", "UPLOAD_AGE", "LIFECYCLE_DAY":
			return forever
		case "KEEP_VERSIONS", "MAINTENANCE_FORCE":
			return ""
		}
		return getenv(name)
	}
}

// startJournal starts maintenance, so that a change reaches the journal.
func (s *store) startJournal(ctx context.Context) {
	p := s.maintenance()
	s.startParts(p)
	s.awaitBriefly(ctx, p)
}

// rebuildIndex runs the command recover on a new index. That replaces the lost one only when it is
// complete, so the server keeps refusing to start after a dry run, a failure or a crash.
func (s *store) rebuildIndex(ctx context.Context, args []string) (int, error) {
	if err := os.RemoveAll(s.dir.NewIndex()); err != nil {
		return 0, err
	}

	code := 1 // unless the command runs
	isRebuilt := false
	err := s.run(ctx, func(ctx context.Context) (err error) {
		if err := s.startStorage(ctx, s.dir.NewIndex()); err != nil {
			return err
		}

		code = s.runCommand(ctx, args)
		if code == 0 { // a dry run succeeds too, but creates no index
			isRebuilt, err = s.responds(ctx, http.MethodHead, s.getenv("ES_SERVER")+"/metadata")
		}
		return err
	})
	if err != nil || !isRebuilt {
		return code, errors.Join(err, os.RemoveAll(s.dir.NewIndex()))
	}

	kept, err := s.dir.ReplaceIndex()
	if kept != "" {
		_, _ = fmt.Fprintf(s.sys.Stderr, "the damaged index is kept in %s: remove it when the store works\n", kept)
	}
	return code, err
}
