package lifecycle

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"reflect"
	"strings"
	"time"

	"gostore/chapter12/buckets"
	"gostore/chapter12/es"
)

// apply applies the rules to all versions in a bucket, and notes the time. That may take hours, so it stops if a client
// changes the rules or deletes the bucket.
func (sw *Sweeper) apply(ctx context.Context, name string, b buckets.Bucket, l buckets.Lifecycle,
	document *es.Document) error {
	l.Applied = sw.now()
	if err := sw.store.RefreshListings(ctx); err != nil {
		return err
	}
	var checked time.Time
	var newer []es.Metadata // the newest versions of the current name, and the one right after v
	for v, err := range sw.store.Versions(ctx, name+"/", &es.Position{}) {
		if err != nil {
			return err
		}
		if time.Since(checked) > buckets.MaxAge {
			var now buckets.Lifecycle
			current, err := sw.store.Current(ctx, name)
			if err = cmp.Or(err, sw.store.LifecycleOf(name, current).Load(ctx, &now)); err != nil || !current.Is(b) ||
				!reflect.DeepEqual(now.Rules, l.Rules) {
				return err
			}
			b, checked = current, time.Now()
		}
		if len(newer) > 0 && newer[0].Name != v.Name {
			newer = nil
		}
		removed, err := sw.applyTo(ctx, b, l.Rules, v, newer)
		if err != nil {
			return err
		}
		if !removed || v.IsLatest {
			newer = append(newer[:min(len(newer), buckets.MaxKept+1)], v.Metadata)
		}
	}
	if err := document.Save(ctx, l); !errors.Is(err, es.ErrConflict) { // the next pass applies new rules
		return err
	}
	return nil
}

// applyTo applies the first rule that removes a version, and reports whether there is one.
func (sw *Sweeper) applyTo(ctx context.Context, b buckets.Bucket, all buckets.Rules, v buckets.Entry,
	newer []es.Metadata) (removed bool, err error) {
	_, key, _ := strings.Cut(v.Name, "/")
	since := added(v.Metadata)
	for _, r := range all {
		var what string
		switch e := r.Expiration; {
		case !r.Covers(key):
		case len(newer) > 0 && r.Old != nil && len(newer) > r.Kept() && sw.isOld(r, newer[len(newer)-1]):
			what = "old version removed"
			removed, err = sw.removeOld(ctx, v.Metadata, newer)
		case !v.IsLatest || e == nil:
		case buckets.IsMarker(v.Metadata) && (*cmp.Or(e.ExpiredObjectDeleteMarker, new(false)) || sw.isOlder(since, e.Days)):
			what = "delete marker removed"
			removed, err = sw.removeMarker(ctx, v.Metadata)
		case !buckets.IsMarker(v.Metadata) && sw.isOlder(since, e.Days):
			what = "object expired"
			removed, err = sw.expire(ctx, b, v.Metadata)
		}
		if removed && err == nil {
			sw.log.Info("lifecycle: "+what, "rule", r.ID, "name", v.Name, "version", v.Version)
		}
		if what != "" {
			break
		}
	}
	return removed, err
}

// added returns when a version was added, or the zero value if an earlier chapter has added it.
func added(m es.Metadata) time.Time {
	if m.Added != 0 {
		return time.UnixMilli(m.Added)
	}
	at, _ := http.ParseTime(m.Headers["Last-Modified"])
	return at
}

// isOlder reports whether a number of days has passed since a time. Both must be known.
func (sw *Sweeper) isOlder(since time.Time, days *int) bool {
	return days != nil && !since.IsZero() && int64(sw.now().Sub(since)/sw.day) >= int64(*days)
}

// isOld reports whether successor has replaced its predecessor long enough ago.
func (sw *Sweeper) isOld(r buckets.Rule, successor es.Metadata) bool {
	if r.Old.NoncurrentDays == nil {
		return r.Kept() > 0
	}
	return sw.isOlder(added(successor), r.Old.NoncurrentDays)
}

// expire deletes an object if m is still its newest version. A PUT would take the next number first.
func (sw *Sweeper) expire(ctx context.Context, b buckets.Bucket, m es.Metadata) (bool, error) {
	newest, last, err := sw.store.Metadata.Newest(ctx, m.Name)
	if errors.Is(err, es.ErrNotFound) {
		return false, nil
	}
	if err != nil || newest.Version != m.Version {
		return false, err
	}
	marker := buckets.NewMarker(m.Name, b)
	marker.Version, marker.Added = last+1, sw.now().UnixMilli()
	marker.Headers["Last-Modified"] = sw.now().UTC().Format(http.TimeFormat)
	switch err = sw.store.Metadata.Create(ctx, marker); {
	case errors.Is(err, es.ErrExists):
		return false, nil
	case err == nil && !buckets.IsMarker(marker):
		err = sw.store.RemoveOlder(ctx, marker, buckets.IsNative)
	}
	return true, err
}

// removeOld removes an old version, unless a client has just deleted a newer one, perhaps to bring this one back.
func (sw *Sweeper) removeOld(ctx context.Context, m es.Metadata, newer []es.Metadata) (bool, error) {
	if exist, err := sw.store.Metadata.Exist(ctx, newer); err != nil || !exist {
		return false, err
	}
	return true, sw.store.Remove(ctx, m)
}

// removeMarker removes a delete marker that has nothing left to hide.
func (sw *Sweeper) removeMarker(ctx context.Context, m es.Metadata) (bool, error) {
	if hides, err := sw.hasOlder(ctx, m); err != nil || hides {
		return false, err
	}
	return true, sw.store.Metadata.RemoveVersions(ctx, m)
}
