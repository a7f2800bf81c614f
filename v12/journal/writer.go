package journal

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"gostore/chapter12/es"
	"gostore/chapter12/internal/chansync"
	"gostore/chapter12/internal/fresh"
	"gostore/common/hash"
	"gostore/common/requestid"
)

// In each round, the writer stores the changes of the index as a blob: a segment. Then it moves the
// pointers, with which the data services remember the newest segment. A checkpoint is a run of
// segments that copies all documents, and so replaces the segments before it.

// interval is the time from one segment to the next, while the index changes. It is half as long
// during a checkpoint.
const interval = 2 * time.Second

// finishTimeout limits Finish. Its last round gets one more interval, and Docker kills a program
// ten seconds after SIGTERM.
const finishTimeout = 5 * time.Second

// Writer writes the journal. It is safe for concurrent use. Every round begins at the newest
// segment, whichever program has written it. So a writer may be killed at any time, and several may
// run.
type Writer struct {
	Disks    *Disks
	Metadata *es.Client
	Log      *slog.Logger

	// Raise increments a counter that both the index and the data services store.
	Raise func(context.Context) error
	// Check returns es.ErrOutdated if the index has gone back to before a Raise.
	Check func(context.Context) error
	// Adopt raises the counter of a recovered index so far that every other index is outdated.
	Adopt func(context.Context) error

	setUp sync.Once
	check *fresh.Check // runs the rounds: see rounds

	writing     chansync.Mutex // held during a round
	unnamed     es.Blob        // a segment that was stored, but that no document refers to
	failedReads int            // rounds that could not read the newest segment

	lacksOnlyCheckpoint bool // the last round has read all changes, but the journal has no checkpoint

	mu       sync.Mutex
	status   Status
	covered  es.State  // of the index, when the last round began to read it
	segments []es.Blob // all that the newest one names
	lost     []es.Blob // those of them that can no longer be read
}

// round adds a segment if something has changed, or if the pointers disagree about the newest one
// (isForked). It then releases the segments that are no longer needed. If the index has gone back
// in time, round returns es.ErrOutdated. With onlyChanges, it does not work on a checkpoint.
func (w *Writer) round(ctx context.Context, onlyChanges bool) error {
	began := time.Now()

	newest, isForked, err := w.findNewest(ctx)
	if err != nil {
		return err
	}
	// Another program may have written the newest segment, or the journal may have lost one.
	if newest.Number != w.Status().Segment || newest.Complete.IsZero() {
		w.updateStatus(newest)
	}

	index, err := w.Metadata.Indices().State(ctx)
	if err != nil {
		return err
	}
	w.noteCovered(index)

	next := newest.next(began)
	w.applyLosses(&next)
	hasChanges, err := w.readIndex(ctx, &next, index, onlyChanges)
	if err != nil {
		return err
	}
	w.lacksOnlyCheckpoint = next.hasAllNew && next.Checkpoint == 0

	// The first segment after an upgrade is stored even if it is empty.
	if !hasChanges && !isForked && !isEarlier(newest) {
		// The newest segment is still up to date.
		newest.Time = next.Time
		newest.Complete = next.Complete
		w.updateStatus(newest)
		return w.releaseOlder(ctx, newest)
	}

	next.explainAbsorbed(newest)
	next.absorb(ctx, w.Disks.readSegment, w.Disks.hasSpace())

	if err := w.addSegment(ctx, &next); err != nil {
		return err
	}
	if err := w.Disks.advancePointers(ctx, next.Head, nil); err != nil { // nil: skip no data service
		return err
	}

	w.updateStatus(next)
	return w.releaseOlder(ctx, next)
}

// readIndex fills a segment, and then checks that the documents came from an index that is up to
// date. It reports whether the segment is worth storing.
func (w *Writer) readIndex(ctx context.Context, s *segment, index es.State, onlyChanges bool) (bool, error) {
	if index.Accepted && index.Epoch > s.Epoch {
		// The operator has chosen to keep an index that went back in time, and has given up what
		// the segments so far contain.
		s.Complete = time.Time{}
	}
	if err := s.follow(index); err != nil {
		return false, err
	}

	if err := w.Metadata.RefreshVersions(ctx); err != nil {
		return false, err
	}

	// The first checkpoint is tried in any case, because the journal is incomplete without it.
	mayCopy := !onlyChanges && (s.Checkpoint == 0 || w.Disks.hasSpaceForCheckpoint())
	hasChanges, err := s.fill(ctx, index, index.GlobalCheckpoints, mayCopy)
	if err != nil {
		return false, err
	}

	if err := w.checkIndex(ctx, index, hasChanges); err != nil {
		return false, err
	}
	return hasChanges, nil
}

// checkIndex returns an error if the index has gone back in time, or has been replaced since the
// caller read the state before. If hasChanges is set, it also raises the counter, and refuses an
// index that is not adopted yet.
func (w *Writer) checkIndex(ctx context.Context, before es.State, hasChanges bool) error {
	counterErr := w.checkCounter(ctx, hasChanges)

	// Look for a replacement even if the counter is wrong, and report that first: the counter may
	// then be that of another index.
	now, err := w.Metadata.Indices().State(ctx)
	if err != nil {
		return err
	}
	if now.IndexMeta != before.IndexMeta || !slices.Equal(now.Histories, before.Histories) {
		return errors.New("the index was replaced while the journal read it")
	}
	if counterErr != nil {
		return counterErr
	}

	if hasChanges {
		return w.checkAdopted(ctx)
	}
	return nil
}

// checkCounter returns es.ErrOutdated if the index has gone back in time. After changes it also
// raises the counter, so that a return to the time before them will be noticed.
func (w *Writer) checkCounter(ctx context.Context, hasChanges bool) error {
	if !hasChanges {
		return w.Check(ctx)
	}

	if err := w.Raise(ctx); err != nil {
		// A split of the index blocks writes, but the journal must go on.
		return w.Check(ctx)
	}
	return nil
}

// Run makes a round whenever Follow has found a change, and at least once a minute, until ctx is
// done.
func (w *Writer) Run(ctx context.Context) {
	w.rounds().Run(ctx)
}

// roundAndLog runs one round, logs a new failure, and plans the next round if work is left.
func (w *Writer) roundAndLog(ctx context.Context) error {
	began := time.Now()
	before := w.Status()
	status := w.runRound(ctx)

	isNewFailure := status.Err != nil && status.Stopped != before.Stopped
	if isNewFailure && ctx.Err() == nil {
		w.Log.Warn("the journal has stopped", "error", status.Err)
	}

	hasWorkLeft := status.Checkpointing || !status.isCurrent
	if status.Err == nil && hasWorkLeft {
		w.rounds().Within(interval/2 - time.Since(began))
	}
	return status.Err
}

// Sync waits until the journal has all changes that were made before the call, and returns the
// epoch of the index, a number that rises with every recovery. If a round fails, it returns the
// last known epoch with the error.
func (w *Writer) Sync(ctx context.Context) (epoch int64, err error) {
	for ctx.Err() == nil {
		status := w.runRound(ctx)
		if status.Err != nil {
			return status.epoch, status.Err
		}
		if status.isCurrent {
			return status.epoch, nil
		}
	}
	return 0, ctx.Err()
}

// Finish records the last changes before the program exits, even if ctx is done. It gives up after
// a few seconds, and logs the result.
func (w *Writer) Finish(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), finishTimeout)
	defer cancel()

	if _, err := w.Sync(ctx); err != nil {
		w.Log.Warn("the journal may lack the last changes", "complete", w.Status().Complete, "error", err)
		return
	}
	w.Log.Info("the journal has all changes", "complete", w.Status().Complete)
}

// runRound runs one round, after any that is in progress, and returns the status after it.
func (w *Writer) runRound(ctx context.Context) Status {
	w.writing.Lock()
	defer w.writing.Unlock()

	// Half a round would leave a blob that no document refers to. So when ctx is done, the round
	// gets one interval to finish.
	roundCtx := requestid.With(context.WithoutCancel(ctx), "journal")
	roundCtx, cancel := context.WithCancel(roundCtx)
	defer cancel()

	cancelLater := func() { time.AfterFunc(interval, cancel) }
	stopWatching := context.AfterFunc(ctx, cancelLater)
	defer stopWatching()

	err := w.roundWithinReserve(roundCtx)
	return w.recordResult(err)
}

// recordResult puts the error of a round into the status, and returns the status.
func (w *Writer) recordResult(err error) Status {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.status.Err = nil
	w.status.Stopped = ""

	if errors.Is(err, es.ErrExists) || errors.Is(err, es.ErrRemoved) || errors.Is(err, es.ErrConflict) {
		w.status.isCurrent = false // another program was faster, which is not a failure
	} else if err != nil {
		w.status.Err = err
		w.status.Stopped = err.Error()
	}
	return w.status
}

// Status describes the journal that the pointers lead to.
type Status struct {
	Complete      time.Time `json:"complete"` // it has all changes before this time; may be zero
	Segment       int64     `json:"segment"`  // number of the newest
	Format        int       `json:"format"`   // of the newest
	Segments      int       `json:"segments"`
	Bytes         int64     `json:"bytes"` // of all segments, before compression
	Checkpointing bool      `json:"checkpointing"`
	Stopped       string    `json:"stopped"` // why the last round has failed, or ""
	Err           error     `json:"-"`

	epoch     int64
	isCurrent bool // complete up to the start of the last round
}

// Status returns the current status.
func (w *Writer) Status() Status {
	w.mu.Lock()
	defer w.mu.Unlock()

	status := w.status
	if len(w.lost) > 0 {
		status.Complete = time.Time{}
	}
	return status
}

// updateStatus records that the pointers have reached a segment.
func (w *Writer) updateStatus(s segment) {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.segments = s.named()

	// A lost segment no longer matters once a checkpoint has replaced it.
	isReplaced := func(blob es.Blob) bool { return !slices.Contains(w.segments, blob) }
	w.lost = slices.DeleteFunc(w.lost, isReplaced)

	w.status = Status{
		Complete:      s.Complete,
		Segment:       s.Number,
		Format:        s.Format,
		Segments:      len(s.all()),
		Bytes:         totalSize(s.all()),
		Checkpointing: s.Copy != nil,
		epoch:         s.Epoch,
		isCurrent:     s.Complete.Equal(s.Time),
	}
}

// NoteLost tells the writer that a blob can no longer be read. If that is a segment, a new
// checkpoint replaces it.
func (w *Writer) NoteLost(blobHash hash.Hash) {
	w.mu.Lock()
	defer w.mu.Unlock()

	for _, blob := range w.segments {
		if blob.Hash == blobHash && !slices.Contains(w.lost, blob) {
			w.lost = append(w.lost, blob)
			w.CheckSoon()
		}
	}
}

// applyLosses marks s as incomplete if NoteLost has reported one of the segments before it.
func (w *Writer) applyLosses(s *segment) {
	w.mu.Lock()
	defer w.mu.Unlock()

	for _, blob := range w.lost {
		position := slices.Index(s.Earlier, blob) // -1 for an absorbed one, which no copy needs
		s.markLost(position)
	}
}
