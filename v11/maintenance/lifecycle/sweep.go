// Package lifecycle applies the lifecycle rules of buckets, and removes what S3 clients can no longer see.
package lifecycle

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"strings"
	"time"

	"gostore/chapter11/buckets"
	"gostore/chapter11/es"
)

// Sweeper does the maintenance that only S3 needs.
type Sweeper struct {
	store          *buckets.Store
	now            func() time.Time
	uploadAge, day time.Duration
	log            *slog.Logger
}

// NewSweeper returns a Sweeper that ends uploads after they have not been used for uploadAge. day is the length of a
// day in lifecycle rules. While now returns the zero time, nothing is old, and only rules without days apply.
func NewSweeper(metadata *es.Client, now func() time.Time, uploadAge, day time.Duration, log *slog.Logger) *Sweeper {
	return &Sweeper{&buckets.Store{Metadata: metadata}, now, uploadAge, day, log}
}

// Sweep applies lifecycle rules and ends old uploads. It then removes versions that clients can no longer see: the
// parts of ended uploads, and those that were replaced in a bucket without versioning.
func (sw *Sweeper) Sweep(ctx context.Context) error {
	all, _, err := sw.store.All(ctx)
	if err != nil {
		return err
	}
	var failed error
	forUploads := map[string]buckets.Rules{}
	for name, b := range all {
		var l buckets.Lifecycle
		document := sw.store.LifecycleOf(name, b)
		if err := document.Load(ctx, &l); err != nil {
			return err // without its rules, the bucket's uploads might end too early
		}
		forUploads[buckets.UploadsOf(name, b)] = l.Rules
		if len(l.Rules) > 0 && (l.Applied.IsZero() || sw.now().Sub(l.Applied).Abs() >= sw.day) {
			failed = cmp.Or(failed, sw.apply(ctx, name, b, l, document))
		}
	}
	return errors.Join(failed, sw.endUploads(ctx, forUploads), sw.removeHidden(ctx))
}

// endUploads ends old uploads, and removes the parts of all that have ended. byBucket has the rules by UploadsOf.
func (sw *Sweeper) endUploads(ctx context.Context, byBucket map[string]buckets.Rules) error {
	now := sw.now() // first, or after a long pause we would miss the parts that have arrived meanwhile
	parts, err := sw.uploadsIn(ctx, buckets.PartsPrefix, func(name string) string { return strings.Split(name, "/")[1] })
	if err != nil {
		return err
	}
	// An upload is stored before its parts. If it is missing now, it has ended.
	uploads, err := sw.uploadsIn(ctx, buckets.UploadsPrefix, func(name string) string { return name })
	if err != nil {
		return err
	}
	live := map[string]bool{}
	for name, begun := range uploads {
		object, id, _ := strings.Cut(name, buckets.IDSeparator)
		bucket, key, _ := strings.Cut(strings.TrimPrefix(object, buckets.UploadsPrefix), "/")
		r := byBucket[buckets.UploadsPrefix+bucket].ForUpload(key)
		if r != nil {
			live[id] = !sw.isOlder(begun, &r.Upload.DaysAfterInitiation)
		} else {
			live[id] = now.Sub(begun) < sw.uploadAge || now.Sub(parts[id]) < sw.uploadAge
		}
		if live[id] {
			continue
		}
		if err := sw.store.EndUpload(ctx, name); err != nil {
			return err
		}
		if r != nil {
			sw.log.Info("lifecycle: upload aborted", "rule", r.ID, "key", key, "upload", id)
		}
	}
	for id := range parts {
		if !live[id] {
			ended := sw.store.AllVersions(ctx, buckets.PartsPrefix+id+"/", &es.Position{})
			err = errors.Join(err, sw.store.RemoveEach(ctx, ended, buckets.IsNull))
		}
	}
	return err
}

// uploadsIn returns when each upload was last changed. It reads the versions of all names with a prefix, and uploadOf
// returns the upload that a name belongs to.
func (sw *Sweeper) uploadsIn(ctx context.Context, prefix string, uploadOf func(name string) string) (
	map[string]time.Time, error) {
	if err := sw.store.RefreshListings(ctx); err != nil {
		return nil, err
	}
	last := map[string]time.Time{}
	for v, err := range sw.store.Versions(ctx, prefix, &es.Position{}) {
		if err != nil {
			return nil, err
		}
		if upload, at := uploadOf(v.Name), buckets.Modified(v.Metadata); at.After(last[upload]) {
			last[upload] = at
		}
	}
	return last, nil
}

// removeHidden removes replaced versions "null". It also removes the versions that hide a deleted object, so that
// listings need not skip its name forever.
func (sw *Sweeper) removeHidden(ctx context.Context) error {
	if err := sw.store.RefreshListings(ctx); err != nil {
		return err
	}
	var history buckets.History
	var replaced, hiding []es.Metadata
	for m, err := range sw.store.AllVersions(ctx, "", &es.Position{}) {
		if err == nil && len(replaced)+len(hiding) == buckets.PageSize {
			replaced, hiding, err = nil, nil, sw.removeBatch(ctx, replaced, hiding)
		}
		switch {
		case err != nil:
			return err
		case history.Replaces(m):
			replaced = append(replaced, m)
		case !history.IsVisible(m):
			hiding = append(hiding, m)
		}
	}
	return sw.removeBatch(ctx, replaced, hiding)
}

// removeBatch removes the replaced versions, and then those in hiding that have nothing left to hide.
func (sw *Sweeper) removeBatch(ctx context.Context, replaced, hiding []es.Metadata) error {
	if err := sw.store.Metadata.RemoveVersions(ctx, replaced...); err != nil {
		return err
	}
	var useless []es.Metadata
	for _, m := range hiding {
		hides, err := sw.hasOlder(ctx, m)
		if err != nil {
			return err
		}
		if !hides {
			useless = append(useless, m)
		}
	}
	return sw.store.Metadata.RemoveVersions(ctx, useless...)
}

// hasOlder reports whether a version before m is left. It reads by ID, because a listing may miss a recent version.
func (sw *Sweeper) hasOlder(ctx context.Context, m es.Metadata) (bool, error) {
	for _, err := range sw.store.Metadata.Before(ctx, m.Name, m.Version) {
		return true, err
	}
	return false, nil
}
