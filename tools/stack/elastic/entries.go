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

// matching marks the visible writes that have an entry in the range, or one of c.also.
func (x *index) matching(c conditions) []bool {
	marked := make([]bool, x.visible)
	x.mark(marked, c.field, c.from, c.to)
	for _, text := range c.also {
		x.mark(marked, c.field, text, text+"\x00")
	}
	return marked
}

// withEntries returns the visible writes that have an entry in the range, sorted by key.
func (x *index) withEntries(c conditions) (found []int32) {
	for seq, is := range x.matching(c) {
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

// aggregations has one composite aggregation with one source, and may count the documents with one entry. Or
// it has the sum of the sizes. The names are fixed.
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
	Markers *struct {
		Filter struct{ Terms map[string][]string }
	}
	Bytes *struct {
		Sum struct{ Field string }
	}
}

// isOver reports whether the aggregation is supported for a query of a field.
func (a *aggregations) isOver(field string) bool {
	if a.Bytes != nil {
		return field == "name" && a.Bytes.Sum.Field == "size"
	}
	if a.Markers != nil && len(a.Markers.Filter.Terms[field]) != 1 {
		return false
	}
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
	matches, composite, buckets := x.matching(r.conditions), r.Aggregations.Blobs.Composite, []bucket{}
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

	results := object{"blobs": result}
	if markers := r.Aggregations.Markers; markers != nil {
		text := markers.Filter.Terms[r.field][0]
		results["markers"] = object{"doc_count": x.countWithEntry(matches, r.field, text)}
	}
	return results
}

// countWithEntry returns how many of the marked writes have an entry.
func (x *index) countWithEntry(marked []bool, field, text string) int {
	count := 0
	for _, e := range x.entriesFrom(field, text) {
		if e.text != text {
			break
		}
		if marked[e.seq] {
			count++
		}
	}
	return count
}
