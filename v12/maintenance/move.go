package main

import (
	"context"
	"errors"
	"io"
	"math"

	"gostore/chapter12/maintenance/plan"
	"gostore/chapter12/rs"
	"gostore/common/peer"
)

// copy copies shard files without decoding them. A later pass verifies the blob, and removes the old ones.
func (e *executor) copy(ctx context.Context, j *job, step plan.Step) (failed error) {
	for i, to := range step.Files {
		err := e.copyFile(ctx, rs.Name(j.hash, to.Shard), step.Read[i], to)
		if err == nil {
			e.note(j, to)
			continue
		}
		intact, unread := e.verify(ctx, j, step.Read[i:i+1], e.moves) // which of the two is to blame?
		if failed = errors.Join(failed, err, unread); intact {
			j.Refused = append(j.Refused, to.On)
		}
	}
	return failed
}

func (e *executor) copyFile(ctx context.Context, name string, from, to plan.File) error {
	pace := e.moves.pace(ctx, from, to)
	file, err := e.dataClient.Get(ctx, from.On.Address, name, 0, math.MaxInt64, peer.StallTimeout)
	if err != nil {
		return err
	}
	defer file.Close() // ignore the error: the receiver verifies what it gets
	if err := e.dataClient.Copy(ctx, to.On.Address, name, paced{file, pace}, file.Size); err != nil {
		return err
	}
	e.state.update(func(r *report) { r.Moved, r.BytesMoved = r.Moved+1, r.BytesMoved+file.Size })
	pace(minCost - file.Size)
	return nil
}

// paced calls pace after each read.
type paced struct {
	from io.Reader
	pace func(bytes int64)
}

func (r paced) Read(p []byte) (int, error) {
	n, err := r.from.Read(p)
	r.pace(int64(n))
	return n, err
}
