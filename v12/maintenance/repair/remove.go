package repair

import (
	"context"
	"errors"
	"slices"

	"gostore/chapter12/blobs/objectstream"
	"gostore/chapter12/blobs/plan"
	"gostore/chapter12/health/status"
	"gostore/chapter12/rs"
)

// removeSurplus removes the surplus copies in step.Files, if the files that stay, step.Read, are
// all intact. It skips copies that are in use, and continues if a removal fails.
func (e *executor) removeSurplus(ctx context.Context, job *job, step plan.Step) error {
	// A data service keeps a copy for ORPHAN_AGE after its last use. Ask first, or every pass until
	// then would read the blob for nothing.
	surplus := e.removableNow(ctx, job, step.Files)
	if len(surplus) == 0 {
		return nil
	}

	staying := step.Read
	toVerify := staying
	if !isReadable(job.Safety()) { // too few files stay to prove that their encoding is the right one
		toVerify = slices.Concat(staying, surplus)
	}

	allIntact, err := e.verify(ctx, job, toVerify, e.moveThrottle)
	if err != nil {
		return err
	}
	if !allIntact {
		return nil
	}

	// A later release may have raised the format of the index since the count, and may want these
	// copies.
	if err := e.metadata.Ready(ctx); err != nil {
		return err
	}

	var errs []error
	for _, file := range surplus {
		err := e.removeFile(ctx, job, file, staying)
		if err != nil && !objectstream.IsInUse(err) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// removableNow returns those of the files that their data services would remove now.
func (e *executor) removableNow(ctx context.Context, job *job, files []plan.File) []plan.File {
	var removable []plan.File
	for _, file := range files {
		err := e.dataClient.MayRemove(ctx, file.On.Address, rs.Name(job.hash, file.Shard))
		if err == nil {
			removable = append(removable, file)
		}
	}
	return removable
}

// removeFile removes one surplus copy of a shard. It first reads the data service's clock, and then
// leases the copies that stay, which marks them as in use. A data service refuses to remove a file
// that was leased after that reading. So if two programs want to keep different copies, at least
// one removal fails.
func (e *executor) removeFile(ctx context.Context, job *job, file plan.File, staying []plan.File) error {
	const reason = "another data service has it"
	name := rs.Name(job.hash, file.Shard)

	clock, err := e.dataClient.Clock(ctx, file.On.Address)
	if err != nil {
		return err
	}

	for _, other := range staying {
		if other.Shard != file.Shard {
			continue
		}

		// Only the error matters: Lease fails if the data service does not have the file.
		if _, _, err := e.dataClient.Lease(ctx, other.On.Address, name); err != nil {
			return err
		}
	}

	size, err := e.dataClient.Remove(ctx, file.On.Address, name, clock, reason)
	if err != nil {
		return err
	}

	e.forgetFile(job, file)
	e.log.Info("removed", "name", name, "address", file.On.Address, "bytes", size, "reason", reason)
	e.state.Update(func(r *status.Report) {
		r.Surplus++
		r.BytesFreed += size
	})
	return nil
}
