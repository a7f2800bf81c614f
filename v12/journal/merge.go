package journal

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"gostore/chapter12/buckets"
	"gostore/chapter12/es"
)

// Until maintenance notices that an index has gone back in time, clients write to it, and their versions take numbers
// that the journal has used already. The journal wins. But those PUTs were acknowledged, so they get new numbers.

// Readded is a version that only the old index had.
type Readded struct {
	Name    string `json:"name"`
	Was     int64  `json:"was"`
	Version int64  `json:"version"`
}

// isMissing reports whether the journal lacks version m of the old index. journaled has the same number, or is the zero
// value. A version that the journal has removed is not missing. end is the time of the last segment.
func isMissing(m, journaled es.Metadata, end time.Time) bool {
	switch {
	case !journaled.Removed:
		return !reflect.DeepEqual(m, journaled)
	case journaled.Added == 0: // the tombstone does not say which version it has replaced
		return m.Added > end.UnixMilli()
	}
	return m.Added != journaled.Added
}

// merge adds to a draft what was written to the old index after it had gone back.
func (r *Recovery) merge(ctx context.Context, old, draft *es.Client) error {
	from, to := &buckets.Store{Metadata: old}, &buckets.Store{Metadata: draft}
	var batch []es.Metadata
	flush := func() error {
		journaled, err := draft.Indices().SameNumbers(ctx, batch)
		for i := 0; i < len(batch) && err == nil; i++ {
			if isMissing(batch[i], journaled[i], r.newest.Time) {
				err = r.readd(ctx, from, to, batch[i], journaled[i].Added == es.Gap)
			}
		}
		batch = nil
		return err
	}
	err := old.Each(ctx, "", func(m es.Metadata) error {
		r.progress("comparing with the old index, at %q", m.Name)
		if r.old.Epoch < r.newest.Epoch && m.Added <= r.newest.Time.UnixMilli() {
			return nil // an earlier recovery has kept it or given it up, and it must not cover what was written since
		}
		if batch = append(batch, m); len(batch) < buckets.PageSize {
			return nil
		}
		return flush()
	})
	return cmp.Or(err, flush(), r.mergeBuckets(ctx, from, to))
}

// readd adds a version and its tags above the last number. If it is from a lost segment, it fills its gap instead.
func (r *Recovery) readd(ctx context.Context, from, to *buckets.Store, was es.Metadata, isGap bool) (err error) {
	m := was
	if m.Blobs, err = from.Metadata.Blobs(ctx, m); err != nil {
		return err
	}
	if isGap && m.Added <= r.newest.Time.UnixMilli() {
		err = to.Metadata.Indices().Overwrite(ctx, m)
	} else {
		m.Version, err = to.Metadata.Add(ctx, m)
	}
	r.Versions = append(r.Versions, Readded{m.Name, was.Version, m.Version})
	return cmp.Or(err, copyDocument(ctx, from.TagDocument(was), to.TagDocument(m)))
}

// mergeBuckets keeps the buckets that were created after the last segment. The journal lacks the older ones because
// they were deleted. If one of those has got new versions, it stays too, but is private. So is a bucket of the
// journal that gets the versions of another one with the same name.
func (r *Recovery) mergeBuckets(ctx context.Context, from, to *buckets.Store) error {
	old, _, err := from.All(ctx)
	return to.Change(ctx, func(all map[string]buckets.Bucket) error {
		for _, name := range slices.Sorted(maps.Keys(old)) {
			b, isInside := old[name], func(v Readded) bool { return strings.HasPrefix(v.Name, name+"/") }
			switch now := all[name]; {
			case now.Is(b):
				if now.Public && !b.Public || now.Policy != "" && now.Policy != b.Policy {
					r.Opened = append(r.Opened, name)
				}
				now.Retagged = cmp.Or(now.Retagged, b.Retagged) // or a GET would not count the tags that were added again
				all[name] = now
				continue
			case !now.Exists() && b.Created.After(r.newest.Time):
				err = cmp.Or(err, copyDocument(ctx, from.LifecycleOf(name, b), to.LifecycleOf(name, b)))
			case slices.ContainsFunc(r.Versions, isInside):
				if now.Exists() {
					b = now
				}
				b.Public, b.Policy = false, ""
			default:
				continue
			}
			all[name], r.Buckets = b, append(r.Buckets, name)
		}
		return err
	})
}

// copyDocument copies a document, unless the journal has it.
func copyDocument(ctx context.Context, from, to *es.Document) error {
	var source, journaled json.RawMessage
	if err := cmp.Or(from.Load(ctx, &source), to.Load(ctx, &journaled)); err != nil || source == nil || journaled != nil {
		return err
	}
	return to.Save(ctx, source)
}

// freezeOld takes the index with the store's name out of service. It returns nil if there is nothing to keep.
func (r *Recovery) freezeOld(ctx context.Context) (kept *es.Client, err error) {
	if r.old.Name == "" || r.isOldForeign() {
		return nil, nil
	}
	r.progress("putting the old index aside")
	r.old.Outdated, r.old.Staging = true, false
	if err := r.metadata.Indices().WithIndex(r.old.Name).Indices().SetMeta(ctx, r.old.IndexMeta); err != nil {
		return nil, err
	}
	if kept, err = r.metadata.Indices().BlockWrites(ctx, r.old); err == nil {
		r.OldIndex = kept.Indices().Name()
	}
	return kept, err
}
