package app

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"

	"gostore/chapter12/gostore/storedir"
	"gostore/common/service"
)

// survival says what such a store is good for.
const survival = "This store survives crashes, damaged files and a lost index, but not the loss of its disk."

// runServer runs "gostore server".
func runServer(ctx context.Context, sys service.System, args []string) int {
	switch {
	case len(args) == 1 && isHelpFlag(args[0]):
		return printText(sys, help())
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

	err = s.run(ctx, func(running context.Context) error {
		err := s.start(running)
		if err == nil {
			<-running.Done()
		} else if ctx.Err() != nil && errors.Is(err, context.Canceled) {
			s.awaitMaintenance(context.WithoutCancel(ctx))
		}
		return err
	})
	return s.blameKeyFile(err)
}

// start starts all parts, and tells the user when clients can connect.
func (s *store) start(ctx context.Context) error {
	if err := s.startStorage(ctx, s.dir.Index()); err != nil {
		return err
	}

	s.startParts(s.maintenance())
	s.startParts(s.apiService())
	if err := s.startDebug(); err != nil {
		return err
	}

	if err := s.awaitAPI(ctx); err != nil {
		return err
	}
	s.awaitBriefly(ctx, s.maintenance())
	if err := ctx.Err(); err != nil {
		return err
	}

	advice, err := s.finishCreating(ctx)
	if err != nil {
		return err
	}
	return s.announce(advice)
}

// awaitAPI waits until the API service is healthy. If the index is outdated, that lasts until a
// recovery, and clients get 503.
func (s *store) awaitAPI(ctx context.Context) error {
	advise := sync.OnceFunc(func() { _, _ = fmt.Fprintln(s.log, "error:", s.indexIs("older than the disks")) })

	return await(ctx, func() bool {
		err := s.runPart(ctx, s.apiService(), "-health")
		if err != nil && strings.Contains(err.Error(), "gone back in time") {
			advise()
		}
		return err == nil
	})
}

// awaitMaintenance waits briefly until maintenance has begun its work. Before that it would stop
// without a last round of the journal, although clients can already write.
func (s *store) awaitMaintenance(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, partTimeout)
	defer cancel()

	_ = await(ctx, func() bool { // its log says what it waits for
		hasBegun, _ := s.responds(ctx, http.MethodGet, "http://"+innerAddress(maintenancePort)+"/report")
		return hasBegun
	})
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
