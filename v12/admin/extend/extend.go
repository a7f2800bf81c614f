// Package extend gives many versions of a bucket a COMPLIANCE lock until one date. It weakens no
// lock.
package extend

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"gostore/chapter12/es"
	"gostore/chapter12/lock"
	"gostore/chapter12/tenants/buckets"
	"gostore/common/httpd"
)

const (
	// batchSize is how many versions are in memory at a time.
	batchSize = 500
	// maxConcurrent is how many of them are changed at a time. Each waits for Elasticsearch's disk.
	maxConcurrent = 32
)

var (
	errNull    = errors.New("it was stored without versioning: copy it to its own key, and lock the copy")
	errRemoved = errors.New("it has been removed while this command ran")
)

// Extension locks the versions with a prefix. It keeps no state, so it can be repeated.
type Extension struct {
	Store *buckets.Store

	// Admit returns an error while the metadata must not be used.
	Admit func(context.Context) error

	Prefix      string // of the names, with the bucket, which must have object lock
	AllVersions bool   // not only the current ones
	Until       time.Time
	DryRun      bool
}

// Action is what an extension has done to a version.
type Action string

// The actions.
const (
	Locked Action = "lock"
	None   Action = "none" // it has COMPLIANCE for long enough, or a problem
)

// Result is what has become of one version.
type Result struct {
	Version es.Metadata
	Action  Action
	Problem error // why it is not locked
}

// Run locks the versions, and calls report with the results, in batches, sorted by name. A problem
// of one version is in its result. A problem of the store ends the run.
func (e *Extension) Run(ctx context.Context, report func([]Result) error) error {
	if err := e.Store.RefreshListings(ctx); err != nil {
		return err
	}

	var batch []Result
	for entry, err := range e.Store.Versions(ctx, e.Prefix, &es.Position{}) {
		if err != nil && !errors.Is(err, es.ErrDamaged) {
			return err
		}

		// A damaged document may be the current version, and hides the older ones from the list.
		isWanted := entry.Hash != "" && (entry.IsLatest || e.AllVersions)
		if isWanted || err != nil {
			batch = append(batch, Result{Version: entry.Metadata, Problem: err})
		}

		if len(batch) == batchSize {
			if err := e.lockBatch(ctx, batch, report); err != nil {
				return err
			}
			batch = nil
		}
	}
	return e.lockBatch(ctx, batch, report)
}

// lockBatch completes the results concurrently. After an error, it reports those that it knows.
func (e *Extension) lockBatch(ctx context.Context, batch []Result, report func([]Result) error) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(maxConcurrent)
	for i, result := range batch {
		if result.Problem != nil {
			batch[i].Action = None
			continue
		}

		group.Go(func() error {
			if err := e.Admit(ctx); err != nil {
				return err
			}

			action, err := e.lock(ctx, result.Version)
			if err != nil && ctx.Err() != nil {
				return ctx.Err() // a canceled request would look like a failure of Elasticsearch
			}
			if stopsRun(err) {
				return fmt.Errorf("%q: %w", result.Version.Name, err)
			}

			batch[i].Action = action
			batch[i].Problem = err
			return nil
		})
	}
	err := group.Wait()

	isUnknown := func(result Result) bool { return result.Action == "" }
	reportErr := report(slices.DeleteFunc(batch, isUnknown))
	if err != nil {
		return err
	}
	return reportErr
}

// lock extends the retention of one version.
func (e *Extension) lock(ctx context.Context, version es.Metadata) (Action, error) {
	if !version.CanBeLocked() {
		return None, errNull
	}

	listed := version.Lock()
	wanted, err := e.extend(listed)
	if err != nil {
		return None, err
	}
	if wanted == listed {
		return None, nil // nobody can have weakened it since the list was read
	}
	if e.DryRun {
		return Locked, nil
	}

	// A client may have changed the lock, so the swap decides again.
	err = e.Store.Metadata.ChangeLock(ctx, version, e.extend)
	if errors.Is(err, es.ErrNotFound) {
		return None, errRemoved
	}
	if err != nil {
		return None, err
	}
	return Locked, nil
}

// extend returns a lock with the new retention, and the same legal hold.
func (e *Extension) extend(current lock.Lock) (lock.Lock, error) {
	retention, err := current.Retention.Extended(e.Until)
	if err != nil {
		return lock.Lock{}, err
	}

	current.Retention = retention
	return current, nil
}

// stopsRun reports whether the other versions would fail with the same error.
func stopsRun(err error) bool {
	if errors.Is(err, es.ErrContended) {
		return false // a client that keeps changing one lock must not stop the run
	}
	return httpd.IsUnavailable(err)
}
