// Package probe watches the disk of a data service: every second while it is in use or has a fault,
// and otherwise once a minute. A round writes and syncs a file. Some rounds also visit all
// partitions.
package probe

import (
	"context"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"gostore/chapter12/dataservice/store"
	"gostore/chapter12/internal/fresh"
	"gostore/common/files"
	"gostore/common/service"
)

const (
	// interval is the time between two rounds while the disk is in use.
	interval = time.Second
	// walkInterval is the least time between two rounds that visit all partitions. That takes
	// thousands of system calls.
	walkInterval = 5 * time.Second
	// hangTimeout is how long a health check waits for a probe. By then, the disk counts as hung.
	hangTimeout = 2500 * time.Millisecond
)

// Disk is the disk of a data service. It is safe for concurrent use.
type Disk struct {
	// EachRound is other work that needs no loop of its own. It may block. Set it before Run.
	EachRound func()

	root    string
	dir     *files.Dir
	shards  *store.Store
	watched *files.Watched
	log     *slog.Logger

	// Each has its own goroutine, because listing may take minutes, and must not hide a hung disk.
	health     *fresh.Check // does the disk store files, and how much space is left?
	partitions *fresh.Check // which partitions cannot be read?
	index      *fresh.Check // has anything else added files?

	users atomic.Int64  // requests in progress
	used  chan struct{} // has an element if a request has begun or ended since the last round

	lastProbe         atomic.Pointer[probed]
	partitionsChecked fresh.Signal
}

// NewDisk returns the disk of root, which is open as dir, and holds shards. It blocks if the disk
// hangs.
func NewDisk(root string, dir *files.Dir, shards *store.Store, log *slog.Logger) *Disk {
	d := &Disk{
		EachRound: func() {},

		root:    root,
		dir:     dir,
		shards:  shards,
		watched: files.NewWatched(dir),
		log:     log,
		used:    make(chan struct{}, 1),
	}
	d.noteProbe(time.Now())

	d.health = fresh.NewCheck(d.checkHealth, interval)
	d.partitions = fresh.NewCheck(paced(d.checkPartitions), interval)

	follower := &files.Follower{Dir: dir, Changed: shards.Refresh}
	d.index = fresh.NewCheck(paced(func(ctx context.Context) (time.Duration, error) {
		d.EachRound() // not with the probe, which must notice a hung disk
		return follower.Report(ctx), nil
	}), interval)

	return d
}

// Run watches the disk until ctx is done, and returns even if the disk hangs. Its first round fills
// the index of the shards.
func (d *Disk) Run(ctx context.Context) {
	checks := []*fresh.Check{d.health, d.partitions, d.index}

	background := service.NewGroup(ctx)
	defer background.Stop()
	for _, check := range checks {
		background.Go(func(ctx context.Context) {
			files.RunUntilDone(ctx, func() { check.Run(ctx) })
		})
	}

	walkDue := make(chan struct{}, 1)
	background.Go(func(ctx context.Context) { d.walkWhenDue(ctx, walkDue) })

	for d.awaitUse(ctx) {
		d.health.Soon()
		signal(walkDue)
	}
}

// walkWhenDue has the partitions visited after each signal on due, but rests for walkInterval in
// between. It returns when ctx is done.
func (d *Disk) walkWhenDue(ctx context.Context, due <-chan struct{}) {
	for {
		select {
		case <-due:
		case <-ctx.Done():
			return
		}

		d.partitions.Soon()
		d.index.Soon()
		fresh.Wait(ctx, nil, walkInterval)
	}
}

// awaitUse returns true one interval after the disk was used, or false when ctx is done. So a round
// does not slow down the first request, and the last round sees all that the last request has done.
func (d *Disk) awaitUse(ctx context.Context) bool {
	if d.users.Load() == 0 {
		select {
		case <-d.used:
		case <-ctx.Done():
		}
	}
	fresh.Wait(ctx, nil, interval)

	select {
	case <-d.used: // the round covers that too
	default:
	}
	return ctx.Err() == nil
}

// InUse returns a handler whose requests count as a use of the disk.
func (d *Disk) InUse(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		done := d.use()
		defer done()
		next.ServeHTTP(w, r)
	})
}

// Has is store.Store.Has, and counts as a use of the disk.
func (d *Disk) Has(name string) (bool, error) {
	done := d.use()
	defer done()
	return d.shards.Has(name)
}

// use notes that a request needs the disk, until the caller calls done.
func (d *Disk) use() (done func()) {
	d.users.Add(1)
	signal(d.used)

	return func() {
		signal(d.used)
		d.users.Add(-1)
	}
}

// signal gives a channel its one element, unless it has it.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default: // already signaled
	}
}

func (d *Disk) checkHealth(context.Context) error {
	began := time.Now()
	d.watched.Probe(d.log)
	d.noteProbe(began)
	return d.watched.Ready()
}

func (d *Disk) checkPartitions(context.Context) (took time.Duration, err error) {
	began := time.Now()
	err = d.shards.CheckPartitions()
	d.partitionsChecked.Notify()
	return time.Since(began), err
}

// paced returns a function that calls list, but leaves the disk to clients for most of the time. The
// pause has a limit, because a bad sector can delay a read by half a minute.
func paced(list func(context.Context) (took time.Duration, err error)) func(context.Context) error {
	var notBefore time.Time

	return func(ctx context.Context) error {
		fresh.Wait(ctx, nil, time.Until(notBefore))

		took, err := list(ctx)
		pause := min(files.PauseAfterListing(took), fresh.RestInterval)
		notBefore = time.Now().Add(pause)
		return err
	}
}
