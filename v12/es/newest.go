package es

import (
	"context"
	"iter"
	"slices"
)

// Newest returns the newest version of an object that was not removed, or ErrNotFound. In both cases, last is the
// highest number in use.
//
// If that number is a tombstone, Newest reads downwards. Meanwhile others may add and remove versions, so it then reads
// the version it has found and the next free number again. If neither has changed, the version is the newest, because
// the tombstones between them stay tombstones.
func (c *Client) Newest(ctx context.Context, name string) (newest Metadata, last int64, err error) {
	return c.NewestFunc(ctx, name, func(Metadata) bool { return true })
}

// NewestFunc returns the newest version of an object that is not removed and for which match returns true.
func (c *Client) NewestFunc(ctx context.Context, name string, match func(Metadata) bool) (
	newest Metadata, last int64, err error) {
	for {
		if newest, err = c.Latest(ctx, name); err != nil || !newest.Removed && match(newest) {
			return newest, newest.Version, err
		}
		last, newest = newest.Version, Metadata{}
		for m, err := range c.Before(ctx, name, last) {
			if err != nil {
				return Metadata{}, 0, err
			}
			if match(m) {
				newest = m
				break
			}
		}
		switch again, err := c.versions(ctx, name, newest.Version, last+1); {
		case err != nil:
			return Metadata{}, 0, err
		case len(again) == 0 && newest.Version == 0:
			return Metadata{}, last, ErrNotFound
		case len(again) == 1 && again[0].Version == newest.Version && !again[0].Removed:
			return again[0], last, nil
		}
	}
}

// Before yields the remaining versions below a number that is in use, the newest first. An error ends the sequence.
func (c *Client) Before(ctx context.Context, name string, below int64) iter.Seq2[Metadata, error] {
	return func(yield func(Metadata, error) bool) {
		for next := below - 1; next > 0; {
			var numbers []int64
			for ; next > 0 && len(numbers) < pageSize; next-- {
				numbers = append(numbers, next)
			}
			page, err := c.versions(ctx, name, numbers...)
			page = slices.DeleteFunc(page, func(m Metadata) bool { return m.Removed })
			if err == nil && len(page) == 0 && next > 0 { // a million more tombstones may follow, and a search skips them
				if err = c.refresh(ctx, c.index); err == nil {
					next, err = c.search(ctx, name, next+1)
				}
			}
			if err != nil {
				yield(Metadata{}, err)
				return
			}
			for _, m := range page {
				if !yield(m, nil) {
					return
				}
			}
		}
	}
}

// versions returns the versions and tombstones with these numbers, in order, skipping those that do not exist.
func (c *Client) versions(ctx context.Context, name string, numbers ...int64) (found []Metadata, err error) {
	docs, err := c.getAll(ctx, c.index, numbers, func(n int64) string { return Metadata{Name: name, Version: n}.id() })
	for _, doc := range docs {
		m, err := decode(doc.Id, doc.Source)
		if err != nil {
			return nil, err
		}
		found = append(found, m)
	}
	return found, err
}
