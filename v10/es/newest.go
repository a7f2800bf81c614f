package es

import (
	"context"
	"iter"
	"slices"
)

// Newest returns the newest version of an object that was not removed, or ErrNotFound. In both
// cases, highest is the highest version number that the object has had. That number may now belong
// to a tombstone, the placeholder for a removed version.
func (c *Client) Newest(ctx context.Context, name string) (newest Metadata, highest int64, err error) {
	return c.NewestFunc(ctx, name, func(Metadata) bool { return true })
}

// NewestFunc is like Newest, but also skips the versions for which match returns false.
func (c *Client) NewestFunc(
	ctx context.Context, name string, match func(Metadata) bool,
) (newest Metadata, highest int64, err error) {
	for {
		latest, err := c.Latest(ctx, name)
		if err != nil {
			return Metadata{}, 0, err
		}
		if !latest.Removed && match(latest) {
			return latest, latest.Version, nil
		}

		candidate, err := c.newestNumberBelow(ctx, name, latest.Version, match)
		if err != nil {
			return Metadata{}, 0, err
		}

		// Meanwhile others may have added and removed versions, so read the candidate and the next
		// free number again. If neither has changed, the candidate is the newest, because the
		// tombstones between them stay tombstones. Otherwise start over.
		found, err := c.getVersions(ctx, name, candidate, latest.Version+1)
		if err != nil {
			return Metadata{}, 0, err
		}
		if candidate == 0 && len(found) == 0 {
			return Metadata{}, latest.Version, ErrNotFound
		}

		onlyCandidate := len(found) == 1 && found[0].Version == candidate
		if onlyCandidate && !found[0].Removed {
			return found[0], latest.Version, nil
		}
	}
}

// newestNumberBelow returns the number of the newest remaining version below a number, or 0.
// It skips the versions for which match returns false.
func (c *Client) newestNumberBelow(
	ctx context.Context, name string, below int64, match func(Metadata) bool,
) (int64, error) {
	for version, err := range c.Before(ctx, name, below) {
		if err != nil {
			return 0, err
		}
		if match(version) {
			return version.Version, nil
		}
	}
	return 0, nil
}

// Before yields the versions of an object whose numbers are less than below, the newest first. It
// skips removed versions. below must be the number of an existing version or tombstone, because
// Before counts down from there. An error ends the sequence.
func (c *Client) Before(ctx context.Context, name string, below int64) iter.Seq2[Metadata, error] {
	return func(yield func(Metadata, error) bool) {
		from := below - 1
		for from > 0 {
			page, next, err := c.readDownwards(ctx, name, from)
			if err != nil {
				yield(Metadata{}, err)
				return
			}

			for _, version := range page {
				if !yield(version, nil) {
					return
				}
			}
			from = next
		}
	}
}

// readDownwards reads a page of the versions from, from-1, and so on, and leaves out tombstones.
// next is the number at which the next page begins, or 0 after the last page.
func (c *Client) readDownwards(ctx context.Context, name string, from int64) (page []Metadata, next int64, err error) {
	next = max(from-pageSize, 0)
	var numbers []int64
	for number := from; number > next; number-- {
		numbers = append(numbers, number)
	}

	page, err = c.getVersions(ctx, name, numbers...)
	if err != nil {
		return nil, 0, err
	}
	page = slices.DeleteFunc(page, isTombstone)
	if len(page) > 0 || next == 0 {
		return page, next, nil
	}

	// The page had only tombstones. A million more may follow, and a search skips them.
	if err := c.refresh(ctx, c.index); err != nil {
		return nil, 0, err
	}
	next, err = c.searchHighestNumber(ctx, name, next+1)
	if err != nil {
		return nil, 0, err
	}
	return nil, next, nil
}

func isTombstone(version Metadata) bool {
	return version.Removed
}

// getVersions returns the versions and tombstones with these numbers, in order, skipping those that
// do not exist.
func (c *Client) getVersions(ctx context.Context, name string, numbers ...int64) ([]Metadata, error) {
	idOf := func(number int64) string { return versionID(name, number) }
	docs, err := c.getNumbered(ctx, c.index, numbers, idOf)
	if err != nil {
		return nil, err
	}

	var versions []Metadata
	for _, doc := range docs {
		c.noteReadFrom(doc.Index)

		version, err := decodeVersion(doc.Id, doc.Source)
		if err != nil {
			return nil, err
		}
		versions = append(versions, version)
	}
	return versions, nil
}
