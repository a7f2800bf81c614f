package repair

import (
	"context"
	"errors"
	"io"
	"math"

	"gostore/chapter12/blobs/plan"
	"gostore/chapter12/health/status"
	"gostore/chapter12/rs"
	"gostore/common/peer"
)

// copyFiles copies each file in step.Read to its location in step.Files, without decoding it. It
// continues if a copy fails. A later pass verifies the blob, and removes the old files.
func (e *executor) copyFiles(ctx context.Context, job *job, step plan.Step) error {
	var errs []error
	for i, to := range step.Files {
		from := step.Read[i]
		if err := e.copyFile(ctx, job, from, to); err != nil {
			diagnoseErr := e.diagnoseCopy(ctx, job, from, to)
			errs = append(errs, err, diagnoseErr)
			continue
		}

		e.addFile(job, to)
	}
	return errors.Join(errs...)
}

// copyFile streams a shard file from one data service to another, at a limited rate.
func (e *executor) copyFile(ctx context.Context, job *job, from, to plan.File) error {
	name := rs.Name(job.hash, to.Shard)
	pacer := e.copyThrottle(job).newPacer(from, to)

	const endOfFile = math.MaxInt64
	download, err := e.dataClient.Get(ctx, from.On.Address, name, 0, endOfFile, peer.StallTimeout)
	if err != nil {
		return err
	}
	defer download.Close() // ignore the error: the receiver verifies what it gets

	body := pacedReader{ctx: ctx, reader: download, pacer: pacer}
	if err := e.dataClient.Copy(ctx, to.On.Address, name, body, download.Size); err != nil {
		return err
	}

	e.state.Update(func(r *status.Report) {
		r.Moved++
		r.BytesMoved += download.Size
	})
	pacer.pace(ctx, minCost-download.Size) // a small file counts as minCost bytes
	return nil
}

// diagnoseCopy finds out why a copy has failed, and notes that in job: either the original is
// corrupt or missing, or the receiver has refused it.
func (e *executor) diagnoseCopy(ctx context.Context, job *job, from, to plan.File) error {
	isIntact, err := e.verify(ctx, job, []plan.File{from}, e.copyThrottle(job))
	if err != nil {
		return err
	}

	if isIntact {
		job.Refused = append(job.Refused, to.On)
	}
	return nil
}

// pacedReader pauses after each read, to stay under the pacer's rate.
type pacedReader struct {
	ctx    context.Context
	reader io.Reader
	pacer  *pacer
}

func (r pacedReader) Read(p []byte) (int, error) {
	n, err := r.reader.Read(p)
	r.pacer.pace(r.ctx, int64(n))
	return n, err
}
