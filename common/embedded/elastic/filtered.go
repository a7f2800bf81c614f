package elastic

import (
	"bytes"
	"iter"
	"slices"
)

// Chapter 12 counts the bytes in a bucket with two searches. Both go through a range of names and
// test each write in it, so their queries may combine clauses freely.

// filter reports whether a write matches a clause.
type filter func(p place) bool

// isFiltered reports whether a request is one of these searches.
func isFiltered(c *call) bool {
	return bytes.Contains(c.body, []byte(`{"sum":{`)) || bytes.Contains(c.body, []byte(`{"range":{"version":`))
}

// prepareFiltered checks such a search, and sets its range of names and its filter.
func (r *searchRequest) prepareFiltered() error {
	query := r.Query.Bool
	if query == nil || query.Should != nil || len(query.Filter) == 0 {
		return unknown("this query with a sum or a range of versions")
	}
	if err := r.parse(query.Filter[0]); err != nil {
		return err
	}
	if r.field != "name" || r.After != nil {
		return unknown("a sum or a range of versions without a range of names, or with search_after")
	}

	required, err := newFilters(query.Filter[1:])
	if err != nil {
		return err
	}
	forbidden, err := newFilters(query.MustNot)
	if err != nil {
		return err
	}

	r.filter = func(p place) bool {
		matches := func(f filter) bool { return f(p) }
		fails := func(f filter) bool { return !f(p) }
		return !slices.ContainsFunc(required, fails) && !slices.ContainsFunc(forbidden, matches)
	}
	return nil
}

func newFilters(queries clauses) ([]filter, error) {
	var filters []filter
	for _, q := range queries {
		f, err := newFilter(q)
		if err != nil {
			return nil, err
		}
		filters = append(filters, f)
	}
	return filters, nil
}

func newFilter(q query) (filter, error) {
	if bounds, ok := q.Range["version"]; ok {
		var numbers conditions
		if !numbers.addSequence(bounds) { // it has the same form
			return nil, unknown("this range of versions")
		}
		return func(p place) bool { return numbers.hasNumber(p.version) }, nil
	}

	var c conditions
	if err := c.parse(q); err != nil {
		return nil, err
	}

	switch {
	case q.Range != nil && c.field == "_seq_no":
		return func(p place) bool { return c.hasNumber(p.seq) }, nil
	case q.Range != nil && c.field == "name":
		return func(p place) bool { return c.from <= p.name && p.name < c.to }, nil
	case q.Terms != nil && c.field == "name":
		return func(p place) bool {
			_, found := slices.BinarySearch(c.names, p.name)
			return found
		}, nil
	}
	return nil, unknown("this clause with a sum or a range of versions")
}

func (c *conditions) hasNumber(n int64) bool {
	return c.above < n && n <= c.upTo
}

// filtered yields the writes that match a filtered search, in the order of their places.
func (x *snapshot) filtered(r *searchRequest) iter.Seq[place] {
	isOfAllShards := r.shard == allShards || x.shards() == 1

	return func(yield func(place) bool) {
		for p := range x.candidates(r) {
			isHit := r.filter(p) && (isOfAllShards || x.holds(r.shard, x.load(p.seq).ID))
			if isHit && !yield(p) {
				return
			}
		}
	}
}

// sumSizes returns the aggregation that adds up the field "size".
func (x *snapshot) sumSizes(r *searchRequest) object {
	var sum float64
	for p := range x.filtered(r) {
		sum += float64(x.load(p.seq).Size)
	}
	return object{"bytes": object{"value": sum}}
}
