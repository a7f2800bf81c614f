package rewind

import (
	"context"
	"errors"
	"maps"
	"time"

	"gostore/chapter12/blobs/leases"
	"gostore/chapter12/es"
	"gostore/chapter12/tenants/buckets"
)

// batchSize is how many keys are in memory at a time.
const batchSize = 500

// Rewind takes some keys of a bucket back to a time. It keeps no state, so it can be repeated.
type Rewind struct {
	Store  *buckets.Store
	Leases *leases.Client

	// Admit returns an error while the metadata must not be used.
	Admit func(context.Context) error

	Name   string         // of the bucket
	Bucket buckets.Bucket // its versioning must be enabled
	Prefix string         // of the keys

	To    time.Time
	Began time.Time // versions that are added later stay current
}

// Plan calls do with the steps for all keys, in batches, sorted by key. It changes nothing, and
// stops at the first error.
func (r *Rewind) Plan(ctx context.Context, do func([]Step) error) error {
	if err := r.Store.RefreshListings(ctx); err != nil {
		return err
	}

	var batch []History
	for version, err := range r.Store.AllVersions(ctx, r.Name+"/"+r.Prefix, &es.Position{}) {
		if err != nil && !errors.Is(err, es.ErrDamaged) {
			return err
		}

		isNextKey := len(batch) == 0 || batch[len(batch)-1].Current.Name != version.Name
		if isNextKey && len(batch) == batchSize {
			if err := r.planBatch(ctx, batch, do); err != nil {
				return err
			}
			batch = nil
		}
		if isNextKey {
			batch = append(batch, History{Current: version, Old: es.Metadata{Name: version.Name}})
		}

		batch[len(batch)-1].add(version, err, r.To)
	}
	return r.planBatch(ctx, batch, do)
}

// add takes note of a version, which may be damaged. Call it for the newest one first.
//
// A version "null" counts even if a later one has replaced it. Clients no longer see it, but it is
// what they saw then.
func (h *History) add(version es.Metadata, damage error, to time.Time) {
	h.Count++

	switch {
	case h.Old.Version != 0: // older versions do not matter
	case damage != nil:
		h.problem = damage
	case version.AddedAt().After(to):
		h.lowestLater = version.Version
	default:
		h.Old = version
	}
}

// planBatch reads what a list of versions does not show, and calls do with the steps.
func (r *Rewind) planBatch(ctx context.Context, batch []History, do func([]Step) error) error {
	if len(batch) == 0 {
		return nil
	}

	if err := r.readTombstones(ctx, batch); err != nil {
		return err
	}
	if err := r.readTags(ctx, batch); err != nil {
		return err
	}

	steps := make([]Step, len(batch))
	for i, history := range batch {
		steps[i] = decide(history, r.Began)
	}
	return do(steps)
}

// readTags puts the current tags into the versions that may be copied or compared.
func (r *Rewind) readTags(ctx context.Context, batch []History) error {
	var histories []*History
	var versions []es.Metadata // two for each history
	for i, history := range batch {
		if history.existed() && history.Old.Version != history.Current.Version {
			histories = append(histories, &batch[i])
			versions = append(versions, history.Old, history.Current)
		}
	}

	tagged, err := r.Store.TagsOf(ctx, versions)
	if err != nil {
		return err
	}

	for i, history := range histories {
		old := tagged[2*i]
		current := tagged[2*i+1]
		history.Old = withTags(history.Old, old.Tags)
		history.Current = withTags(history.Current, current.Tags)

		if history.problem == nil {
			history.problem = old.Err
		}
		if history.problem == nil {
			history.problem = current.Err
		}
	}
	return nil
}

// withTags returns a version as if it had been added with these tags.
func withTags(version es.Metadata, tags string) es.Metadata {
	headers := map[string]string{}
	maps.Copy(headers, version.Headers)

	delete(headers, buckets.TagsHeader)
	if tags != "" {
		headers[buckets.TagsHeader] = tags
	}

	version.Headers = headers
	return version
}
