package elastic

import (
	"bytes"
	"encoding/hex"
	"iter"
	"maps"
	"slices"
)

// hasEntries reports whether a field is one of the keywords that name blobs.
func hasEntries(field string) bool {
	return field == "blobs" || field == "removedBlobs" || field == "blob" || field == "removedBlob"
}

// removedAt is the only other field with entries. Their texts come from timeEntry.
const removedAt = "removedAt"

// timeEntry returns a text that sorts like the number.
func timeEntry(at int64) string { return hex.EncodeToString(encodeNumber(at)) }

// entryKeys returns the keys of a write in the table of entries.
func (d indexed) entryKeys(seq int64) [][]byte {
	var keys [][]byte
	for field, list := range d.entries {
		for _, text := range list {
			key := appendText(nil, field)
			key = appendText(key, text)
			keys = append(keys, appendNumber(key, seq))
		}
	}
	return keys
}

// entriesIn yields the visible entries of a field in a range, sorted: each text, and its write.
func (x *snapshot) entriesIn(field, from, to string) iter.Seq2[string, int64] {
	prefix := appendText(nil, field)
	start := appendText(slices.Clone(prefix), from)

	return func(yield func(string, int64) bool) {
		for key := range x.entries.from(start) {
			entry, isOfField := bytes.CutPrefix(key, prefix)
			text, number := cutText(entry)
			if !isOfField || text >= to {
				return
			}

			seq := decodeNumber(number)
			if x.sees(seq) && !yield(text, seq) {
				return
			}
		}
	}
}

// marks is a set of writes.
type marks map[int64]bool

// mark marks the visible writes that have an entry in a range.
func (x *snapshot) mark(marked marks, field, from, to string) {
	for _, seq := range x.entriesIn(field, from, to) {
		marked[seq] = true
	}
}

// matching marks the visible writes that have an entry in the range, or one of c.also.
func (x *snapshot) matching(c conditions) marks {
	marked := marks{}
	x.mark(marked, c.field, c.from, c.to)
	for _, text := range c.also {
		x.mark(marked, c.field, text, text+"\x00")
	}
	return marked
}

// withEntries is like matching, but returns a list.
func (x *snapshot) withEntries(c conditions) []int64 {
	return slices.Collect(maps.Keys(x.matching(c)))
}

// removedBefore returns the visible writes with a removedAt in the range, and with none of the excepted entries.
func (x *snapshot) removedBefore(c conditions) (found []int64) {
	excepted := marks{}
	for _, text := range c.except {
		x.mark(excepted, "removedBlobs", text, text+"\x00")
	}

	for _, seq := range x.entriesIn(removedAt, "", timeEntry(c.before)) {
		if !excepted[seq] {
			found = append(found, seq)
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
func (x *snapshot) aggregate(r *searchRequest) object {
	matches := x.matching(r.conditions)
	composite := r.Aggregations.Blobs.Composite
	buckets := []bucket{}

	for text, seq := range x.entriesIn(r.field, composite.After.Blob+"\x00", missing) {
		if len(matches) == 0 {
			break
		}
		if !matches[seq] {
			continue
		}
		if n := len(buckets); n > 0 && buckets[n-1].Key.Blob == text {
			buckets[n-1].Count++
		} else if n < composite.Size {
			buckets = append(buckets, bucket{bucketKey{text}, 1})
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
func (x *snapshot) countWithEntry(marked marks, field, text string) int {
	count := 0
	for _, seq := range x.entriesIn(field, text, text+"\x00") {
		if marked[seq] {
			count++
		}
	}
	return count
}
