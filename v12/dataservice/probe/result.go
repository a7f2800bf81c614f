package probe

import (
	"context"
	"sync"
	"time"

	"gostore/chapter12/dataservice/store"
	"gostore/common/files"
)

// Result is what the last probe has found. Sizes are in bytes.
type Result struct {
	Age            time.Duration `json:"age"`  // since the probe began
	Used           int64         `json:"used"` // of the whole file system
	Free           int64         `json:"free"` // for clients
	FreeForRepairs int64         `json:"freeForRepairs"`
	CanDelete      bool          `json:"canDelete"` // shards that are not in use
}

// probed is what files.Watched does not remember of a probe.
type probed struct {
	began     time.Time
	usedBytes int64
}

func (d *Disk) noteProbe(began time.Time) {
	space, _ := files.SpaceAt(d.root) // 0 if the root is gone, which Free reports
	d.lastProbe.Store(&probed{began: began, usedBytes: space.Used})
}

// Result returns the result of the last probe. It does not wait for the disk.
func (d *Disk) Result() Result {
	last := d.lastProbe.Load()
	free, _ := d.Free() // 0 after an error

	return Result{
		Age:            time.Since(last.began),
		Used:           last.usedBytes,
		Free:           d.shards.Available(free, store.NoReserve),
		FreeForRepairs: d.shards.Available(free, store.HalfReserve),
		CanDelete:      d.watched.CanRemove() && !d.shards.IsStarting(),
	}
}

// Refresh probes the disk, and checks its partitions. It returns when that is done, or ctx is.
func (d *Disk) Refresh(ctx context.Context) {
	var checks sync.WaitGroup
	checks.Go(func() { _ = d.health.Await(ctx, 0) }) // Result has the outcome
	checks.Go(func() { d.partitions.Refresh(ctx, interval) })
	checks.Wait()
}

// HasUnreadable reports whether a partition is known to be unreadable. It does not wait for the disk.
func (d *Disk) HasUnreadable() bool {
	return len(d.shards.Unreadable()) > 0
}

// PartitionsChecked returns a channel that is closed after the next check of the partitions.
func (d *Disk) PartitionsChecked() <-chan struct{} {
	return d.partitionsChecked.Next()
}

// Free returns how many bytes were free at the last probe, or an error if the disk does not respond.
func (d *Disk) Free() (int64, error) {
	return d.watched.Free()
}

// CheckPresent returns an error if the root of an idle disk has disappeared. Unlike a probe, that
// costs next to nothing. It blocks if the disk hangs.
func (d *Disk) CheckPresent() error {
	if time.Since(d.lastProbe.Load().began) < interval || d.users.Load() > 0 {
		return nil // the probes notice that
	}
	return d.dir.CheckRoot()
}

// Ready is for a health check. It probes the disk, unless that has just happened, and returns an
// error if the disk does not take new files.
func (d *Disk) Ready() error {
	ctx, cancel := context.WithTimeout(context.Background(), hangTimeout)
	defer cancel()

	if d.watched.Ready() == nil && d.users.Load() == 0 { // otherwise it is probed every second
		d.health.Refresh(ctx, interval)
	}
	return d.watched.Ready()
}
