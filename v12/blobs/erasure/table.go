package erasure

import (
	"errors"
	"fmt"
	"math"
	"sync"

	"gostore/chapter12/rs"
)

// ErrOtherEncoding means that a shard cannot be decoded together with the others, because its table
// differs. The table ends each shard file, and says how each stripe (up to 512 KiB of the blob) is
// compressed.
var ErrOtherEncoding = errors.New("another encoding")

// findTable sets r.table, which says how each stripe is encoded, unless it is set already. It reads
// the tables of the shards, and gives up shards whose encoding differs from the majority's. It asks
// slow data services only if the others have too few shards.
func (r *Reader) findTable() error {
	if r.table != nil {
		return nil
	}

	r.readTables(false) // not from slow data services
	count := r.chooseTable()
	if count >= r.blob.NeededShards() {
		return nil
	}
	if r.guessFailed.Load() {
		return rs.ErrTooFewShards // a search is faster than a slow data service
	}

	r.readTables(true) // from the slow ones
	count = r.chooseTable()
	if count < r.blob.NeededShards() {
		return fmt.Errorf("%w: %d of one encoding", rs.ErrTooFewShards, count)
	}
	return nil
}

// readTables concurrently reads the tables that are still unknown, only from slow data services if
// fromSlow is true, and only from the others if not.
func (r *Reader) readTables(fromSlow bool) {
	var errs [rs.Shards]error
	var reading sync.WaitGroup
	for shard := range r.sources {
		src := &r.sources[shard]
		needsTable := src.address != "" && src.table == nil
		if needsTable && src.slow == fromSlow {
			reading.Go(func() { errs[shard] = r.readTable(src) })
		}
	}
	reading.Wait()

	for shard, err := range errs {
		if err != nil {
			r.handleFailure(&r.sources[shard], err)
		}
	}
}

// readTable reads the table at the end of a shard into src.table. For a 10 GiB blob that is less
// than 250 KB. (A format for larger blobs would need tables of tables.)
func (r *Reader) readTable(src *source) error {
	// The size of the file is unknown, but a negative offset counts from its end.
	tableSize := r.blob.TableSize()
	download, err := r.requestShard(src, -tableSize, math.MaxInt64)
	if err != nil {
		return err
	}
	defer download.Close() // ignore the error: the table is already read, or the shard is skipped

	if download.Size < tableSize { // the file is truncated, or belongs to another blob
		return fmt.Errorf("%w: %d bytes of shard %d", rs.ErrCorrupt, download.Size, src.shard)
	}
	trailer := make([]byte, tableSize)
	if err := download.Fill(trailer); err != nil {
		return err
	}

	table, err := rs.ParseTable(r.blob, src.shard, trailer)
	if err != nil {
		return err
	}
	src.table = table
	return nil
}

// chooseTable returns how many shards share the most common table. If they are enough for a read,
// it sets r.table and gives up the other shards, except slow ones whose table is still unread.
func (r *Reader) chooseTable() int {
	var encodings [rs.Shards]string
	for shard := range r.sources {
		encodings[shard] = r.sources[shard].tableHash()
	}

	chosen, count := mostCommonEncoding(encodings)
	if count < r.blob.NeededShards() {
		return count
	}

	for shard := range r.sources {
		src := &r.sources[shard]
		switch {
		case encodings[shard] == chosen:
			if r.table == nil {
				r.table = src.table
			}
			src.table = r.table // they are equal, so one copy in memory is enough
		case src.address == "":
		// The shard is missing anyway.
		case src.slow && src.table == nil:
		// Its table has not been read yet, and may be the right one.
		default:
			r.handleFailure(src, ErrOtherEncoding)
		}
	}
	return count
}

// tableHash returns the hash of the shard's table, or "" if the table has not been read.
func (s *source) tableHash() string {
	if s.table == nil {
		return ""
	}
	return s.table.Encoding().Hex()
}

// mostCommonEncoding returns the encoding that most shards have, and how many have it. It ignores
// unknown encodings ("").
func mostCommonEncoding(encodings [rs.Shards]string) (mostCommon string, count int) {
	counts := map[string]int{}
	for _, encoding := range encodings {
		if encoding == "" {
			continue
		}

		counts[encoding]++
		if counts[encoding] > count {
			mostCommon = encoding
			count = counts[encoding]
		}
	}
	return mostCommon, count
}
