package elastic

import (
	"bytes"
	"math"
	"slices"
)

// Chapter 12 searches for references in the order of the index, "_doc". Such a search needs no
// sorted list of names, so its query may combine clauses freely.

// unsortedRequest is the body of such a search.
type unsortedRequest struct {
	Query clause
	Sort  []struct {
		Doc struct{ Order string } `json:"_doc"`
	}
	Size   int
	Total  bool         `json:"track_total_hits"`
	Source sourceFilter `json:"_source"`
}

// clause is its query, or a part of that. The maps are by field.
type clause struct {
	Exists *struct{ Field string }
	Terms  map[string][]string
	Prefix map[string]struct {
		Value string
		Name  string `json:"_name"`
	}
	Range *struct {
		Size      struct{ Gte int64 }
		RemovedAt *struct{ Lt int64 }
	}
	Bool *struct {
		Filter  *clause
		MustNot *clause `json:"must_not"`
		Should  alternatives
	}
}

// alternatives is one clause or a list of them.
type alternatives []clause

func (a *alternatives) UnmarshalJSON(text []byte) error {
	return decode(asList(text), (*[]clause)(a))
}

func isUnsorted(c *call) bool {
	return c.query.Has("scroll") || bytes.Contains(c.body, []byte(`"sort":[{"_doc":`))
}

// searchUnsorted returns the first page of the hits. A scroll keeps the others.
func (s *Server) searchUnsorted(c *call) (any, error) {
	var r unsortedRequest
	if err := decode(c.body, &r); err != nil {
		return nil, err
	}

	isInOrder := len(r.Sort) == 1 && r.Sort[0].Doc.Order == "asc"
	hasValidSize := r.Size > 0 && r.Size <= maxWindow
	if !isInOrder || !hasValidSize || c.query.Has("preference") {
		return nil, unknown("a scroll or a search by _doc like this")
	}

	found := &cursor{request: r}
	if c.query.Has("scroll") {
		if err := s.store.addScroll(c.PathValue("index"), found); err != nil {
			return nil, err
		}
	}

	var body object
	err := s.store.view(c.PathValue("index"), func(x *snapshot) (err error) {
		if err := found.find(x); err != nil {
			return err
		}
		body, err = found.nextPage(x)
		return err
	})
	if err != nil {
		s.store.removeScroll(found.id)
	}
	return body, err
}

// find sets the hits of a new cursor.
func (c *cursor) find(x *snapshot) error {
	if x.Unassigned {
		return missingShards(x.name)
	}

	m := matcher{index: x, names: map[int64][]string{}}
	hits, err := m.match(c.request.Query)

	c.names = m.names
	c.rest = hits
	c.total = len(hits)
	return err
}

// matcher evaluates clauses.
type matcher struct {
	index *snapshot
	names map[int64][]string // of the clauses that each write has matched
}

// match returns the numbers of the visible writes that match a clause, sorted.
func (m matcher) match(c clause) ([]int64, error) {
	found, err := m.collect(c)
	if err != nil {
		return nil, err
	}

	slices.Sort(found)
	return slices.Compact(found), nil
}

// collect is like match, but its result is in any order, and may have duplicates.
func (m matcher) collect(c clause) ([]int64, error) {
	for field, prefix := range c.Prefix {
		found, err := m.withEntry(field, prefix.Value, prefix.Value+missing)
		for _, seq := range found {
			m.names[seq] = append(m.names[seq], prefix.Name)
		}
		return found, err
	}
	for field, values := range c.Terms {
		if len(values) == 1 {
			return m.withEntry(field, values[0], values[0]+"\x00")
		}
	}

	switch {
	case c.Exists != nil && c.Exists.Field == "summary":
		return m.scan(func(w write) bool { return w.Summary != "" }), nil
	case c.Exists != nil:
		return m.withEntry(c.Exists.Field, "", missing)
	case c.Range != nil && c.Range.Size.Gte > 0:
		return m.scan(func(w write) bool { return w.Size >= c.Range.Size.Gte }), nil
	case c.Range != nil && c.Range.RemovedAt != nil:
		return m.index.removedBefore(conditions{before: c.Range.RemovedAt.Lt}), nil
	case c.Bool == nil:
	case c.Bool.Should != nil && c.Bool.Filter == nil && c.Bool.MustNot == nil:
		return m.anyOf(c.Bool.Should)
	case c.Bool.Should == nil && c.Bool.Filter != nil && c.Bool.MustNot != nil:
		return m.butNot(*c.Bool.Filter, *c.Bool.MustNot)
	case c.Bool.Should == nil && c.Bool.MustNot.asksFor("version"):
		return m.scan(func(w write) bool { return w.Version == math.MaxInt64 }), nil
	}
	return nil, unknown("this query in a search by _doc")
}

func (m matcher) withEntry(field, from, to string) ([]int64, error) {
	if !hasEntries(field) {
		return nil, unknown("the field %s in a search by _doc", field)
	}

	var found []int64
	for _, seq := range m.index.entriesIn(field, from, to) {
		found = append(found, seq)
	}
	return found, nil
}

// scan tests each visible document.
func (m matcher) scan(isHit func(write) bool) []int64 {
	var found []int64
	for w := range m.index.documentsAfter(-1) {
		if isHit(w) {
			found = append(found, w.seq)
		}
	}
	return found
}

// asksFor reports whether c is the clause that a field exists. c may be nil.
func (c *clause) asksFor(field string) bool {
	return c != nil && c.Exists != nil && c.Exists.Field == field
}

func (m matcher) anyOf(should alternatives) ([]int64, error) {
	if len(should) > maxClauses {
		return nil, searchFailed("maxClauseCount is set to %d", maxClauses)
	}

	var all []int64
	for _, c := range should {
		found, err := m.collect(c)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}

func (m matcher) butNot(filter, mustNot clause) ([]int64, error) {
	found, err := m.collect(filter)
	if err != nil {
		return nil, err
	}
	excluded, err := m.match(mustNot)
	if err != nil {
		return nil, err
	}

	return slices.DeleteFunc(found, func(seq int64) bool {
		_, isExcluded := slices.BinarySearch(excluded, seq)
		return isExcluded
	}), nil
}
