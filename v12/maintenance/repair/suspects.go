package repair

import (
	"context"
	"errors"
	"slices"
	"time"

	"gostore/chapter12/es"
	"gostore/chapter12/internal/fresh"
	"gostore/chapter12/internal/task"
	"gostore/chapter12/rs"
	"gostore/common/hash"
)

// A count sees only the names of files, and the next scan may be a month away. But the API services
// know which reads have met damage. Maintenance does not take their word for it: it verifies these
// suspects, and notes the results as a scan would.

const (
	// suspectsPause is the shortest pause between two looks at the heartbeats.
	suspectsPause = 200 * time.Millisecond
	// The pause between two reads of the lost blobs doubles from minLostPause to maxLostPause.
	minLostPause = 2 * time.Second
	maxLostPause = 5 * time.Minute
)

// VerifySuspects verifies the blobs that API services name, until ctx is done. It changes no file,
// so it goes on during a pause. It may run concurrently with Run.
func (r *Repairer) VerifySuspects(ctx context.Context) {
	for ctx.Err() == nil {
		alerted := r.parts.APIServices.Alerted()

		for process, suspects := range r.parts.APIServices.TakeSuspects() {
			verified, err := r.verifyBlobs(ctx, suspects)
			if err != nil && ctx.Err() == nil {
				r.log.Warn("cannot verify the damage that an API service has met", "error", err)
			}

			for _, blobHash := range verified {
				r.parts.APIServices.MarkVerified(process, blobHash)
			}
		}

		task.Sleep(ctx, suspectsPause)
		fresh.Wait(ctx, alerted, fresh.RestInterval)
	}
}

// verifyBlobs verifies the files of some blobs, except those that nothing refers to. Even with an
// error, it returns the blobs that it is done with.
func (r *Repairer) verifyBlobs(ctx context.Context, hashes []hash.Hash) ([]hash.Hash, error) {
	if err := r.parts.References.Refresh(ctx); err != nil {
		return nil, err
	}

	referenced, err := r.parts.References.ReferencedWithSizes(ctx, hashes)
	if err != nil {
		return nil, err
	}

	cluster, err := r.observer.observe(ctx)
	if err != nil {
		return nil, err
	}

	var done []hash.Hash
	var errs []error
	for _, blobHash := range hashes {
		if referenced.Has(blobHash) {
			blob := es.Blob{Hash: blobHash, Size: referenced[blobHash].Size}
			if err := r.verifyBlob(ctx, cluster, blob); err != nil {
				errs = append(errs, err)
				continue
			}
		}
		done = append(done, blobHash)
	}
	return done, errors.Join(errs...)
}

// verifyBlob notes which files of a blob are corrupt, and asks for a new count if the blob is
// less safe than promised.
func (r *Repairer) verifyBlob(ctx context.Context, cluster *clusterState, blob es.Blob) error {
	if len(r.parts.State.Get().Damaged) >= maxDamaged {
		return errDamaged
	}

	held := r.observer.locate(ctx, cluster, blob.Hash)
	job := cluster.newJob(held, blob.Size)
	if _, err := r.executor.verify(ctx, job, job.Files, r.executor.repairThrottle); err != nil {
		return err
	}

	report := r.parts.State.Get()
	isKnown := report.ListsAsLost(describeBlob(job, nil))
	if job.Safety().Services < rs.ParityShards && !isKnown {
		r.noteFinding()
	}
	return nil
}

// noteFinding asks for a new count, because a blob is less safe than the last one says.
func (r *Repairer) noteFinding() {
	now := time.Now()
	r.lastFinding.Store(&now)
	r.outdated.Notify()
}

// isDoubted reports whether a count that began at this time may have missed a degraded write, or
// the damage of a suspect.
func (r *Repairer) isDoubted(began time.Time) bool {
	if found := r.lastFinding.Load(); found != nil && found.After(began) {
		return true
	}
	return r.parts.APIServices.LastDegraded().After(began)
}

// VerifyLost reads the blobs that were lost to corruption from time to time, until ctx is done. The
// command "admin repair" replaces their files, and no count can see that. It may run concurrently
// with Run.
func (r *Repairer) VerifyLost(ctx context.Context) {
	for ctx.Err() == nil {
		r.rereadLost(ctx, r.lostToCorruption())
	}
}

// rereadLost verifies the lost blobs at growing intervals, until their list changes.
func (r *Repairer) rereadLost(ctx context.Context, lost []hash.Hash) {
	pause := minLostPause
	due := time.Now().Add(pause)

	for ctx.Err() == nil {
		task.Sleep(ctx, time.Second)

		changed := r.parts.State.Changed()
		if !slices.Equal(lost, r.lostToCorruption()) {
			return
		}
		if len(lost) == 0 {
			fresh.Wait(ctx, changed, fresh.RestInterval)
			continue
		}
		if time.Now().Before(due) {
			fresh.Wait(ctx, changed, time.Until(due))
			continue
		}

		began := time.Now()
		_, _ = r.verifyBlobs(ctx, lost) // after an error they stay lost

		pause = min(2*pause, maxLostPause)
		due = time.Now().Add(max(pause, countSpacing*time.Since(began)))
	}
}

// lostToCorruption returns the lost blobs in the report that have corrupt files.
func (r *Repairer) lostToCorruption() []hash.Hash {
	report := r.parts.State.Get()

	var hashes []hash.Hash
	for _, lost := range report.Lost {
		blobHash, _ := hash.Parse(lost.Hash) // never fails: describeBlob has encoded it
		if len(report.Damaged[blobHash.Hex()]) > 0 {
			hashes = append(hashes, blobHash)
		}
	}
	return hashes
}
