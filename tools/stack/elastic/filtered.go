package elastic

import (
	"bytes"
	"slices"
)

// Chapter 12 counts the bytes in a bucket with two searches. Both go through a range of names and
// test each write in it, so their queries may combine clauses freely.

// filter reports whether a write matches a clause.
type filter func(w *write, seq int32) bool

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

	r.filter = func(w *write, seq int32) bool {
		matches := func(f filter) bool { return f(w, seq) }
		fails := func(f filter) bool { return !f(w, seq) }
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
		return func(w *write, _ int32) bool { return numbers.hasNumber(w.key.version) }, nil
	}

	var c conditions
	if err := c.parse(q); err != nil {
		return nil, err
	}

	switch {
	case q.Range != nil && c.field == "_seq_no":
		return func(_ *write, seq int32) bool { return c.hasNumber(int64(seq)) }, nil
	case q.Range != nil && c.field == "name":
		return func(w *write, _ int32) bool { return c.from <= w.name && w.name < c.to }, nil
	case q.Terms != nil && c.field == "name":
		return func(w *write, _ int32) bool {
			_, found := slices.BinarySearch(c.names, w.name)
			return found
		}, nil
	}
	return nil, unknown("this clause with a sum or a range of versions")
}

func (c *conditions) hasNumber(n int64) bool {
	return c.above < n && n <= c.upTo
}

// filtered returns the writes that match a filtered search, sorted by key.
func (x *index) filtered(r *searchRequest) []int32 {
	var found []int32
	for _, seq := range x.candidates(r.conditions) {
		w := &x.writes[seq]
		if x.holds(r.shard, w.id) && r.filter(w, seq) {
			found = append(found, seq)
		}
	}
	return found
}

// sumSizes returns the aggregation that adds up the field "size".
func (x *index) sumSizes(r *searchRequest) object {
	var sum float64
	for _, seq := range x.filtered(r) {
		sum += float64(x.writes[seq].objectSize)
	}
	return object{"bytes": object{"value": sum}}
}
