package journal

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"gostore/chapter12/es"
	"gostore/common/hash"
	"gostore/common/requestid"
)

// interval is the time from one segment to the next. It is half as long during a checkpoint.
const interval = 2 * time.Second

// Writer writes the journal. It is safe for concurrent use. Every round begins at the newest segment, whichever program
// has written it. So a writer may be killed at any time, and several may run.
type Writer struct {
	Disks    *Disks
	Metadata *es.Client
	Log      *slog.Logger
	// The counter of chapter 8. Check returns es.ErrOutdated if the index has gone back to before a Raise.
	Check, Raise func(context.Context) error

	writing sync.Mutex
	unnamed es.Blob // a segment that was stored, but has not got its number
	unread  int     // see readAttempts

	mu       sync.Mutex
	status   Status
	segments []es.Blob
	lost     []es.Blob // some of the segments
}

// round adds a segment if something has changed.
func (w *Writer) round(ctx context.Context) error {
	began := time.Now()
	newest, isForked, err := w.newest(ctx)
	if err != nil {
		return err
	}
	if newest.Number != w.Status().Segment || newest.Complete.IsZero() { // another program has written it, or it is lost
		w.note(newest)
	}
	index, err := w.Metadata.Indices().State(ctx)
	if err != nil {
		return err
	}
	next := newest.next(began)
	w.markLost(&next)
	hasNews, err := w.read(ctx, &next, index)
	if errors.Is(err, es.ErrOutdated) {
		return errors.Join(err, w.markOutdated(ctx, index))
	}
	if err != nil {
		return err
	}
	if !hasNews && !isForked {
		newest.Time, newest.Complete = next.Time, next.Complete
		w.note(newest)
		return w.release(ctx, newest)
	}
	if err := w.add(ctx, &next); err != nil {
		return err
	}
	if err := w.Disks.advance(ctx, next.Head, nil); err != nil {
		return err
	}
	w.note(next)
	return w.release(ctx, next)
}

// read fills a segment, and then checks that the documents came from an index that is up to date.
func (w *Writer) read(ctx context.Context, s *segment, index es.State) (hasNews bool, err error) {
	if index.Accepted && index.Epoch > s.Epoch { // the segments so far have what the operator has given up
		s.Complete = time.Time{}
	}
	if err := cmp.Or(s.follow(index), w.Metadata.RefreshVersions(ctx)); err != nil {
		return false, err
	}
	if hasNews, err = s.fill(ctx, index, index.GlobalCheckpoints, w.Disks.hasSpace()); err != nil {
		return false, err
	}
	if !hasNews || w.Raise(ctx) != nil { // the journal goes on while a split blocks writes
		err = w.Check(ctx)
	}
	now, unknown := w.Metadata.Indices().State(ctx)
	if unknown == nil && (now.IndexMeta != index.IndexMeta || !slices.Equal(now.Histories, index.Histories)) {
		unknown = errors.New("the index was replaced while the journal read it")
	}
	return hasNews, cmp.Or(unknown, err)
}

// markOutdated makes all services stop using an index, unless a recovery has replaced it meanwhile.
func (w *Writer) markOutdated(ctx context.Context, index es.State) error {
	now, err := w.Metadata.Indices().State(ctx)
	if err != nil || now.IndexMeta != index.IndexMeta {
		return err
	}
	now.Outdated = true
	return w.Metadata.Indices().WithIndex(now.Name).Indices().SetMeta(ctx, now.IndexMeta)
}

// Run writes segments until ctx is done.
func (w *Writer) Run(ctx context.Context) {
	for ctx.Err() == nil {
		began, pause, before := time.Now(), interval, w.Status().Stopped
		status := w.try(ctx)
		if status.Err != nil && status.Stopped != before && ctx.Err() == nil {
			w.Log.Warn("the journal has stopped", "error", status.Err)
		} else if status.Err == nil && (status.Checkpointing || !status.isCurrent) {
			pause /= 2
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause - time.Since(began)):
		}
	}
}

// Sync returns when the journal has all changes that were made before the call. It returns the epoch of the index.
func (w *Writer) Sync(ctx context.Context) (epoch int64, err error) {
	for ctx.Err() == nil {
		if status := w.try(ctx); status.Err != nil || status.isCurrent {
			return status.epoch, status.Err
		}
	}
	return 0, ctx.Err()
}

// try makes one round, and records the result.
func (w *Writer) try(ctx context.Context) Status {
	w.writing.Lock()
	defer w.writing.Unlock()
	longer, cancel := context.WithCancel(requestid.With(context.WithoutCancel(ctx), "journal"))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(interval, cancel) })() // half a round would leave an orphan
	err := w.round(longer)
	w.mu.Lock()
	defer w.mu.Unlock()
	if errors.Is(err, es.ErrExists) || errors.Is(err, es.ErrRemoved) { // another program was faster
		err, w.status.isCurrent = nil, false
	}
	if w.status.Err, w.status.Stopped = err, ""; err != nil {
		w.status.Stopped = err.Error()
	}
	return w.status
}

// Status describes the journal that the pointers lead to.
type Status struct {
	Complete      time.Time `json:"complete"` // it has all changes before this time; may be zero
	Segment       int64     `json:"segment"`  // number of the newest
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

// note records that the pointers have reached a segment.
func (w *Writer) note(s segment) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.segments = s.all()
	w.lost = slices.DeleteFunc(w.lost, func(b es.Blob) bool { return !slices.Contains(w.segments, b) })
	w.status = Status{
		Complete: s.Complete, Segment: s.Number, Segments: len(w.segments), Bytes: size(w.segments),
		Checkpointing: s.Copy != nil, epoch: s.Epoch, isCurrent: s.Complete.Equal(s.Time),
	}
}

// NoteLost tells the writer that a blob can no longer be read. If that is a segment, a new checkpoint replaces it.
func (w *Writer) NoteLost(blob hash.Hash) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, b := range w.segments {
		if b.Hash == blob && !slices.Contains(w.lost, b) {
			w.lost = append(w.lost, b)
		}
	}
}

// markLost applies what NoteLost has learned.
func (w *Writer) markLost(s *segment) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, b := range w.lost {
		if position := slices.Index(s.Earlier, b); position >= 0 {
			s.lose(position)
		}
	}
}
