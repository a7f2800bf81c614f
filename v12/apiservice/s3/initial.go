package s3

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"gostore/chapter12/tenants/buckets"
)

// InitialBuckets are the buckets that must exist before an API service is ready. Its methods are
// safe for concurrent use.
type InitialBuckets struct {
	Names []string // which buckets.CheckName accepts
	Owner string   // access key
	Store *buckets.Store

	// Admit returns an error while the metadata must not be used.
	Admit func(context.Context) error

	lastResult atomic.Pointer[error] // of Create
}

// Create creates the missing buckets. It tries every second, until it succeeds or ctx is done.
func (b *InitialBuckets) Create(ctx context.Context) {
	if len(b.Names) == 0 {
		return
	}

	for ctx.Err() == nil {
		err := b.createMissing(ctx)
		b.lastResult.Store(&err)
		if err == nil {
			return
		}

		select {
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
	}
}

// Ready returns an error until the buckets exist. It ignores later deletions: otherwise one client
// could make all API services unhealthy.
func (b *InitialBuckets) Ready() error {
	if len(b.Names) == 0 {
		return nil
	}

	result := b.lastResult.Load()
	if result == nil {
		return errors.New("the buckets of S3_BUCKETS have not been created yet")
	}
	if *result != nil {
		return fmt.Errorf("create the buckets of S3_BUCKETS: %w", *result)
	}
	return nil
}

func (b *InitialBuckets) createMissing(ctx context.Context) error {
	// A bucket that is missing from a lost or outdated index may be in the journal.
	if err := b.Admit(ctx); err != nil {
		return err
	}

	// A restart usually needs no write, so it works even while the index refuses writes.
	existing, err := b.Store.All(ctx)
	if err != nil {
		return err
	}
	isMissing := func(name string) bool { return !existing[name].Exists() }
	if !slices.ContainsFunc(b.Names, isMissing) {
		return nil
	}

	return b.Store.Change(ctx, b.addMissing)
}

func (b *InitialBuckets) addMissing(all map[string]buckets.Bucket) error {
	for _, name := range b.Names {
		if all[name].Exists() {
			continue
		}

		bucket := buckets.Bucket{ID: rand.Text(), Created: time.Now().UTC(), Owner: b.Owner}
		if err := setBucket(all, name, bucket); err != nil {
			return err
		}
	}
	return nil
}
