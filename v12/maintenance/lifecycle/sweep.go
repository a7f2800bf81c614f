// Package lifecycle applies the lifecycle rules of buckets, and removes what S3 clients can no
// longer see.
package lifecycle

import (
	"context"
	"errors"
	"iter"
	"log/slog"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"gostore/chapter12/es"
	"gostore/chapter12/es/changes"
	"gostore/chapter12/tenants/buckets"
)

// Sweeper does the maintenance that only S3 needs. It is not safe for concurrent use.
type Sweeper struct {
	// Stamp returns the time for a new delete marker. It starts as the function that decides what
	// is old. Replace it if that may lag behind the wall clock.
	Stamp func() time.Time

	// TimeReached returns the time by which retentions end: see lock.Actor. It starts like Stamp.
	TimeReached func() time.Time

	store     *buckets.Store
	changes   *changes.Follower
	now       func() time.Time
	uploadAge time.Duration
	day       time.Duration
	log       *slog.Logger

	numRemoved int // by the current removeHidden
}

// NewSweeper returns a Sweeper that ends uploads after they have not been used for uploadAge. day
// is the length of a day in lifecycle rules. While now returns the zero time, nothing is old, and
// only rules without days apply.
func NewSweeper(metadata *es.Client, now func() time.Time, uploadAge, day time.Duration, log *slog.Logger) *Sweeper {
	const noSetting = 0
	return &Sweeper{
		Stamp:       now,
		TimeReached: now,

		store:     &buckets.Store{Metadata: metadata},
		changes:   changes.NewFollower(metadata, changes.SweepID, noSetting, log),
		now:       now,
		uploadAge: uploadAge,
		day:       day,
		log:       log,
	}
}

// Sweep applies lifecycle rules and ends old uploads. It then removes versions that clients can no
// longer see: the parts of ended uploads, and those that were replaced in a bucket without
// versioning. It leaves a damaged version alone, and all that depends on it.
func (sw *Sweeper) Sweep(ctx context.Context) error {
	all, err := sw.store.All(ctx)
	if err != nil {
		return err
	}
	names, err := sw.store.WithLifecycle(ctx, all)
	if err != nil {
		return err
	}

	var rulesErr error
	for _, name := range names {
		bucket := all[name]

		var lifecycle buckets.Lifecycle
		document := sw.store.LifecycleOf(name, bucket)
		if err := document.Load(ctx, &lifecycle); err != nil {
			return err
		}
		areHeld, err := sw.areRulesHeld(ctx, name)
		if err != nil {
			return err
		}
		if areHeld || !sw.isDue(lifecycle) {
			continue
		}

		// One bucket that fails must not hold up the others. Keep the first error, and go on.
		err = sw.applyToBucket(ctx, name, bucket, lifecycle, document)
		if rulesErr == nil {
			rulesErr = err
		}
	}

	// Each of these frees space on its own, so it runs even if a step before it has failed.
	uploadsErr := sw.endUploads(ctx, all)
	hiddenErr := sw.removeHidden(ctx)
	return errors.Join(rulesErr, uploadsErr, hiddenErr)
}

// areRulesHeld reports whether a recovery has held the rules of a bucket, which the caller has loaded.
func (sw *Sweeper) areRulesHeld(ctx context.Context, name string) (bool, error) {
	held, err := sw.store.HeldRules(ctx)
	if err != nil {
		return false, err
	}
	return slices.Contains(held, name), nil
}

// isDue reports whether a bucket has rules that have not been applied for a day.
func (sw *Sweeper) isDue(lifecycle buckets.Lifecycle) bool {
	if len(lifecycle.Rules) == 0 {
		return false
	}
	if lifecycle.Applied.IsZero() {
		return true
	}

	age := sw.now().Sub(lifecycle.Applied)
	return age.Abs() >= sw.day // the clock may have gone back
}

// endUploads ends old multipart uploads, and removes the parts of all that have ended.
func (sw *Sweeper) endUploads(ctx context.Context, all map[string]buckets.Bucket) error {
	// Read the clock before the lists. Otherwise, if this process stalled in between, an
	// upload that has received parts meanwhile would look idle.
	now := sw.now()

	// List the parts before the uploads. An upload is stored before its parts, so if it is missing
	// from the second list, it has ended.
	lastPartByID, err := sw.lastModified(ctx, buckets.PartsPrefix, buckets.UploadIDOfPart)
	if err != nil {
		return err
	}
	begunByName, err := sw.lastModified(ctx, buckets.UploadsPrefix, func(name string) string { return name })
	if err != nil {
		return err
	}

	cache := sw.newRulesCache(all)
	isLive := map[string]bool{}
	for name, begun := range begunByName {
		prefix, key, id := buckets.SplitUploadName(name)

		rules, err := cache.get(ctx, prefix)
		if err != nil {
			return err // without its rules, the upload might end too early
		}
		rule := rules.ForUpload(key)
		if rule != nil {
			isLive[id] = rules.areHeld || !sw.daysHavePassed(begun, &rule.Upload.DaysAfterInitiation)
		} else {
			isLive[id] = now.Sub(begun) < sw.uploadAge || now.Sub(lastPartByID[id]) < sw.uploadAge
		}
		if isLive[id] {
			continue
		}

		if err := sw.store.EndUpload(ctx, name); err != nil {
			return err
		}
		if rule != nil {
			sw.log.Info("lifecycle: upload aborted", "rule", rule.ID, "key", key, "upload", id)
		}
	}

	var errs []error
	for id := range lastPartByID {
		if isLive[id] {
			continue
		}

		parts := sw.store.AllVersions(ctx, buckets.PartsPrefix+id+"/", &es.Position{})
		err := sw.store.RemoveEach(ctx, parts, buckets.IsNull)
		if err != nil && !errors.Is(err, es.ErrDamaged) {
			errs = append(errs, err) // the parts of other uploads can still be removed
		}
	}
	return errors.Join(errs...)
}

// lastModified reads the versions of all names with a prefix, groups them by uploadOf(name), and
// returns the time of the newest one in each group.
func (sw *Sweeper) lastModified(
	ctx context.Context, prefix string, uploadOf func(name string) string,
) (map[string]time.Time, error) {
	if err := sw.store.RefreshListings(ctx); err != nil {
		return nil, err
	}

	last := map[string]time.Time{}
	for entry, err := range sw.store.Versions(ctx, prefix, &es.Position{}) {
		if errors.Is(err, es.ErrDamaged) {
			last[uploadOf(entry.Name)] = sw.now() // the upload may be in use
			continue
		}
		if err != nil {
			return nil, err
		}

		upload := uploadOf(entry.Name)
		modified := buckets.Modified(entry.Metadata)
		if modified.After(last[upload]) {
			last[upload] = modified
		}
	}
	return last, nil
}

// removeHidden removes the versions that were written without versioning (S3 gives them the ID
// "null") and have been replaced. It also removes the versions that hide a deleted object, so that
// listings need not skip its name forever. Only a write can make a version removable, so it looks
// at the names that have changed. A run over all names also ends the rules of deleted buckets.
func (sw *Sweeper) removeHidden(ctx context.Context) error {
	var isFull bool
	sw.numRemoved = 0

	err := sw.changes.Run(ctx, func(ctx context.Context, names []string) error {
		if names != nil {
			return sw.removeHiddenAmong(ctx, sw.store.AllVersionsOf(ctx, names))
		}

		isFull = true
		if err := sw.store.RefreshListings(ctx); err != nil {
			return err
		}
		if err := sw.removeHiddenAmong(ctx, sw.store.AllVersions(ctx, "", &es.Position{})); err != nil {
			return err
		}

		// An error here must not make every pass read all names.
		if err := sw.store.EndLeftoverRules(ctx); err != nil {
			sw.log.Warn("cannot end the rules of deleted buckets: the next full sweep will try again", "error", err)
		}
		return nil
	})
	if err != nil {
		return err
	}

	if isFull || sw.numRemoved > 0 {
		sw.log.Info("swept", "full", isFull, "removed", sw.numRemoved)
	}
	return nil
}

// removeHiddenAmong does the work of removeHidden for all versions of some names. They must be
// sorted by name, the newest version first.
func (sw *Sweeper) removeHiddenAmong(ctx context.Context, versions iter.Seq2[es.Metadata, error]) error {
	var history buckets.History
	var newestNull es.Metadata // of the current name
	var found batch
	for version, err := range versions {
		if errors.Is(err, es.ErrDamaged) {
			continue
		}
		if err != nil {
			return err
		}

		if len(found.replaced)+len(found.hiding) == buckets.PageSize {
			waiting := found.takeHiding(version.Name)
			if err := sw.removeBatch(ctx, found); err != nil {
				return err
			}
			found = batch{hiding: waiting}
		}

		if history.IsReplaced(version) {
			found.replaced = append(found.replaced, version)
			found.successors = append(found.successors, newestNull)
			continue
		}

		if buckets.IsNull(version) {
			newestNull = version
		}
		if !history.IsVisible(version) {
			found.hiding = append(found.hiding, version)
		}
	}

	return sw.removeBatch(ctx, found)
}

// batch has versions that no client can see, sorted by name.
type batch struct {
	replaced   []es.Metadata
	successors []es.Metadata // for each replaced version, the one that has replaced it
	hiding     []es.Metadata
}

// takeHiding takes the last version that hides an object out of the batch, if it has this name. That
// version must wait for the batch with the object's older versions.
func (b *batch) takeHiding(name string) []es.Metadata {
	last := len(b.hiding) - 1
	if last < 0 || b.hiding[last].Name != name {
		return nil
	}

	waiting := b.hiding[last]
	b.hiding = b.hiding[:last]
	return []es.Metadata{waiting}
}

// removeBatch removes the replaced versions. Each version in hiding marks its object as deleted, so
// it is removed only if no older version is left that would reappear.
func (sw *Sweeper) removeBatch(ctx context.Context, found batch) error {
	// A successor may come from a PUT that has failed. If Elasticsearch discarded it after the
	// removal, the object would be lost.
	if err := sw.confirmAll(ctx, found.successors); err != nil {
		return err
	}

	if err := sw.store.Metadata.RemoveVersions(ctx, found.replaced...); err != nil {
		return err
	}
	sw.numRemoved += len(found.replaced)

	var useless []es.Metadata
	for _, version := range found.hiding {
		hasOlder, err := sw.hasOlder(ctx, version)
		if err != nil {
			return err
		}
		if !hasOlder {
			useless = append(useless, version)
		}
	}

	if err := sw.store.Metadata.RemoveVersions(ctx, useless...); err != nil {
		return err
	}
	sw.numRemoved += len(useless)
	return nil
}

// confirmAll returns nil if some versions, which are sorted by name, are durable. It confirms several
// at a time, because each waits for Elasticsearch's disk.
func (sw *Sweeper) confirmAll(ctx context.Context, versions []es.Metadata) error {
	const maxConcurrent = 4

	confirms, ctx := errgroup.WithContext(ctx)
	confirms.SetLimit(maxConcurrent)

	sameName := func(a, b es.Metadata) bool { return a.Name == b.Name }
	for _, version := range slices.CompactFunc(versions, sameName) {
		confirms.Go(func() error { return sw.store.Metadata.Confirm(ctx, version.Name, version) })
	}
	return confirms.Wait()
}

// hasOlder reports whether an older version of the same object is left. It reads the versions by
// their numbers, because a listing may miss a recent version.
func (sw *Sweeper) hasOlder(ctx context.Context, version es.Metadata) (bool, error) {
	for _, err := range sw.store.Metadata.Before(ctx, version.Name, version.Version) {
		if err != nil && !errors.Is(err, es.ErrDamaged) { // a damaged version counts too
			return false, err
		}
		return true, nil // one is enough
	}
	return false, nil
}
