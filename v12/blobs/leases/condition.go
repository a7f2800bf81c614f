package leases

import (
	"context"
	"errors"
	"time"

	"gostore/chapter12/es"
)

// Condition returns an error if the request must not add a version after the newest one. If the
// object has no version, newest is the zero value. A nil Condition allows everything.
type Condition func(newest es.Metadata) error

// And returns a condition that allows only what both c and other allow. other must not be nil.
func (c Condition) And(other Condition) Condition {
	if c == nil {
		return other
	}

	return func(newest es.Metadata) error {
		if err := other(newest); err != nil {
			return err
		}
		return c(newest)
	}
}

// Add adds a version that has no blob, or whose blob is already protected from removal.
// It returns the version's number. It puts its time and its default retention into version.Headers:
// see es.Metadata.Date.
//
// With a condition, it checks the newest version and then creates the version with the next number.
// If another request takes that number first, it starts again.
//
// After an error the version may exist anyway, unless IsNotAdded says otherwise.
func (c *Client) Add(ctx context.Context, version es.Metadata, precondition Condition) (int64, error) {
	if err := c.CheckClock(); err != nil {
		return 0, NotAdded(err)
	}

	ctx, cancel := es.WithAddTimeout(ctx)
	defer cancel()

	unlock, err := c.Writers.Lock(ctx, version.Name)
	if err != nil {
		return 0, NotAdded(err)
	}
	defer unlock()

	bucket, err := c.ApplyDefault(ctx, &version)
	if err != nil {
		return 0, NotAdded(err)
	}

	version.Version, err = c.create(ctx, version, precondition)
	if err != nil {
		return 0, err
	}

	if err := c.ConfirmBucket(ctx, bucket, version); err != nil {
		return 0, err
	}
	return version.Version, nil
}

// create gives a version its time and its number, and creates it if the condition allows that.
func (c *Client) create(ctx context.Context, version es.Metadata, precondition Condition) (int64, error) {
	if precondition == nil {
		return c.esClient.AddDated(ctx, version)
	}

	for {
		newest, lastNumber, err := c.checkNewest(ctx, version.Name, precondition)
		if err != nil {
			return 0, NotAdded(err)
		}

		version.Version = lastNumber + 1
		version.Date(newest, time.Now())
		err = c.esClient.Create(ctx, version)
		if errors.Is(err, es.ErrExists) {
			continue
		}
		if err != nil {
			return 0, err
		}
		return version.Version, nil
	}
}

// CheckCondition returns the highest version number of an object, or an error if its newest version
// does not meet the condition. Without a condition it reads nothing and returns 0.
func (c *Client) CheckCondition(ctx context.Context, name string, precondition Condition) (int64, error) {
	if precondition == nil {
		return 0, nil
	}

	_, lastNumber, err := c.checkNewest(ctx, name, precondition)
	return lastNumber, err
}

// checkNewest is like CheckCondition, but needs a condition and also returns the newest version.
func (c *Client) checkNewest(ctx context.Context, name string, precondition Condition) (es.Metadata, int64, error) {
	// lastNumber is also valid with ErrNotFound: removed versions keep their numbers.
	newest, lastNumber, err := c.esClient.Newest(ctx, name)
	if err != nil && !errors.Is(err, es.ErrNotFound) {
		return es.Metadata{}, 0, err
	}

	if err := precondition(newest); err != nil {
		return es.Metadata{}, 0, err
	}
	return newest, lastNumber, nil
}
