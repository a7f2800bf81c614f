// Package control lets an operator pause maintenance, and start a scan for corrupt shards. The
// program admin writes each command into a document in Elasticsearch, and maintenance polls these
// documents.
package control

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"gostore/chapter12/maintenance/task"
)

// Commands knows the operator's latest commands. It is safe for concurrent use, but only one
// goroutine at a time may call Poll or Run.
type Commands struct {
	pause watcher
	scan  watcher
	log   *slog.Logger
}

// document is implemented by es.Document.
type document interface {
	Load(ctx context.Context, v any) error
	Save(ctx context.Context, v any) error
}

// New returns the commands that "admin pause" and "admin scan" write into these documents.
func New(pause, scan document, log *slog.Logger) *Commands {
	return &Commands{
		pause: watcher{document: pause},
		scan:  watcher{document: scan},
		log:   log,
	}
}

// Poll reads the commands. If one document cannot be read, the other one still takes effect.
func (c *Commands) Poll(ctx context.Context) error {
	pauseErr := c.pause.poll(ctx)
	scanErr := c.scan.poll(ctx)
	return errors.Join(pauseErr, scanErr)
}

// Run polls every second, until ctx is done.
func (c *Commands) Run(ctx context.Context) {
	for {
		task.Sleep(ctx, time.Second)
		if ctx.Err() != nil {
			return
		}

		// The error is ignored. A pause ends even if polls fail, and a failure of the index is
		// logged when maintenance saves its report there.
		_ = c.Poll(ctx)
	}
}

// ScanID returns the ID of the latest command to scan, or "".
func (c *Commands) ScanID() string {
	return c.scan.latestID()
}

// PauseLeft returns how long the pause still lasts, or 0.
func (c *Commands) PauseLeft() time.Duration {
	return c.pause.timeLeft()
}

func (c *Commands) isPaused() bool {
	return c.PauseLeft() > 0
}

// UntilPause runs work, and cancels it when a pause begins. It returns false if the work was
// canceled or never began.
func (c *Commands) UntilPause(ctx context.Context, work func(context.Context)) (finished bool) {
	if c.isPaused() {
		return false
	}

	ctx, cancel := context.WithCancel(ctx)
	var canceler sync.WaitGroup
	defer canceler.Wait()
	defer cancel()

	canceler.Go(func() {
		c.awaitPause(ctx)
		cancel()
	})

	work(ctx)
	return ctx.Err() == nil
}

// Pausable returns a function that runs work to its end. Each pause cancels the work, and
// afterwards it starts again, as it would after a restart.
func (c *Commands) Pausable(work func(context.Context)) func(context.Context) {
	return func(ctx context.Context) {
		for {
			c.awaitResume(ctx)
			if ctx.Err() != nil {
				return
			}

			finished := c.UntilPause(ctx, work)
			if finished {
				return
			}
		}
	}
}

// RunSteps runs the steps in order, and repeats a step that a pause has interrupted. If one fails,
// the others still run. RunSteps returns all their errors, or that of ctx.
func (c *Commands) RunSteps(ctx context.Context, steps ...func(context.Context) error) error {
	errs := make([]error, len(steps))
	for i, step := range steps {
		runStep := c.Pausable(func(ctx context.Context) {
			errs[i] = step(ctx)
		})
		runStep(ctx)
	}

	if err := ctx.Err(); err != nil {
		return err
	}
	return errors.Join(errs...)
}

// awaitPause returns when there is a pause, or when ctx is done.
func (c *Commands) awaitPause(ctx context.Context) {
	for !c.isPaused() && ctx.Err() == nil {
		task.Sleep(ctx, 50*time.Millisecond)
	}
}

// awaitResume returns when there is no pause, or when ctx is done.
func (c *Commands) awaitResume(ctx context.Context) {
	if c.isPaused() {
		c.log.Info("waiting", "for", `the end of the pause, or "gostore-admin resume"`)
	}

	for c.isPaused() && ctx.Err() == nil {
		task.Sleep(ctx, 100*time.Millisecond)
	}
}

// command is a document that admin writes. A pause has a length instead of an end, and maintenance
// counts it down in the document. So it survives a restart, and no wall clock matters. If two
// programs count it down, they write about the same numbers.
type command struct {
	ID   string        `json:"id"` // random
	Left time.Duration `json:"left"`
	Seen bool          `json:"seen"` // by maintenance; admin waits for that
}

// watcher follows the commands in one document.
type watcher struct {
	document document

	mu  sync.Mutex
	id  string    // of the latest command
	end time.Time // when its time is up
}

// poll reads the command. It writes back that it has seen it, and how much of its time is left.
func (w *watcher) poll(ctx context.Context) error {
	var saved command
	if err := w.document.Load(ctx, &saved); err != nil {
		return err
	}
	if saved.ID == "" {
		return nil // no command yet
	}

	w.startIfNew(saved)

	left := w.timeLeft()
	if left < saved.Left || !saved.Seen {
		// Save never replaces a newer command. If it fails, the next poll tries again.
		_ = w.document.Save(ctx, command{ID: saved.ID, Left: left, Seen: true})
	}
	return nil
}

// startIfNew starts the countdown of a command, unless that is running already.
func (w *watcher) startIfNew(saved command) {
	w.mu.Lock()
	defer w.mu.Unlock()

	if saved.ID != w.id {
		w.id = saved.ID
		w.end = time.Now().Add(saved.Left)
	}
}

func (w *watcher) latestID() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.id
}

func (w *watcher) timeLeft() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return max(time.Until(w.end), 0)
}
