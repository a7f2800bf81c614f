package journal

import (
	"context"
	"fmt"
	"time"

	"gostore/chapter12/cluster/clock"
	"gostore/chapter12/es"
	"gostore/chapter12/lock"
	"gostore/chapter12/tenants/buckets"
)

// The journal and the old index may have the same version with different locks, and either may be
// newer. An owner can end a hold or GOVERNANCE again, but cannot bring back a removed version. So the
// stricter lock stays.

// KeptLock is a version whose lock was stricter in the old index than in the journal.
type KeptLock struct {
	Name    string `json:"name"`
	Version int64  `json:"version"`

	// The lock that it has now. Each may be "".
	Mode      string `json:"mode"`
	Until     string `json:"until"`
	LegalHold string `json:"legalHold"`
}

// mergeLock gives a version of the new index the stricter of its lock and that of indexed, the same
// version in the old index.
func (r *Recovery) mergeLock(ctx context.Context, staging *es.Client, journaled, indexed es.Metadata) error {
	stricter, err := r.stricterLock(ctx, journaled, indexed)
	if err != nil {
		return err
	}
	if stricter == journaled.Lock() {
		return nil
	}

	err = staging.ChangeLock(ctx, journaled, func(lock.Lock) (lock.Lock, error) { return stricter, nil })
	if err != nil {
		return err
	}

	r.noteLock(KeptLock{
		Name:      journaled.Name,
		Version:   journaled.Version,
		Mode:      stricter.Retention.Mode,
		Until:     stricter.Retention.Until,
		LegalHold: stricter.Hold,
	})
	return nil
}

// noteRemovedLock tells the operator if the old index has a lock on a version that the journal has
// removed. The version stays removed, because its blobs may be gone.
func (r *Recovery) noteRemovedLock(indexed es.Metadata) {
	if indexed.Lock().IsActive(r.newest.Time) {
		r.noteLoss(indexed, "left out, because the journal has removed it, although the old index has it with a lock")
	}
}

// stricterLock returns the lock that the merge gives to a version which both sides have.
func (r *Recovery) stricterLock(ctx context.Context, journaled, indexed es.Metadata) (lock.Lock, error) {
	a := journaled.Lock()
	b := indexed.Lock()
	if !journaled.CanBeLocked() {
		return a, nil
	}

	hasBothModes := !a.Retention.IsZero() && !b.Retention.IsZero() && a.Retention.Mode != b.Retention.Mode
	if !hasBothModes {
		return lock.Stricter(a, b, time.Time{}), nil // the time does not matter
	}

	// COMPLIANCE wins only while it binds. With a wrong time, either choice could end a lock.
	if r.clocks == nil {
		comparison := clock.Compare(ctx, r.disks.dataServices, r.disks.dataClient.Date)
		r.clocks = &comparison
	}
	now := r.clocks.AtLeast(time.Now())
	if now.IsZero() {
		return lock.Lock{}, fmt.Errorf("version %d of %q has two locks, and too few data services confirm the time "+
			"to choose one: correct the clock of this machine, and try again", journaled.Version, journaled.Name)
	}

	stricter := lock.Stricter(a, b, now)
	if stricter != lock.Stricter(a, b, now.Add(r.clocks.Lag())) {
		return lock.Lock{}, fmt.Errorf("version %d of %q has two locks, and the store has not seen the time pass "+
			`in which one has ended: check the date, run "gostore-admin confirm-date YYYY-MM-DD", and try again`,
			journaled.Version, journaled.Name)
	}
	return stricter, nil
}

// noteLock tells the operator about a lock. Like losses, further ones go to the log.
func (r *Recovery) noteLock(kept KeptLock) {
	if len(r.Locks) < maxLosses {
		r.Locks = append(r.Locks, kept)
		return
	}

	r.MoreLocks++
	r.options.Log.Warn("kept the stricter lock", "name", kept.Name, "version", kept.Version,
		"mode", kept.Mode, "until", kept.Until, "legalHold", kept.LegalHold)
}

// keepObjectLock returns a bucket of the journal, with object lock if the old index has that under
// its name. Otherwise new backups would get no lock, and nobody could extend the old ones.
func (r *Recovery) keepObjectLock(name string, journaled, old buckets.Bucket) buckets.Bucket {
	if journaled.ObjectLock || !old.ObjectLock {
		return journaled
	}

	journaled.ObjectLock = true
	journaled.DefaultRetention = old.DefaultRetention
	journaled.Versioning = old.Versioning
	r.LockedBuckets = append(r.LockedBuckets, name)
	return journaled
}

// compareLocks notes what each choice would undo of the lock of a version that both sides have.
func (c *comparer) compareLocks(ctx context.Context, both pair, journaled, indexed es.Metadata) error {
	if journaled.Lock() == indexed.Lock() {
		return nil
	}

	newer, err := c.newerDocument(ctx, both)
	if err != nil {
		return err
	}
	certain := newer != ""

	if newer != IndexSide {
		c.result.IndexStays = addUndone(c.result.IndexStays, Locks, certain, journaled.Name)
	}

	// The merge keeps the stricter lock, so it can undo only the end or the shortening of one.
	merged, err := c.stricterLock(ctx, journaled, indexed)
	if err != nil {
		return err
	}

	keepsJournaled := newer == JournalSide && merged == journaled.Lock()
	keepsIndexed := newer == IndexSide && merged == indexed.Lock()
	if !keepsJournaled && !keepsIndexed {
		c.result.JournalWins = addUndone(c.result.JournalWins, Releases, certain, journaled.Name)
	}
	return nil
}

// compareRemovedLock notes the lock of a version that one side has removed, if the other side may have
// got that lock without the remover seeing it. Choosing the remover leaves the version removed.
func (c *comparer) compareRemovedLock(ctx context.Context, both pair, version es.Metadata, remover Side) error {
	if !version.Lock().IsActive(c.newest.Time) {
		return nil
	}

	newer, err := c.newerDocument(ctx, both)
	if err != nil {
		return err
	}
	if newer == remover {
		return nil
	}

	if remover == JournalSide {
		c.result.JournalWins = addUndone(c.result.JournalWins, Locks, false, version.Name)
	} else {
		c.result.IndexStays = addUndone(c.result.IndexStays, Locks, false, version.Name)
	}
	return nil
}
