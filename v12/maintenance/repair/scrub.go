package repair

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"golang.org/x/sync/errgroup"

	"gostore/chapter12/es"
	"gostore/chapter12/health/status"
	"gostore/chapter12/internal/fresh"
	"gostore/chapter12/internal/task"
	"gostore/chapter12/maintenance/inventory"
)

// maxDamaged limits the blobs with corrupt files that are saved with the report, to about 3 MB.
const maxDamaged = 20_000

var errDamaged = errors.New("too many corrupt files are not repaired: see problems in the report")

// ScrubConfig has the settings of a Scrubber.
type ScrubConfig struct {
	Interval time.Duration // between the starts of two scans
	Rate     int64         // bytes per second and data service
}

// Scrubber scans the store from time to time: it asks the data services to read every shard, to
// find corrupt files before a client does. It only notes them. The next repair pass does the rest.
type Scrubber struct {
	interval   time.Duration
	throttle   *throttle
	observer   *observer
	executor   *executor
	dataClient queryClient
	references references
	indices    indices
	commands   commands
	state      *status.State
	log        *slog.Logger

	gapFailed time.Time          // when closeGap last got no further
	table     *es.ReferenceTable // of the references around the last page, or nil
}

// NewScrubber returns a Scrubber that finds corrupt files for repairer. The two may run
// concurrently.
func NewScrubber(cfg ScrubConfig, repairer *Repairer) *Scrubber {
	return &Scrubber{
		interval:   cfg.Interval,
		throttle:   &throttle{rate: cfg.Rate},
		observer:   repairer.observer,
		executor:   repairer.executor,
		dataClient: repairer.parts.DataClient,
		references: repairer.parts.References,
		indices:    repairer.parts.Indices,
		commands:   repairer.parts.Commands,
		state:      repairer.parts.State,
		log:        repairer.log,
	}
}

// Run scans the store whenever a scan is due, until ctx is done.
func (s *Scrubber) Run(ctx context.Context) {
	for ctx.Err() == nil {
		commanded := s.commands.Changed() // an operator may ask for a scan at any time

		err := s.RunOnce(ctx)
		if err != nil && ctx.Err() == nil {
			s.log.Warn("scan interrupted", "error", err)
			s.state.Update(func(r *status.Report) { r.ScanStopped = err.Error() })
			task.Sleep(ctx, min(s.interval, retryPause))
			continue
		}

		report := s.state.Get()
		pause := fresh.RestInterval
		if report.ScanGap.IsOpen() {
			pause = time.Second // a data service may come back at any time
		}

		untilDue := s.interval - time.Since(report.ScanBegan)
		fresh.Wait(ctx, commanded, min(untilDue, pause))
	}
}

// RunOnce continues an interrupted scan, or starts one if that is due. Otherwise it reads what
// the last scan has left unread.
func (s *Scrubber) RunOnce(ctx context.Context) error {
	report := s.state.Get()
	if report.Cursor == "" { // no scan is in progress
		isDue := time.Since(report.ScanBegan) >= s.interval
		commandID := s.commands.ScanID()
		hasNewCommand := commandID != "" && commandID != report.ScanCommand
		if !isDue && !hasNewCommand {
			return s.closeGap(ctx)
		}

		s.state.Update(func(r *status.Report) {
			r.ScanBegan = time.Now()
			r.Cursor = inventory.Start
			r.ScanCommand = commandID
		})
	}

	cursor := s.state.Get().Cursor
	for cursor != inventory.End {
		next, err := s.scanPage(ctx, cursor)
		if err != nil {
			return err
		}
		cursor = next
	}
	s.table = nil

	s.state.Update(func(r *status.Report) {
		r.Scans++
		r.ScanEnded = time.Now()
		r.Cursor = ""
		r.ScanStopped = ""
	})
	return nil
}

// scanPage verifies the referenced blobs of the page that starts at from, and returns where the
// next one starts. A page is a range of blobs, sorted by their hashes in hex. A page takes minutes,
// so the data services are asked again for each.
func (s *Scrubber) scanPage(ctx context.Context, from string) (string, error) {
	cluster, err := s.observer.observe(ctx)
	if err != nil {
		return "", err
	}

	page, err := s.listPage(ctx, cluster.clocks.Addresses(), from)
	if err != nil {
		return "", err
	}
	cluster.unreadable.Add(page.Unreadable)

	// The search includes the index of segments, the blobs that hold the metadata's journal. That
	// index may not exist yet.
	if err := s.indices.OpenSegments(ctx); err != nil {
		return "", err
	}

	referenced, err := s.referencedIn(ctx, page)
	if err != nil {
		return "", err
	}

	uncheckedBefore := s.state.Get().Unchecked
	err = s.scrubBlobs(ctx, cluster, page, referenced)

	// Even an interrupted page can leave a gap, because the scan continues at its cursor.
	hasListedAll := cluster.isEveryone(page.Addresses) && !cluster.awaitsPartitionIn(page.From, page.To)
	hasReadAll := hasListedAll && s.state.Get().Unchecked == uncheckedBefore
	if err == nil || !hasReadAll {
		s.state.Update(func(r *status.Report) { r.ScanGap = r.ScanGap.After(page.From, page.To, hasReadAll) })
	}
	return page.To, err
}

// listPage returns only the first page of the blobs that start at from.
func (s *Scrubber) listPage(ctx context.Context, addresses []string, from string) (inventory.Page, error) {
	for page, err := range inventory.Blobs(ctx, s.dataClient, addresses, from) {
		return page, err // leaving the loop ends the listing
	}
	return inventory.Page{From: from, To: inventory.End}, nil
}

// scrubBlobs verifies the referenced blobs of a page, and advances the report's cursor, the hash at
// which an interrupted scan continues. It fails if too many corrupt files await repair.
func (s *Scrubber) scrubBlobs(ctx context.Context, cluster *clusterState, page inventory.Page,
	referenced es.BlobSet) error {
	// Blobs are spread evenly, so with a worker per data service all disks read at the same time.
	numWorkers := len(page.Addresses)
	var workers errgroup.Group
	workers.SetLimit(numWorkers)
	defer workers.Wait() //nolint:errcheck // they return no errors

	for i, held := range page.Blobs {
		if len(s.state.Get().Damaged) >= maxDamaged {
			return errDamaged
		}

		workers.Go(func() error {
			if referenced.Has(held.Hash) {
				job := cluster.newJob(held, referenced[held.Hash].Size)
				s.scrubBlob(ctx, job)
			}
			return nil
		})
		if err := ctx.Err(); err != nil {
			return err
		}

		// The workers have the latest numWorkers blobs, unless an earlier one is much larger.
		oldestInProgress := page.Blobs[max(i+1-numWorkers, 0)]
		s.state.Update(func(r *status.Report) {
			if r.Cursor != "" { // closeGap has no cursor
				r.Cursor = oldestInProgress.Hash.Hex()
			}
			r.ScanStopped = ""
		})
	}

	_ = workers.Wait() // ctx may still end while they read the last blobs
	return ctx.Err()
}

// scrubBlob verifies all files of a blob. If that fails, the report counts the blob as unchecked.
func (s *Scrubber) scrubBlob(ctx context.Context, job *job) {
	_, err := s.executor.verify(ctx, job, job.Files, s.throttle)
	if err != nil && ctx.Err() == nil {
		s.log.Warn("blob could not be checked", "hash", job.hash.Hex(), "error", err)
		s.state.Update(func(r *status.Report) { r.Unchecked++ })
	}
}
