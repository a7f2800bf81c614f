package app

import (
	"context"
	"fmt"
	"io"

	"gostore/chapter12/gostore/storedir"
	"gostore/common/service"
)

// survival says what such a store is good for.
const survival = "This store survives crashes, damaged files and a lost index, but not the loss of its disk."

// runServer runs "gostore server".
func runServer(ctx context.Context, sys service.System, args []string) int {
	switch {
	case len(args) == 1 && isHelpFlag(args[0]):
		return printText(sys, help)
	case len(args) != 1 || !isDirectory(args[0]):
		return refuseArguments(sys)
	}
	return exitCode(sys, adviserFor(args[0]).rewordError(serve(ctx, sys, args[0])))
}

// serve runs the store in a directory until ctx is done, or one of its parts ends.
func serve(ctx context.Context, sys service.System, path string) error {
	cfg, err := readSettings(sys)
	if err != nil {
		return err
	}

	dir, err := storedir.OpenOrCreate(path)
	if err != nil {
		return err
	}
	defer dir.Close() // the kernel releases the lock anyway

	s, err := newStore(sys, cfg, dir)
	if err != nil {
		return err
	}
	if err := s.loadKey(); err != nil {
		return err
	}

	return s.run(ctx, func(ctx context.Context) error {
		if err := s.start(ctx); err != nil {
			return err
		}
		<-ctx.Done()
		return nil
	})
}

// start starts all parts, and tells the user when clients can connect.
func (s *store) start(ctx context.Context) error {
	if err := s.startServers(s.dir.Index()); err != nil {
		return err
	}
	s.startDisks(ctx)

	api := s.apiService()
	s.startParts(s.maintenance())
	s.startParts(api)
	if err := s.startDebug(); err != nil {
		return err
	}

	// If the index is older than the disks, this lasts until a recovery. The log says so.
	if err := s.awaitHealthy(ctx, api); err != nil {
		return err
	}
	s.awaitBriefly(ctx, s.maintenance())

	advice, err := s.finishCreating(ctx)
	if err != nil {
		return err
	}
	return s.announce(advice)
}

// announce prints that the store is ready. advice says how a client gets its key, and may be "".
func (s *store) announce(advice string) error {
	text := fmt.Sprintf("go-store is ready at %s, with its data in %s\n%s\n", s.cfg.url(), s.dir.Path, survival)

	_, err := io.WriteString(s.sys.Stdout, text+advice)
	if err != nil {
		return fmt.Errorf("write to standard output: %w", err)
	}
	return nil
}
