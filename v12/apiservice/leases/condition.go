package leases

import (
	"context"
	"errors"
	"time"

	"gostore/chapter12/es"
)

// Condition returns an error if the request must not add a version after the newest one. If the object has no version,
// newest is the zero value. A nil Condition allows everything.
type Condition func(newest es.Metadata) error

// And returns a condition that allows only what both c and other allow. other must not be nil.
func (c Condition) And(other Condition) Condition {
	return func(newest es.Metadata) error {
		if err := other(newest); err != nil || c == nil {
			return err
		}
		return c(newest)
	}
}

// Add adds a version that needs no lease, because it has no blob or its blob is already protected.
//
// With a condition, it checks the newest version and then creates the version with the next number. If another request
// takes that number first, it starts again.
func (c *Client) Add(ctx context.Context, m es.Metadata, allows Condition) (version int64, err error) {
	ctx, cancel := es.WithAddTimeout(ctx)
	defer cancel()
	unlock, err := c.Writers.Lock(ctx, m.Name)
	if err != nil {
		return 0, err
	}
	defer unlock()
	m.Added = time.Now().UnixMilli()
	if allows == nil {
		return c.metadata.Add(ctx, m)
	}
	for {
		last, err := c.Check(ctx, m.Name, allows)
		if err != nil {
			return 0, err
		}
		m.Version = last + 1
		if err = c.metadata.Create(ctx, m); !errors.Is(err, es.ErrExists) {
			return m.Version, err
		}
	}
}

// Check returns the highest version number of an object, or an error if the condition is not met. Without a condition
// it does nothing.
func (c *Client) Check(ctx context.Context, name string, allows Condition) (last int64, err error) {
	if allows == nil {
		return 0, nil
	}
	newest, last, err := c.metadata.Newest(ctx, name)
	if err == nil || errors.Is(err, es.ErrNotFound) {
		err = allows(newest)
	}
	return last, err
}
