package app

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"time"

	"gostore/chapter12/gostore/storedir"
	"gostore/chapter12/internal/task"
	"gostore/common/embedded/broker"
	"gostore/common/embedded/elastic"
	"gostore/common/service"
)

// partTimeout is how long a start waits for parts that clients can do without. A data service that is
// not healthy by then may be full or read-only, and can still serve reads.
const partTimeout = 10 * time.Second

// indexSpare is how many bytes the index holds for deletions on a disk without any free space. That is
// enough for some thousands.
const indexSpare = 8 << 20

// errIndexLost means that the index is missing or damaged.
var errIndexLost = errors.New("rebuild it from the journal on the disks")

// store starts and stops the parts of the store in a directory.
type store struct {
	sys     service.System
	cfg     settings
	dir     *storedir.Dir
	network service.Network
	log     *logger
	key     string // ACCOUNTS_KEY
	reserve string // DISK_RESERVE

	hasRunCommand bool // that of the operator

	// Only during run.
	fail  context.CancelCauseFunc
	stops []func() error // in the order of the starts
}

func newStore(sys service.System, cfg settings, dir *storedir.Dir) (*store, error) {
	s := &store{sys: sys, cfg: cfg, dir: dir, network: newNetwork(dir, sys.Network)}
	s.log = &logger{out: sys.Stderr, adviser: adviserFor(dir.Path)}

	s.reserve = sys.Getenv("DISK_RESERVE")
	if s.reserve != "" {
		return s, nil
	}

	var err error
	s.reserve, err = defaultReserve(dir.Path)
	return s, err
}

// command returns how the operator's commands begin.
func (s *store) command() string { return s.log.adviser.command }

// loadKey sets s.key. It creates a key only for a new store: any other could not open its accounts.
func (s *store) loadKey() (err error) {
	s.key = s.sys.Getenv("ACCOUNTS_KEY")
	if s.key != "" {
		return nil
	}

	if s.dir.IsNew() {
		if err := s.dir.CreateKey(); err != nil {
			return err
		}
	}

	s.key, err = s.dir.ReadKey()
	if err != nil {
		return keyIsLost(err)
	}
	return nil
}

func keyIsLost(cause error) error {
	return fmt.Errorf("the store's key is missing or damaged (%w): restore that file, or set ACCOUNTS_KEY. "+
		`If it is lost for good, see "The key is lost" in docs/server.md`, cause)
}

// blameKeyFile replaces the error of a part that cannot open the accounts. That names ACCOUNTS_KEY,
// which the user may never have set.
func (s *store) blameKeyFile(err error) error {
	isWrongKey := err != nil && strings.Contains(err.Error(), "ACCOUNTS_KEY is wrong")
	if !isWrongKey || s.sys.Getenv("ACCOUNTS_KEY") != "" {
		return err
	}
	return keyIsLost(fmt.Errorf("%s does not open the accounts", s.dir.KeyFile()))
}

// run calls work, which starts parts. The context of work also ends if one of them does. Afterwards
// run stops them in reverse order, so the journal's last round follows the last write.
func (s *store) run(ctx context.Context, work func(context.Context) error) error {
	running, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	s.fail = fail

	err := work(running)
	switch {
	case ctx.Err() != nil:
		err = nil // the user has asked for the end
	case running.Err() != nil:
		err = context.Cause(running)
	}

	var stopErrs []error
	for _, stop := range slices.Backward(s.stops) {
		stopErrs = append(stopErrs, stop())
	}
	s.stops = nil

	if err != nil {
		return err // the others may only repeat it
	}
	return errors.Join(stopErrs...)
}

// startStorage starts the broker, the data services, and Elasticsearch on a directory. It waits for the
// data services, so that the first PUT gets all six. The error may wrap errIndexLost.
func (s *store) startStorage(ctx context.Context, indexDir string) error {
	// Elasticsearch would create an empty index.
	if indexDir == s.dir.Index() && !s.dir.IsNew() && !elastic.Exists(indexDir) {
		return s.indexIs("missing")
	}

	forBroker, err := s.network.ListenTCP(innerAddress(brokerPort))
	if err != nil {
		return err
	}
	s.stops = append(s.stops, broker.Serve(forBroker).Close)

	// Both take seconds, so the data services start while Elasticsearch verifies its file.
	s.startDisks()
	if err := s.startIndex(indexDir); err != nil {
		return err
	}

	s.awaitBriefly(ctx, s.dataServices()...)
	return nil
}

func (s *store) startIndex(indexDir string) error {
	forIndex, err := s.network.ListenTCP(innerAddress(indexPort))
	if err != nil {
		return err
	}
	index, err := elastic.Serve(forIndex, indexDir)
	if errors.Is(err, elastic.ErrDamaged) {
		return s.indexIs("damaged")
	}
	if err != nil {
		return err
	}
	s.stops = append(s.stops, index.Close)
	s.startTask(func(ctx context.Context) error { return s.awaitFailure(ctx, index) })
	return index.KeepSpare(indexSpare)
}

// awaitFailure returns why the index cannot go on, or nil when ctx is done. A damaged document would
// stop the journal, and only a stopped store can replace the file.
func (s *store) awaitFailure(ctx context.Context, index *elastic.Server) error {
	select {
	case <-ctx.Done():
		return nil
	case err := <-index.Failure():
		if errors.Is(err, elastic.ErrDamaged) {
			return fmt.Errorf("%w, so %w", err, s.indexIs("damaged"))
		}
		return fmt.Errorf("the index has failed: %w", err)
	}
}

// startTask runs a function until the store stops. An error ends the store.
func (s *store) startTask(run func(context.Context) error) {
	group := service.NewGroup(context.Background())
	group.Go(func(ctx context.Context) {
		if err := run(ctx); err != nil {
			s.fail(err)
		}
	})

	s.stops = append(s.stops, func() error {
		group.Stop()
		return nil
	})
}

func (s *store) indexIs(state string) error {
	return fmt.Errorf("the index in %s is %s: %w with: %s recover", s.dir.Index(), state, errIndexLost, s.command())
}

func (s *store) startDisks() {
	if paths, err := s.dir.RepairStoreIDs(); len(paths) > 0 {
		log := slog.New(s.log.handler("disks", slog.LevelWarn))
		log.Warn("rewriting damaged files", "paths", paths, "error", err)
	}

	s.startParts(s.dataServices()...)
}

// startParts starts parts that stop together.
func (s *store) startParts(parts ...part) {
	group := service.NewGroup(context.Background())
	errs := make([]error, len(parts))

	for i, p := range parts {
		group.Go(func(ctx context.Context) {
			err := s.runPart(ctx, p)
			if ctx.Err() == nil {
				s.fail(fmt.Errorf("%s has ended: %w", p.name, err))
				return
			}
			errs[i] = err
		})
	}

	s.stops = append(s.stops, func() error {
		group.Stop()
		return errors.Join(errs...)
	})
}

// runPart returns the error that a part prints as a program. That ends without one only if ctx is done.
func (s *store) runPart(ctx context.Context, p part, flags ...string) error {
	var output bytes.Buffer
	sys := s.systemOf(p, flags...)
	sys.Stdout = io.Discard
	sys.Stderr = &output

	if p.main(ctx, sys) != 0 {
		return errors.New(reasonIn(output.String()))
	}
	return nil
}

// reasonIn returns the error that a program has printed.
func reasonIn(output string) string {
	return strings.TrimPrefix(strings.TrimSpace(output), "error: ")
}

// awaitBriefly is like awaitHealthy, but gives up after partTimeout.
func (s *store) awaitBriefly(ctx context.Context, parts ...part) {
	ctx, cancel := context.WithTimeout(ctx, partTimeout)
	defer cancel()

	_ = s.awaitHealthy(ctx, parts...) // their logs say what is wrong
}

// awaitHealthy waits until each part has been healthy, or ctx is done.
func (s *store) awaitHealthy(ctx context.Context, parts ...part) error {
	for _, p := range parts {
		isHealthy := func() bool { return s.runPart(ctx, p, "-health") == nil }
		if err := await(ctx, isHealthy); err != nil {
			return err
		}
	}
	return nil
}

// await polls until a condition holds, or ctx is done.
func await(ctx context.Context, holds func() bool) error {
	const pause = 50 * time.Millisecond

	for ctx.Err() == nil && !holds() {
		task.Sleep(ctx, pause)
	}
	return ctx.Err()
}

// responds reports whether a HEAD or GET of a part returns 200.
func (s *store) responds(ctx context.Context, method, url string) (bool, error) {
	request, err := http.NewRequestWithContext(ctx, method, url, nil)
	if err != nil {
		return false, err
	}

	transport := &http.Transport{DialContext: s.network.Dial, DisableKeepAlives: true}
	client := http.Client{Transport: transport, Timeout: time.Minute}
	response, err := client.Do(request)
	if err != nil {
		return false, err
	}
	return response.StatusCode == http.StatusOK, response.Body.Close()
}
