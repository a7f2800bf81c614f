package repair

import (
	"context"
	"slices"

	"gostore/chapter12/es"
	"gostore/common/hash"
)

// A count's reference table may be minutes old. What the collector has removed since
// then looks lost, so a fresh search decides.

// maxConfirmed is how many unreadable blobs share a search. While a data service is down, a count
// confirms no more than that: it calls none of them lost, and the blobs that can be saved wait.
const maxConfirmed = 1000

// findRemoved returns the unreadable blobs among jobs that nothing refers to any more.
func (r *Repairer) findRemoved(ctx context.Context, builder *healthBuilder, jobs []*job) (map[hash.Hash]bool, error) {
	var unreadable []hash.Hash
	for _, job := range jobs {
		if !isReadable(job.Safety()) {
			unreadable = append(unreadable, job.hash)
		}
	}

	removed := map[hash.Hash]bool{}
	numConfirmed := builder.numUnreadable
	for batch := range slices.Chunk(unreadable, maxConfirmed) {
		if numConfirmed >= maxConfirmed && !builder.cluster.allRespond() {
			break
		}

		referenced, err := r.searchAgain(ctx, batch)
		if err != nil {
			return nil, err
		}

		numConfirmed += len(referenced)
		for _, blobHash := range batch {
			removed[blobHash] = !referenced.Has(blobHash)
		}
	}
	return removed, nil
}

// isRemoved reports whether a job's files are the remains of a removed object. versions are those
// that Referrers has just returned.
func (r *Repairer) isRemoved(ctx context.Context, job *job, versions []es.Metadata) (bool, error) {
	if len(versions) > 0 {
		return false, nil
	}
	if !isReadable(job.Safety()) {
		return true, nil
	}

	// Either the collector has taken its first files, or only the record of an upload needs it.
	referenced, err := r.searchAgain(ctx, []hash.Hash{job.hash})
	if err != nil {
		return false, err
	}
	return !referenced.Has(job.hash), nil
}

// searchAgain returns those of the sorted hashes that are still referenced. It writes no markers,
// because a count must work on a read-only index.
func (r *Repairer) searchAgain(ctx context.Context, sorted []hash.Hash) (es.BlobSet, error) {
	if err := r.parts.References.Refresh(ctx); err != nil {
		return nil, err
	}
	return r.parts.References.Referenced(ctx, sorted)
}
