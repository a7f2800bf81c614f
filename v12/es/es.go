// Package es stores the metadata of objects in Elasticsearch. Each version of an object is a
// document of its own: version 3 of the object x has the ID x_3.
//
// Documents are created and never changed, so if two writers want the same version, one of them
// fails and takes the next. Version 3 is only created after version 2, so there are no gaps.
//
// There are two exceptions. RemoveVersions replaces a version with a tombstone, which keeps its
// number in use. And ChangeLock changes the lock in a version's headers, which forbids its removal.
//
// The methods are grouped by what they are for:
//
//   - [Client] stores and reads versions. It also hands out the other groups, as in Client.Uploads.
//   - [Uploads] stores the records that say how far a resumable upload has got.
//   - [References] tells maintenance which blobs are still needed, and by which objects.
//   - [Indices] works on whole indices, for the journal and for a recovery.
//
// Files with the same prefix belong together. blobs_* find the references to blobs, journal_* serve
// the journal and a recovery, and list_* keep the searches of a listing cheap.
package es

import (
	"context"
	"errors"
)

// Add adds the next version of an object and returns its number. It ignores metadata.Version. If it
// returns an error, the version may have been added anyway.
func (c *Client) Add(ctx context.Context, metadata Metadata) (int64, error) {
	ctx, cancel := WithAddTimeout(ctx)
	defer cancel()

	if err := c.AddFirst(ctx, metadata); !errors.Is(err, ErrExists) {
		return 1, err // success, or a real error
	}

	newest, err := c.Latest(ctx, metadata.Name)
	if err != nil && !errors.Is(err, ErrNotFound) {
		return 0, err
	}

	metadata.Version = newest.Version + 1
	for {
		err := c.Create(ctx, metadata)
		if !errors.Is(err, ErrExists) {
			return metadata.Version, err // success, or a real error
		}
		metadata.Version++ // another writer was faster
	}
}

// Latest returns the newest version of an object, even if that version deletes it, or ErrNotFound.
// If that version was removed, Latest returns its tombstone; Newest skips tombstones.
//
// A search may miss versions that were added in the last second, but a read by ID does not. So the
// search only tells Latest where to start. From there it reads later versions by ID: it doubles the
// step while they exist, and halves it when one is missing, until the very next one is missing.
func (c *Client) Latest(ctx context.Context, name string) (Metadata, error) {
	newest, isLatest, err := c.startingVersion(ctx, name)
	if err != nil {
		noteFailure(ctx, &c.versionsFailed, err)
		return Metadata{}, err
	}

	step := int64(1)
	for step > 0 && !isLatest {
		later, err := c.VersionOrTombstone(ctx, name, newest.Version+step)
		switch {
		case err == nil:
			newest = later
			step *= 2
		case errors.Is(err, ErrNotFound):
			step /= 2
		default:
			noteFailure(ctx, &c.versionsFailed, err)
			return Metadata{}, err
		}
	}

	if newest.Version == 0 {
		return Metadata{}, ErrNotFound
	}
	c.highestNumbers.Add(name, newest.Version)
	return newest, nil
}
