package erasure

import (
	"errors"

	"gostore/chapter12/apiservice/placement"
	"gostore/chapter12/cache"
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

// Tables has the tables of the blobs that GETs have read recently.
type Tables = cache.Cache[rs.Blob, *rs.Table]

// Guess tells the reader that its locations are only a guess, and lets it use and update tables.
// The reader must have a Search, and must not have read anything yet.
func (r *Reader) Guess(tables *Tables) {
	r.isGuessing = true
	r.tables = tables
	r.table, _ = tables.Get(r.blob) // nil if it is not there

	for shard := range r.sources {
		src := &r.sources[shard]
		src.table = r.table
		if src.slow {
			src.address = "" // if the others are not enough, the search finds it again
		}
	}
}

// loadByGuess reads the next stripe into r.unread. If it returns false, nothing has been read.
func (r *Reader) loadByGuess() (ok bool) {
	stripe := r.nextStripe
	isNewTable := r.table == nil

	err := r.loadFromLocated()
	if err != nil || r.guessFailed.Load() {
		r.nextStripe = stripe
		r.unread = nil
		return false
	}

	if isNewTable {
		r.tables.Add(r.blob, r.table, tableMemory(r.blob))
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

	locations, err := r.Search(r.ctx, placement.Locations{}) // no copies to exclude yet
	if err != nil {
		return err
	}

	r.isGuessing = false
	r.guessFailed.Store(false)
	r.locations = placement.Locations{}
	r.addLocations(locations)
	return nil
}

// handleFailureOfGuess is handleFailure for a reader that is guessing. It gives up the shard.
func (r *Reader) handleFailureOfGuess(src *source, err error) {
	hasBrokenOff := src.download != nil && httpd.IsUnavailable(err)
	src.closeDownload()
	src.address = ""

	switch {
	case r.ctx.Err() != nil, errors.Is(err, peer.ErrTimedOut):
	// That says nothing about the guess or the shard. A search would wait for the same data service.

	case hasBrokenOff:
		// The shard is there, so its data service or its disk has failed.
		r.reportDamage(src, err)

	default:
		r.guessFailed.Store(true)
	}
}

// tableMemory returns how many bytes the table of a blob takes in memory, at most.
func tableMemory(blob rs.Blob) int64 {
	const (
		fixedSize = 256
		entrySize = 2 * 24 // append may have doubled the capacity
	)
	return fixedSize + blob.Stripes()*entrySize
}
