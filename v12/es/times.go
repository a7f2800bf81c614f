package es

import (
	"context"
	"errors"
	"net/http"
	"time"
)

// Backup programs restore the version that was the newest at some time. So a version gets its time
// together with its number. The start of its request would not do: a slow client could then put a
// version into the past, before those that were added meanwhile.

// maxClockLead is how far the clocks of two working API services may differ.
const maxClockLead = 15 * time.Minute

// Date sets the time of a version that is about to be created after previous, which may be the zero
// value. It changes m.Headers in place, so all copies of an S3 version get the new Last-Modified.
//
// The time is now, unless a service with a faster clock has added previous. A time that is more
// than maxClockLead ahead is wrong, and must not spread to later versions.
func (m *Metadata) Date(previous Metadata, now time.Time) {
	lead := previous.Modified().Sub(now.Truncate(time.Second))
	if lead > 0 && lead <= maxClockLead {
		now = now.Add(lead)
	}

	m.Added = now.UnixMilli()
	if m.Headers["Last-Modified"] != "" { // versions of the native API have none
		m.Headers["Last-Modified"] = now.UTC().Format(http.TimeFormat)
	}
}

// AddedAt is like Modified, but in milliseconds where they are known.
func (m Metadata) AddedAt() time.Time {
	if m.Added > 0 {
		return time.UnixMilli(m.Added)
	}
	if m.Added == Gap {
		return time.Time{}
	}
	return m.Modified()
}

// WasRemovedBy reports whether m is the tombstone of a version that was certainly gone at a time. A
// removal that seems older than its version has come from a wrong clock, and proves nothing.
func (m Metadata) WasRemovedBy(moment time.Time) bool {
	if m.RemovedTime == 0 || m.RemovedTime < m.Added {
		return false
	}
	return !time.UnixMilli(m.RemovedTime).After(moment)
}

// AddDated is like Add, but calls Date before each attempt.
func (c *Client) AddDated(ctx context.Context, metadata Metadata) (int64, error) {
	ctx, cancel := WithAddTimeout(ctx)
	defer cancel()

	metadata.Date(Metadata{}, time.Now())
	if err := c.AddFirst(ctx, metadata); !errors.Is(err, ErrExists) {
		return 1, err // success, or a real error
	}

	var taken int64 // a read may not show this number yet
	for {
		latest, err := c.Latest(ctx, metadata.Name)
		if err != nil && !errors.Is(err, ErrNotFound) {
			return 0, err
		}

		metadata.Version = max(latest.Version, taken) + 1
		metadata.Date(latest, time.Now())

		err = c.Create(ctx, metadata)
		if !errors.Is(err, ErrExists) {
			return metadata.Version, err // success, or a real error
		}
		taken = metadata.Version // another writer was faster
	}
}
