package rewind

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"gostore/chapter12/blobs/leases"
	"gostore/chapter12/es"
	"gostore/chapter12/tenants/buckets"
	"gostore/common/httpd"
)

// maxConcurrent is how many keys are changed at a time. Each waits for Elasticsearch's disk.
const maxConcurrent = 32

var (
	errChanged = errors.New("a client has changed it while this command ran")
	errLost    = errors.New("its old content is lost, or on data services that must be started for another run")
)

// Apply adds the versions for a batch of steps, and returns the steps as they were taken. A problem
// of one key becomes its doubt. A problem of the store is an error, and the result then has only
// the steps that are known to be done.
func (r *Rewind) Apply(ctx context.Context, steps []Step) ([]Step, error) {
	taken, err := r.each(ctx, steps, r.apply)
	if err != nil {
		return taken, err
	}

	current, err := r.Store.Keep(ctx, r.Name, r.Bucket)
	if err != nil {
		return taken, err
	}
	if !current.Is(r.Bucket) {
		return taken, fmt.Errorf("bucket %s has been deleted meanwhile", r.Name)
	}
	return taken, nil
}

func (r *Rewind) apply(ctx context.Context, step Step) error {
	isUnchanged := func(newest es.Metadata) error {
		if newest.Version != step.Current.Version {
			return errChanged
		}
		return nil
	}

	if step.Action == Hide {
		_, err := r.Leases.Add(ctx, buckets.NewMarker(step.Current.Name, r.Bucket), isUnchanged)
		return err
	}

	blobs, err := r.blobsOf(ctx, step.Old)
	if err != nil {
		return err
	}

	version := copyOf(step.Old)
	version.Blobs = blobs
	version.Headers["Last-Modified"] = buckets.LastModifiedNow() // replaced when the version is added

	_, err = r.Leases.AddCopy(ctx, version, isUnchanged)
	return err
}

// Try is like Apply, but adds nothing. It only leases the old content, to learn whether that is
// lost.
func (r *Rewind) Try(ctx context.Context, steps []Step) ([]Step, error) {
	return r.each(ctx, steps, r.try)
}

func (r *Rewind) try(ctx context.Context, step Step) error {
	if step.Action == Hide {
		return nil
	}

	blobs, err := r.blobsOf(ctx, step.Old)
	if err != nil {
		return err
	}

	addNothing := func(context.Context) error { return nil }
	return r.Leases.Reuse(ctx, blobs, addNothing)
}

func (r *Rewind) blobsOf(ctx context.Context, version es.Metadata) ([]es.Blob, error) {
	if _, err := version.BlobHash(); err != nil { // its metadata is corrupt
		return nil, err
	}
	return r.Store.Metadata.Blobs(ctx, version)
}

// each calls take concurrently for the steps that have an action. Its results are those of Apply.
func (r *Rewind) each(ctx context.Context, steps []Step, take func(context.Context, Step) error) ([]Step, error) {
	results := make([]Step, len(steps))

	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(maxConcurrent)
	for i, step := range steps {
		if step.Action == None {
			results[i] = step
			continue
		}

		group.Go(func() error {
			if err := r.Admit(ctx); err != nil {
				return err
			}

			err := take(ctx, step)
			if err != nil && ctx.Err() != nil {
				return ctx.Err() // a canceled lease would look like lost content
			}

			results[i], err = step.after(err)
			return err
		})
	}
	err := group.Wait()

	isUnknown := func(step Step) bool { return step.Action == "" }
	return slices.DeleteFunc(results, isUnknown), err
}

// after returns what has become of a step that has ended with err. It returns an error if the other
// keys would fail too.
func (s Step) after(err error) (Step, error) {
	switch {
	case err == nil:
		return s, nil
	case errors.Is(err, leases.ErrTooFewShards) && leases.IsNotAdded(err):
		return s.leave(errLost.Error()), nil
	case errors.Is(err, es.ErrRemoved):
		return s.leave(errChanged.Error()), nil
	case httpd.IsUnavailable(err):
		return Step{}, fmt.Errorf("%q: %w", s.Current.Name, err)
	}
	return s.leave(err.Error()), nil
}
