package elastic

import (
	"cmp"
	"slices"
	"sort"
	"strings"
)

// hasEntries reports whether a field is one of the keywords that name blobs.
func hasEntries(field string) bool {
	return field == "blobs" || field == "removedBlobs" || field == "blob" || field == "removedBlob"
}

// entry is a value of such a field in a write.
type entry struct {
	text string
	seq  int32
}

// entriesFrom returns the visible entries of a field from a text onwards, sorted.
func (x *index) entriesFrom(field, from string) []entry {
	list := x.entries[field]
	if list == nil {
		return nil
	}
	all := list.visible(x, func(e entry) int32 { return e.seq }, func(a, b entry) int {
		return cmp.Or(strings.Compare(a.text, b.text), cmp.Compare(a.seq, b.seq))
	})
	return all[sort.Search(len(all), func(i int) bool { return all[i].text >= from }):]
}

// mark marks the visible writes that have an entry in a range.
func (x *index) mark(marked []bool, field, from, to string) {
	for _, e := range x.entriesFrom(field, from) {
		if e.text >= to {
			break
		}
		marked[e.seq] = true
	}
}

// withEntries returns the visible writes that have an entry in the range, sorted by key.
func (x *index) withEntries(c conditions) (found []int32) {
	marked := make([]bool, x.visible)
	x.mark(marked, c.field, c.from, c.to)
	for seq, is := range marked {
		if is {
			found = append(found, int32(seq))
		}
	}
	slices.SortFunc(found, x.byKey)
	return found
}

// removedBefore returns the visible writes with a removedAt in the range, and with none of the excepted entries.
func (x *index) removedBefore(c conditions) (found []int32) {
	excepted := make([]bool, x.visible)
	for _, text := range c.except {
		x.mark(excepted, "removedBlobs", text, text+"\x00")
	}
	for _, r := range x.removals {
		if x.sees(r.seq) && r.at < c.before && !excepted[r.seq] {
			found = append(found, r.seq)
		}
	}
	return found
}

// aggregations has one composite aggregation with one source. The names are fixed.
type aggregations struct {
	Blobs struct {
		Composite struct {
			Size    int
			Sources []struct {
				Blob struct{ Terms struct{ Field string } }
			}
			After struct{ Blob string }
		}
	}
}

// isOver reports whether the aggregation is supported, and counts the entries of a field.
func (a *aggregations) isOver(field string) bool {
	c := a.Blobs.Composite
	return hasEntries(field) && len(c.Sources) == 1 && c.Sources[0].Blob.Terms.Field == field &&
		c.Size > 0 && c.Size <= maxBuckets
}

type bucket struct {
	Key   bucketKey `json:"key"`
	Count int       `json:"doc_count"`
}

type bucketKey struct {
	Blob string `json:"blob"`
}

// aggregate counts all entries of the documents that match, also those outside the range of the query.
func (x *index) aggregate(r *searchRequest) object {
	matches, composite, buckets := make([]bool, x.visible), r.Aggregations.Blobs.Composite, []bucket{}
	x.mark(matches, r.field, r.from, r.to)
	for _, e := range x.entriesFrom(r.field, composite.After.Blob+"\x00") {
		if !matches[e.seq] {
			continue
		}
		if n := len(buckets); n > 0 && buckets[n-1].Key.Blob == e.text {
			buckets[n-1].Count++
		} else if n < composite.Size {
			buckets = append(buckets, bucket{bucketKey{e.text}, 1})
		} else {
			break
		}
	}
	result := object{"buckets": buckets}
	if len(buckets) > 0 {
		result["after_key"] = buckets[len(buckets)-1].Key
	}
	return object{"blobs": result}
}
