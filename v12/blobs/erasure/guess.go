package erasure

import (
	"errors"

	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/internal/cache"
	"gostore/chapter12/rs"
	"gostore/common/httpd"
	"gostore/common/peer"
)

// A GET guesses that the shards are at their homes, and that they have the table that an earlier
// GET has read. Then it needs only four requests. A wrong guess cannot return wrong bytes, because
// each stripe is verified.
//
// But a wrong guess looks like damage: a shard seems to be missing or corrupt. So the reader stops
// guessing, locates the shards, reads their tables, and loads the same stripe again. Only what it
// finds then counts as damage.
//
// With a remembered table, a GET asks for a parity shard only after another shard has failed or
// timed out. So it does not notice that one is missing or corrupt: maintenance does.

// Tables has the tables of the blobs that GETs have read recently.
type Tables = cache.Cache[rs.Blob, *rs.Table]

// Guess tells the reader that its locations are only a guess, and lets it use and update tables.
// The reader must have a Search, and must not have read anything yet.
func (r *Reader) Guess(tables *Tables) {
	r.isGuessing = true
	r.tables = tables

	r.table, _ = tables.Get(r.blob) // nil if it is not there
	for shard := range r.sources {
		r.sources[shard].table = r.table
	}
}

// IsGuessing reports whether the reader has not located the shards.
func (r *Reader) IsGuessing() bool { return r.isGuessing }

// loadByGuess reads the next stripe into r.unread. If it returns false, the caller must stop guessing,
// and load the stripe again.
func (r *Reader) loadByGuess() (ok bool) {
	stripe := r.nextStripe
	isNewTable := r.table == nil

	err := r.loadFromLocated()
	if err != nil || r.guessFailed.Load() {
		r.nextStripe = stripe
		r.unread = nil
		return false
	}

	// Later GETs will not look at the parity shards, so this one must have seen them.
	if isNewTable && r.hasAllTables() {
		r.tables.Add(r.blob, r.table, TableMemory(r.blob.Size()))
	}
	return true
}

func (r *Reader) hasAllTables() bool {
	for shard, src := range r.sources {
		if src.table == nil && !r.blob.IsPadding(shard) {
			return false
		}
	}
	return true
}

// stopGuessing forgets the table and the shards, and locates them.
func (r *Reader) stopGuessing() error {
	if err := r.ctx.Err(); err != nil {
		return err // canceled: the guess may be right
	}

	r.tables.Remove(r.blob)
	r.table = nil
	if r.hasher != nil {
		r.hasher.Reset() // a GET hashes only blobs of one stripe
	}
	for shard := range r.sources {
		r.sources[shard].closeDownload()
		r.sources[shard] = source{}
	}

	// While the broker is down, the search fails, but still finds the shards that are at home.
	locations, err := r.Search(r.ctx, placement.Locations{}) // no copies to exclude yet
	if err != nil && locations.NumShards() < r.blob.NeededShards() {
		return err
	}

	r.isGuessing = false
	r.guessFailed.Store(false)
	r.locations = placement.Locations{}
	r.failed = placement.Locations{}
	r.addLocations(locations)
	return nil
}

// failGuess ends the guess if the reader is guessing, and reports whether it is. A reader calls it
// before it blames a shard.
func (r *Reader) failGuess() bool {
	if r.isGuessing {
		r.guessFailed.Store(true)
	}
	return r.isGuessing
}

// hasBrokenOff reports whether a shard has failed in the middle of its download. No guess causes
// that: the data service has died, or has met a bad sector.
func (s *source) hasBrokenOff(err error) bool {
	return s.download != nil && httpd.IsUnavailable(err) && !errors.Is(err, peer.ErrTimedOut)
}

// TableMemory returns how many bytes the table of a blob of size bytes takes in memory, roughly.
func TableMemory(size int64) int64 {
	const (
		fixedSize = 256
		entrySize = 32 // 24 bytes, and the spare capacity of a slice
	)
	return fixedSize + size/rs.StripeSize*entrySize
}
