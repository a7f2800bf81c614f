package repair

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"gostore/chapter12/blobs/erasure"
	"gostore/chapter12/blobs/plan"
	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/health/status"
	"gostore/chapter12/rs"
)

// rebuild decodes a blob from step.Read, and writes the shards in step.Files. It notes in job what
// it has written, which data services have refused, and which files have turned out to be corrupt.
func (e *executor) rebuild(ctx context.Context, job *job, step plan.Step) error {
	if isReadable(job.Safety()) { // corrupt files are the last resort
		step.Read = slices.DeleteFunc(step.Read, isCorrupt)
	}

	pacer := e.repairThrottle.newPacer(job.filesUsedBy(step)...)
	defer pacer.pace(ctx, minCost) // for the last stripe, and the commit

	blob := rs.NewBlob(job.Size(), job.hash)
	reader := e.openBlob(ctx, blob, locationsOf(step.Read))
	defer reader.Close()

	// Every shard that is written helps. Write gets no other data services to fall back on,
	// because the plan chooses those.
	const quorum = 1
	var noFallbacks placement.Order

	source := &stripeSource{reader: reader, pacer: pacer}
	stripes := source.stripes(ctx, blob.Stripes())
	stored, written, writeErr := e.shardClient.Write(ctx, blob, stripes, locationsOf(step.Files), noFallbacks, quorum)
	if source.readErr != nil {
		diagnoseErr := e.diagnose(ctx, job, step.Read, source.readErr)
		return errors.Join(source.readErr, diagnoseErr)
	}

	// Even if the write has failed, the plan must learn who has refused and what is damaged.
	refusalErr := e.recordRebuild(job, step.Files, stored, written)

	var verifyErr error
	if reader.Damaged() {
		_, verifyErr = e.verify(ctx, job, job.Files, e.repairThrottle) // notes the damage in job
	}
	return errors.Join(writeErr, refusalErr, verifyErr)
}

// recordRebuild notes in job and in the report which of the wanted files are stored now. written is
// how many of the stored files are new. The error names the data services that have refused a file.
func (e *executor) recordRebuild(job *job, wanted []plan.File, stored placement.Locations, written int) error {
	var refusals []error
	var wereMissing int64
	for _, file := range wanted {
		if stored[file.Shard] == "" {
			job.Refused = append(job.Refused, file.On)
			refusals = append(refusals, fmt.Errorf("%s has refused a shard", file.On.Address))
			continue
		}

		if !job.hasShard(file.Shard) {
			wereMissing++
		}
		e.addFile(job, file)
	}

	if written > 0 {
		e.repaired.Add(written)
		e.state.Update(func(r *status.Report) {
			r.Missing += wereMissing
			r.Repaired += int64(written)
		})
		e.log.Info("repaired", "hash", job.hash.Hex(), "shards", written)
	}
	return errors.Join(refusals...)
}

// stripeSource reads the stripes for a rebuild at a limited rate.
type stripeSource struct {
	reader  stripeReader
	pacer   *pacer
	readErr error // of the last read; it tells a failed read from a failed write
}

// stripes returns an iterator over the next count stripes, which pauses between them.
func (s *stripeSource) stripes(ctx context.Context, count int64) erasure.Stripes {
	return func(yield func(*rs.Stripe, error) bool) {
		for n := range count {
			if n > 0 {
				s.pacer.pace(ctx, rs.BlockSize)
			}

			stripe, err := s.reader.NextStripe()
			s.readErr = err
			if !yield(stripe, err) {
				return
			}
		}
	}
}

// locationsOf returns the address of each file, by shard.
func locationsOf(files []plan.File) placement.Locations {
	var locations placement.Locations
	for _, file := range files {
		locations[file.Shard] = file.On.Address
	}
	return locations
}
