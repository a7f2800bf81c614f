package journal

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"gostore/chapter12/es"
	"gostore/chapter12/tenants/buckets"
)

// A recovery builds a new index from the segments of the journal, the blobs that record the
// changes. The old index is the one that it replaces. Until API services notice that an index has
// gone back in time, clients write to it, and their versions take numbers that the journal has used
// already. The journal wins. But those PUTs were acknowledged, so they get new numbers.

// Readded is a version that only the old index had.
type Readded struct {
	Name    string `json:"name"`
	Was     int64  `json:"was"`     // its number in the old index
	Version int64  `json:"version"` // its number in the new index
}

// isMissing reports whether the journal lacks a version of the old index. journaled is what the
// journal has under the same number, or the zero value. A version that the journal has removed is
// not missing. end is the time of the last segment.
func isMissing(version, journaled es.Metadata, end time.Time) bool {
	if !journaled.Removed {
		return !version.Is(journaled)
	}

	if journaled.Added == 0 {
		// journaled is a tombstone, the placeholder for a removed version. It does not say which
		// version it has replaced, so only the time can tell.
		return version.Added > end.UnixMilli()
	}
	return version.Added != journaled.Added
}

// merge adds to the new index what was written to the old one after it had gone back in time.
func (r *Recovery) merge(ctx context.Context, old, staging *es.Client) error {
	from := &buckets.Store{Metadata: old}
	to := &buckets.Store{Metadata: staging}

	if err := r.mergeVersions(ctx, from, to); err != nil {
		return err
	}
	return r.mergeBuckets(ctx, from, to)
}

// mergeVersions reads the versions of the old index in batches, and adds those that the new one
// lacks.
func (r *Recovery) mergeVersions(ctx context.Context, from, to *buckets.Store) error {
	var batch []es.Metadata
	err := from.Metadata.Each(ctx, "", func(version es.Metadata) error {
		r.options.Progress("comparing with the old index, at %q", version.Name)

		batch = append(batch, version)
		if len(batch) < buckets.PageSize {
			return nil
		}

		err := r.mergeBatch(ctx, from, to, batch)
		batch = nil
		return err
	})
	r.HasDamaged = errors.Is(err, es.ErrIncomplete) // Each has logged what cannot be copied
	if err != nil && !r.HasDamaged {
		return err
	}

	return r.mergeBatch(ctx, from, to, batch)
}

// mergeBatch adds those versions of a batch that the new index lacks, and merges the locks of the
// others.
func (r *Recovery) mergeBatch(ctx context.Context, from, to *buckets.Store, batch []es.Metadata) error {
	journaled, err := to.Metadata.Indices().SameNumbers(ctx, batch)
	if err != nil {
		return err
	}

	for i, version := range batch {
		switch {
		case version.Is(journaled[i]):
			err = r.mergeLock(ctx, to.Metadata, journaled[i], version)
		case !isMissing(version, journaled[i], r.newest.Time):
			r.noteRemovedLock(version)
		case r.wasLeftBehind(version):
			err = r.leaveOut(ctx, to.Metadata, version)
		default:
			err = r.addAgain(ctx, from, to, version, journaled[i])
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// wasLeftBehind reports whether an earlier recovery has replaced the old index, and the store has
// gone on without this version of it. The version must not hide what was written since.
func (r *Recovery) wasLeftBehind(version es.Metadata) bool {
	return r.old.Epoch < r.newest.Epoch && r.predatesLastSegment(version)
}

// keepsNumber reports whether the journal has skipped a version's number, because a segment is lost
// or the last one has only a later version. latest is the journal's last version of the object.
func (r *Recovery) keepsNumber(version, journaled, latest es.Metadata) bool {
	isEarlier := r.predatesLastSegment(version) || version.Added <= latest.Added
	return journaled.Added == es.Gap && isEarlier
}

// addAgain copies a version and its tags to the new index, usually under the next free number.
// journaled is what the journal has under its old number.
func (r *Recovery) addAgain(ctx context.Context, from, to *buckets.Store, original, journaled es.Metadata) error {
	pieces, err := from.Metadata.Blobs(ctx, original)
	if err != nil {
		return err
	}
	added := original
	added.Blobs = pieces

	var latest es.Metadata
	if journaled.Added == es.Gap {
		latest, err = to.Metadata.Latest(ctx, original.Name)
		if err != nil && !errors.Is(err, es.ErrNotFound) && !errors.Is(err, es.ErrDamaged) {
			return err
		}
	}

	if r.keepsNumber(original, journaled, latest) {
		err = to.Metadata.Indices().Overwrite(ctx, added)
	} else {
		added.Version, err = to.Metadata.Add(ctx, added)
	}
	if err != nil {
		return err
	}

	r.Versions = append(r.Versions, Readded{Name: added.Name, Was: original.Version, Version: added.Version})
	return copyDocument(ctx, from.TagDocument(original), to.TagDocument(added))
}

// predatesLastSegment reports whether a version existed when the writer began the last segment.
func (r *Recovery) predatesLastSegment(version es.Metadata) bool {
	return version.Added <= r.newest.Time.UnixMilli()
}

// mergeBuckets adds the buckets of the old index that the new one needs. Call it after
// mergeVersions.
func (r *Recovery) mergeBuckets(ctx context.Context, from, to *buckets.Store) error {
	oldBuckets, err := from.All(ctx)
	if err != nil {
		return err
	}
	names := slices.Sorted(maps.Keys(oldBuckets))

	return to.Change(ctx, func(merged map[string]buckets.Bucket) error {
		for _, name := range names {
			old := oldBuckets[name]
			if needsRules := r.mergeBucket(merged, name, old); !needsRules {
				continue
			}
			if err := copyDocument(ctx, from.LifecycleOf(name, old), to.LifecycleOf(name, old)); err != nil {
				return err
			}
		}
		return nil
	})
}

// mergeBucket decides what becomes of one bucket of the old index. merged has the buckets of the
// journal, and gets the result. A bucket that the journal has deleted stays deleted, unless it has
// got new versions. needsRules says that the bucket's lifecycle rules must be copied too.
func (r *Recovery) mergeBucket(merged map[string]buckets.Bucket, name string, old buckets.Bucket) (needsRules bool) {
	journaled := merged[name]

	switch {
	case journaled.Is(old):
		// Both have the bucket, and the journal's settings win.
		if journaled.Retagged.IsZero() {
			journaled.Retagged = old.Retagged // or a GET would not count the tags that were added again
		}
		merged[name] = r.keepObjectLock(name, journaled, old)

	case r.isNewBucket(journaled, old):
		merged[name] = old
		r.Buckets = append(r.Buckets, name)
		return true

	case r.hasAddedVersionsTo(name):
		// The journal has deleted the bucket, and may have another one with its name. The new
		// versions need a bucket, but we cannot know who may read them, so it becomes private.
		if journaled.Exists() {
			merged[name] = r.keepObjectLock(name, journaled, old)
		} else {
			merged[name] = old
		}
		r.mixedBuckets = append(r.mixedBuckets, name)
		r.Buckets = append(r.Buckets, name)

	default:
		r.LeftOutBuckets = append(r.LeftOutBuckets, name)
	}
	return false
}

// isNewBucket reports whether a bucket of the old index was created after the last segment.
// journaled is what the journal has under its name.
func (r *Recovery) isNewBucket(journaled, old buckets.Bucket) bool {
	return !journaled.Exists() && old.Created.After(r.newest.Time)
}

// hasAddedVersionsTo reports whether a version of the old index was added again in a bucket.
func (r *Recovery) hasAddedVersionsTo(bucket string) bool {
	for _, added := range r.Versions {
		if strings.HasPrefix(added.Name, bucket+"/") {
			return true
		}
	}
	return false
}

// copyDocument copies a document if it exists, but does not overwrite one.
func copyDocument(ctx context.Context, from, to *es.Document) error {
	var content, existing json.RawMessage
	if err := from.Load(ctx, &content); err != nil {
		return err
	}
	if err := to.Load(ctx, &existing); err != nil {
		return err
	}

	if content == nil || existing != nil {
		return nil
	}
	return to.Save(ctx, content)
}

// retireOldIndex takes the index with the store's name out of service, and returns a client for
// reading it. It marks the index as outdated, and blocks writes to it. It returns nil if there is
// no such index, or if that belongs to another store.
func (r *Recovery) retireOldIndex(ctx context.Context) (*es.Client, error) {
	if r.old.Name == "" || r.oldIsOfOtherStore() {
		return nil, nil
	}
	r.options.Progress("putting the old index aside")

	r.old.Outdated = true
	r.old.Staging = false
	oldClient := r.metadata.Indices().WithIndex(r.old.Name)
	if err := oldClient.Indices().SetMeta(ctx, r.old.IndexMeta); err != nil {
		return nil, err
	}

	keptClient, err := r.metadata.Indices().BlockWrites(ctx, r.old)
	if err != nil {
		return nil, err
	}
	r.OldIndex = keptClient.Indices().Name()
	return keptClient, nil
}
