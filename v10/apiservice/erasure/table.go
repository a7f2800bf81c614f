package erasure

import (
	"errors"
	"fmt"
	"math"
	"sync"

	"gostore/chapter10/rs"
)

// ErrOtherEncoding means that a shard cannot be decoded together with the others.
var ErrOtherEncoding = errors.New("another encoding")

// findTable reads the tables of the shards and excludes shards whose encoding differs from the majority's. It asks
// slow data services only if the others have too few shards.
func (r *Reader) findTable() error {
	if r.table != nil {
		return nil
	}
	var most int
	for _, slow := range []bool{false, true} {
		r.readTables(slow)
		if most = r.chooseTable(); most >= r.blob.Needed() {
			return nil
		}
	}
	return fmt.Errorf("%w: %d of one encoding", rs.ErrTooFewShards, most)
}

// readTables concurrently reads the tables that are still unknown, either from slow data services or from all others.
func (r *Reader) readTables(slow bool) {
	var errs [rs.Shards]error
	var reading sync.WaitGroup
	for i := range r.sources {
		if s := &r.sources[i]; s.address != "" && s.table == nil && s.slow == slow {
			reading.Go(func() { errs[i] = r.readTable(s) })
		}
	}
	reading.Wait()
	for i, err := range errs {
		if err != nil {
			r.note(&r.sources[i], err)
		}
	}
}

// readTable reads the table at the end of a shard. For a 10 GiB blob that is less than 250 KB. (A format for larger
// blobs would need tables of tables.)
func (r *Reader) readTable(s *source) error {
	body, err := r.get(s, -r.blob.TableSize(), math.MaxInt64)
	if err != nil {
		return err
	}
	defer body.Close()                  // ignore the error: the table is already read, or the shard is skipped
	if body.Size < r.blob.TableSize() { // truncated, or of another blob
		return fmt.Errorf("%w: %d bytes of shard %d", rs.ErrCorrupt, body.Size, s.shard)
	}
	stored := make([]byte, r.blob.TableSize())
	if err := body.Fill(stored); err != nil {
		return err
	}
	s.table, err = rs.ParseTable(r.blob, s.shard, stored)
	return err
}

// chooseTable selects the table that most shards share, if they are enough for a read. It returns how many share it.
func (r *Reader) chooseTable() int {
	var encodings [rs.Shards]string
	for i := range r.sources {
		encodings[i] = r.sources[i].encoding()
	}
	encoding, most := mostOf(encodings)
	if most < r.blob.Needed() {
		return most
	}
	for i := range r.sources {
		s := &r.sources[i]
		switch {
		case encodings[i] == encoding:
			r.table = s.table
		case s.address != "" && (!s.slow || s.table != nil):
			r.note(s, ErrOtherEncoding)
		}
	}
	return most
}

// encoding returns the encoding of a shard, or "" if it is unknown.
func (s *source) encoding() string {
	if s.table == nil {
		return ""
	}
	return s.table.Encoding().Hex()
}

// mostOf returns the most common encoding and how many shards have it. It ignores unknown encodings ("").
func mostOf(encodings [rs.Shards]string) (most string, count int) {
	counts := map[string]int{}
	for _, encoding := range encodings {
		counts[encoding]++
		if encoding != "" && counts[encoding] > count {
			most, count = encoding, counts[encoding]
		}
	}
	return most, count
}
