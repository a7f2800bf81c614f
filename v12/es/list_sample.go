package es

import (
	"context"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"gostore/chapter12/internal/chansync"

	"github.com/olivere/elastic/v7"
)

// A search visits every name in its range, however few hits it returns. So a listing goes through
// many short ranges. They end at the names in a random sample, which works like the upper level of
// a skip list. The sample affects only speed: each range begins where the one before it has ended,
// so an old, wrong or empty sample leaves no name out.
//
// The sample picks documents by _seq_no, the number of their last write. Picking them by hash would
// miss delete markers, and buckets whose objects all have the same content.
//
// The size of the sample is limited. So after five million writes the ranges grow, by about one
// name for every 2,500 writes.

const (
	minStride     = 1024 // the sample has at most one of this many writes
	maxSampleSize = 5000 // a larger index gets a longer stride

	sampleCheckInterval = 5 * time.Second
	staleAfterStrides   = 16 // so a new index needs no sample for its first 16,384 writes

	// maxRangeStart is in bytes. Elasticsearch 7 refuses a range that starts with 1,000 or more.
	maxRangeStart = 900
)

// sample is a random sample of the names in an index. The zero value is that of a new index.
type sample struct {
	names atomic.Pointer[[]string] // sorted, without duplicates; nil until the first sample

	mu        chansync.Mutex // held during an update
	stride    int64          // it has one of this many writes
	writes    int64          // how many writes the index had when the sample was taken
	checkedAt time.Time
}

// namesBetween selects the names from from up to, but not including, end. An empty end is open. It
// may also select names before from, so the search must skip those with SearchAfter.
func namesBetween(from, end string) rangeQuery {
	if len(from) > maxRangeStart {
		from = strings.ToValidUTF8(from[:maxRangeStart], "") // the cut may have split a character
	}

	query := rangeQuery{Field: "name", AtLeast: from}
	if end != "" {
		query.Below = end
	}
	return query
}

// nextBound returns where a short range that starts at from ends, or "" if the rest of the index is
// short. A bound sorts after from, and lies between two names, because no name ends with a NUL.
func (c *Client) nextBound(ctx context.Context, from string) string {
	names := c.sampledNames(ctx)

	// Take the second name. The range up to the first would often not fill a page.
	first, _ := slices.BinarySearch(names, from)
	if first+1 >= len(names) {
		return ""
	}
	return names[first+1] + "\x00"
}

// sampledNames returns the sample that all listings share. The caller must not modify it.
func (c *Client) sampledNames(ctx context.Context) []string {
	if !c.sample.mu.TryLock() {
		// An update may take seconds, and the old sample will do meanwhile.
		if names := c.sample.names.Load(); names != nil {
			return *names
		}
		c.sample.mu.Lock()
	}
	defer c.sample.mu.Unlock()

	c.updateSampleIfDue(ctx)
	if names := c.sample.names.Load(); names != nil {
		return *names
	}
	return nil
}

// updateSampleIfDue calls updateSample every few seconds. The caller must hold c.sample.mu.
func (c *Client) updateSampleIfDue(ctx context.Context) {
	if time.Since(c.sample.checkedAt) < sampleCheckInterval {
		return
	}

	err := c.updateSample(ctx)
	if ctx.Err() != nil {
		return // this caller has left, so the next one tries again
	}
	if err != nil {
		c.log.WarnContext(ctx, "cannot sample the names, so listings may be slow", "error", err)
	}

	c.sample.checkedAt = time.Now()
}

// updateSample takes a new sample if the index has had many writes since the last one. The caller
// must hold c.sample.mu.
func (c *Client) updateSample(ctx context.Context) error {
	writes, maxPerShard, err := c.countWrites(ctx)
	if err != nil {
		return err
	}

	newWrites := writes - c.sample.writes // negative if a recovery has replaced the index
	if newWrites >= 0 && newWrites < staleAfterStrides*max(c.sample.stride, minStride) {
		return nil
	}

	// The search must see the writes that were just counted.
	if err := c.refresh(ctx, c.index); err != nil {
		return err
	}

	// Each shard numbers its own writes, so several shards may have too many hits.
	for stride := max(minStride, maxPerShard/maxSampleSize+1); ; stride *= 2 {
		hits, err := c.searchSample(ctx, maxPerShard, stride)
		if err != nil {
			return err
		}

		if len(hits) < maxSampleSize {
			names := distinctNames(hits)
			c.sample.names.Store(&names)
			c.sample.stride = stride
			c.sample.writes = writes
			return nil
		}
	}
}

// countWrites returns how many writes the index has had: in all shards, and in the busiest one.
func (c *Client) countWrites(ctx context.Context) (total, maxPerShard int64, err error) {
	var stats indexStats
	if err := c.requestJSON(ctx, http.MethodGet, "/"+c.index+"/_stats/docs?level=shards", &stats); err != nil {
		return 0, 0, convertError("show the index "+c.index, err)
	}

	for _, index := range stats.Indices { // only one, under its real name
		for _, copies := range index.Shards {
			primary, ok := findPrimary(copies)
			if !ok {
				return 0, 0, errPartial
			}

			writes := primary.SeqNo.Highest + 1
			total += writes
			maxPerShard = max(maxPerShard, writes)
		}
	}
	return total, maxPerShard, nil
}

// searchSample picks one of every stride writes, and returns their documents, sorted by name.
func (c *Client) searchSample(ctx context.Context, writes, stride int64) ([]*elastic.SearchHit, error) {
	// With equal distances, the sample could miss one of two buckets that are written in turn.
	var numbers []string
	for i := range writes / stride {
		number := i*stride + rand.N(stride)
		numbers = append(numbers, strconv.FormatInt(number, 10))
	}

	search := c.slow.Search(c.index).
		Query(elastic.NewTermsQueryFromStrings("_seq_no", numbers...)).
		Sort("name", ascending).
		Sort("version", descending).
		StoredField("_none_"). // unpacks no document: the sort values have the name
		Size(maxSampleSize)

	found, err := c.runSearch(ctx, search)
	if err != nil {
		return nil, err
	}
	return found.Hits.Hits, nil
}

// distinctNames returns the names of sorted hits. It skips tombstones, which have none.
func distinctNames(hits []*elastic.SearchHit) []string {
	var names []string
	for _, hit := range hits {
		if name := positionOf(hit).Name; name != "" {
			names = append(names, name)
		}
	}
	return slices.Compact(names)
}
