package main

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"gostore/chapter12/es"
)

var errPaused = errors.New(`the end of the pause, or "admin resume"`)

// order is a document that admin writes. A pause has a length instead of an end, and maintenance counts it down in the
// document. So it survives a restart, and no wall clock matters. Two programs write about the same numbers.
type order struct {
	ID   string        `json:"id"` // random
	Left time.Duration `json:"left"`
	Seen bool          `json:"seen"` // admin waits for that
}

// orders follows one such document. Only one goroutine may poll it.
type orders struct {
	document document

	mu  sync.Mutex
	id  string
	end time.Time
}

func (o *orders) current() (id string, left time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.id, max(time.Until(o.end), 0)
}

func (o *orders) poll(ctx context.Context) error {
	var saved order
	if err := o.document.Load(ctx, &saved); err != nil || saved.ID == "" {
		return err
	}
	o.mu.Lock()
	if saved.ID != o.id {
		o.id, o.end = saved.ID, time.Now().Add(saved.Left)
	}
	o.mu.Unlock()
	if _, left := o.current(); left < saved.Left || !saved.Seen {
		_ = o.document.Save(ctx, order{saved.ID, left, true}) // never replaces a newer order; the next poll tries again
	}
	return nil
}

// control lets an operator pause maintenance, and start a scan.
type control struct {
	pause, scan orders
	log         *slog.Logger
}

func newControl(metadata *es.Client, log *slog.Logger) *control {
	return &control{orders{document: metadata.Maintenance("pause")}, orders{document: metadata.Maintenance("scan")}, log}
}

func (c *control) poll(ctx context.Context) error {
	return errors.Join(c.pause.poll(ctx), c.scan.poll(ctx))
}

// run polls until ctx is done.
func (c *control) run(ctx context.Context) {
	for sleep(ctx, time.Second); ctx.Err() == nil; sleep(ctx, time.Second) {
		_ = c.poll(ctx) // state.run logs it if this index fails, and a pause ends anyway
	}
}

// check returns errPaused during a pause.
func (c *control) check() error {
	if _, left := c.pause.current(); left > 0 {
		return errPaused
	}
	return nil
}

// untilPause runs work, and cancels it when a pause begins. It returns false if the work was canceled or never began.
func (c *control) untilPause(ctx context.Context, work func(context.Context)) bool {
	if c.check() != nil {
		return false
	}
	ctx, cancel := context.WithCancel(ctx)
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer cancel()
	watcher.Go(func() {
		for ctx.Err() == nil && c.check() == nil {
			sleep(ctx, 50*time.Millisecond)
		}
		cancel()
	})
	work(ctx)
	return ctx.Err() == nil
}

// pausable returns work that stops for each pause, and starts again afterwards, as it would after a restart.
func (c *control) pausable(work func(context.Context)) func(context.Context) {
	return func(ctx context.Context) {
		for c.awaitResume(ctx) {
			if c.untilPause(ctx, work) {
				return
			}
		}
	}
}

// awaitResume waits while there is a pause. It returns false if ctx is done.
func (c *control) awaitResume(ctx context.Context) bool {
	if err := c.check(); err != nil {
		c.log.Info("waiting", "for", err.Error())
	}

	for c.check() != nil && ctx.Err() == nil {
		sleep(ctx, 100*time.Millisecond)
	}
	return ctx.Err() == nil
}

// runOnce runs pausable steps in order.
func (c *control) runOnce(ctx context.Context, steps ...func(context.Context) error) error {
	errs := make([]error, len(steps))
	for i, step := range steps {
		c.pausable(func(ctx context.Context) { errs[i] = step(ctx) })(ctx)
	}
	return cmp.Or(ctx.Err(), errors.Join(errs...))
}
