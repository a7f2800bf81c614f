package elastic

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sort"
	"strings"
	"time"
)

// searchRequest is the body of a search.
type searchRequest struct {
	Query        query
	Aggregations *aggregations
	Sort         []map[string]struct{ Order string }
	After        []json.RawMessage `json:"search_after"`
	Size         int
	Total        bool         `json:"track_total_hits"`
	Source       sourceFilter `json:"_source"`
	DocValues    []string     `json:"docvalue_fields"`
	SeqNo        bool         `json:"seq_no_primary_term"`
	Stored       string       `json:"stored_fields"`

	conditions `json:"-"`
	by         string // the sort, in words
	desc       bool
	mixed      bool // names ascend, and the versions of each name descend
	after      key
	shard      int    // or allShards
	filter     filter // nil unless isFiltered
}

// prepare checks the request and sets the fields that are not in its body.
func (r *searchRequest) prepare(c *call) error {
	if err := r.prepareQuery(c); err != nil {
		return err
	}
	for _, item := range r.Sort {
		for field, how := range item {
			r.by += field + " " + how.Order + " "
		}
	}
	r.desc, r.mixed = r.by == "version desc ", r.by == "name asc version desc " || r.by == "upload asc number desc "
	switch {
	case !r.canSort():
		return unknown("how to sort this by [%s]", r.by)
	case r.Aggregations != nil && (!r.Aggregations.isOver(r.field) || r.Size != 0 || r.Total):
		return unknown("an aggregation like this")
	case r.DocValues != nil && !slices.Contains([]string{"[summary]", "[hash summary]"}, fmt.Sprint(r.DocValues)):
		return unknown("the doc values of %v", r.DocValues)
	case r.Stored != "" && r.Stored != "_none_":
		return unknown("the stored field %s", r.Stored)
	case r.Size < 0:
		return unknown("a size of %d", r.Size)
	case r.Size > maxWindow:
		return searchFailed("Result window is too large, from + size must be less than or equal to: [%d] but was [%d]",
			maxWindow, r.Size)
	}
	return r.prepareAfter()
}

func (r *searchRequest) prepareQuery(c *call) error {
	if isFiltered(c) {
		return r.prepareFiltered()
	}
	return r.parse(r.Query)
}

// canSort reports whether the sort is supported for the query.
func (r *searchRequest) canSort() bool {
	switch {
	case r.by == "" || r.field == "removedAt":
		return r.by == ""
	case r.field == "_seq_no":
		return r.by == "_seq_no asc " && r.After == nil
	case r.desc:
		return r.Query.Term != nil
	}
	return r.mixed || r.by == "name asc version asc "
}

// prepareAfter sets r.after from search_after, which has one value for each field of the sort.
func (r *searchRequest) prepareAfter() error {
	switch {
	case r.After == nil:
		return nil
	case r.Total || len(r.After) == 0 || len(r.After) != len(r.Sort):
		return unknown("search_after with a total, or without as many values as sort")
	case r.desc:
		r.after.name = r.Query.Term.Name
	default:
		r.after.name = missing // stays that way if search_after contains null
		if err := decode(r.After[0], &r.after.name); err != nil {
			return err
		}
	}
	return decode(r.After[len(r.After)-1], &r.after.version)
}

// compare compares keys in the order of the search. Without a sort, the order is by name and version.
func (r *searchRequest) compare(a, b key) int {
	if r.desc || r.mixed && a.name == b.name {
		a, b = b, a
	}
	return cmp.Or(strings.Compare(a.name, b.name), cmp.Compare(a.version, b.version))
}

// shown returns the key of a hit as it appears in the response.
func (r *searchRequest) shown(h hit) []any {
	k := h.key
	switch {
	case r.field == "_seq_no":
		return []any{h.seq}
	case r.desc:
		return []any{k.version}
	case k.name == missing:
		return []any{nil, k.version}
	}
	return []any{k.name, k.version}
}

// result is what a search has found.
type result struct {
	index        string
	shards       int // how many were searched
	hits         []hit
	total        int // complete only if the request asks for it
	aggregations object
}

type hit struct {
	write
	seq     int32
	summary string
	hashes  []string
}

// docValues returns those of the fields that a hit has.
func (h hit) docValues(fields []string) object {
	values := object{}
	if slices.Contains(fields, "hash") && h.hashes != nil {
		values["hash"] = h.hashes
	}
	if slices.Contains(fields, "summary") && h.summary != "" {
		values["summary"] = []string{h.summary}
	}
	return values
}

// search finds documents as of the last refresh.
func (s *Server) search(c *call) (any, error) {
	if isUnsorted(c) {
		return s.searchUnsorted(c)
	}

	r := &searchRequest{Size: 10, Total: true, SeqNo: c.query.Has("seq_no_primary_term")}
	if err := errors.Join(decode(c.body, r), r.prepare(c), r.prefer(c.query.Get("preference"))); err != nil {
		return nil, err
	}
	found, err := s.store.search(c.PathValue("index"), r)
	if err != nil {
		return nil, err
	}
	list := []any{}
	for _, h := range found.hits {
		shown := object{"_index": found.index, "_type": "_doc", "_id": h.id, "_score": 1}
		if r.Sort != nil {
			shown["_score"], shown["sort"] = nil, r.shown(h)
		}
		if r.SeqNo {
			shown["_seq_no"], shown["_primary_term"] = h.seq, primaryTerm
		}
		if values := h.docValues(r.DocValues); len(values) > 0 {
			shown["fields"] = values
		}
		if r.Stored == "_none_" {
			delete(shown, "_id")
		} else if err := s.store.show(shown, &h.write, r.Source); err != nil {
			return nil, err
		}
		list = append(list, shown)
	}
	hits := object{"max_score": nil, "hits": list}
	if r.Total {
		hits["total"] = object{"value": found.total, "relation": "eq"}
	}
	body := object{"timed_out": false, "hits": hits,
		"_shards": object{"total": found.shards, "successful": found.shards, "skipped": 0, "failed": 0}}
	if found.aggregations != nil {
		body["aggregations"] = found.aggregations
	}
	return body, nil
}

// search searches an index or an alias.
func (s *store) search(name string, r *searchRequest) (result, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	x, err := s.one(name)
	if err != nil {
		return result{}, err
	}
	if x.Unassigned {
		return result{}, missingShards(x.name)
	}
	if !x.Mapping.supports(r) {
		return result{}, unknown("a search in index [%s], without the fields", x.name)
	}
	if r.shard >= x.shards() {
		return result{}, unknown("shard %d of index [%s]", r.shard, x.name)
	}
	x.refreshIfDue(time.Now())
	found := result{index: x.name, shards: 1}
	if r.shard == allShards {
		found.shards = x.shards()
	}
	if r.Aggregations != nil && r.Aggregations.Bytes != nil {
		found.aggregations = x.sumSizes(r)
		return found, nil
	}
	if r.Aggregations != nil {
		found.aggregations = x.aggregate(r)
		return found, nil
	}
	for seq := range x.matches(r) {
		summary, summarized := x.summaries[seq]
		if summarized && r.lacks == "summary" {
			continue
		}
		if found.total++; found.total <= r.Size {
			found.hits = append(found.hits, hit{x.writes[seq], seq, summary, x.hashes[seq]})
		} else if !r.Total {
			break
		}
	}
	return found, nil
}

// matches yields the writes that meet the conditions of a search, except lacks, in its order.
func (x *index) matches(r *searchRequest) iter.Seq[int32] {
	if r.filter != nil {
		return x.inOrder(x.filtered(r), r)
	}
	if r.field == "_seq_no" {
		return x.inSequence(r)
	}
	if numbers, ok := r.Query.Terms["_seq_no"]; ok {
		return x.inOrder(x.withNumbers(numbers), r)
	}
	if r.Query.IDs != nil {
		return x.inOrder(x.withIDs(r.Query.IDs.Values), r)
	}
	return x.inOrder(x.candidates(r.conditions), r)
}

// withIDs returns the visible writes of the documents with these IDs, sorted by key.
func (x *index) withIDs(ids []string) (found []int32) {
	for _, id := range ids {
		seq, exists := x.last[id]
		if !exists {
			continue
		}

		// Searches may still see an earlier write.
		for seq >= 0 && (int(seq) >= x.visible || x.writes[seq].id != id) {
			seq--
		}
		if seq >= 0 && !x.writes[seq].deletes {
			found = append(found, seq)
		}
	}

	slices.Sort(found)
	found = slices.Compact(found)
	slices.SortFunc(found, x.byKey)
	return found
}

// supports reports whether an index has the fields that a search uses.
func (m *mapping) supports(r *searchRequest) bool {
	name, version := m.keyFields()
	switch {
	case r.field == "_seq_no":
		return true
	case r.Sort != nil && (!m.has(name, "keyword") || !m.has(version, "long") || !strings.Contains(r.by, version)):
		return false
	case r.field == "name":
		return m.has("name", "keyword") || name == "name" && r.Query.Term == nil
	case r.field == "removedAt":
		return m.has(r.field, "long")
	}
	return r.field == "" || m.has(r.field, "keyword")
}

// candidates returns the visible writes that meet the conditions, except lacks. They are sorted by key if the query
// allows a sort.
func (x *index) candidates(c conditions) []int32 {
	switch {
	case hasEntries(c.field):
		return x.withEntries(c)
	case c.field == "removedAt":
		return x.removedBefore(c)
	}
	found := x.all.visible(x, func(seq int32) int32 { return seq }, x.byKey)
	if c.names != nil {
		return x.withNames(found, c.names)
	}
	if c.field == "name" || c.field == "upload" {
		found = found[x.firstFrom(found, c.from):]
		found = found[:x.firstFrom(found, c.to)]
	}
	return found
}

// withNames returns those of the sorted writes that have one of the sorted names.
func (x *index) withNames(sorted []int32, names []string) []int32 {
	var found []int32
	for _, name := range names {
		found = append(found, sorted[x.firstFrom(sorted, name):x.firstFrom(sorted, name+"\x00")]...)
	}
	return found
}

// firstFrom returns the position of the first of the sorted writes whose name is not less than name.
func (x *index) firstFrom(sorted []int32, name string) int {
	return sort.Search(len(sorted), func(i int) bool { return x.writes[sorted[i]].name >= name })
}

// inOrder yields writes, which are sorted by key, in the order of the search, from search_after onwards.
func (x *index) inOrder(sorted []int32, r *searchRequest) iter.Seq[int32] {
	return func(yield func(int32) bool) {
		for rest := sorted[x.firstFrom(sorted, r.after.name):]; len(rest) > 0; {
			n := 1 // the number of writes to yield in reverse
			if r.desc || r.mixed {
				n = x.firstFrom(rest, x.writes[rest[0]].name+"\x00")
			}
			for _, seq := range slices.Backward(rest[:n]) {
				if (r.After == nil || r.compare(x.writes[seq].key, r.after) > 0) && !yield(seq) {
					return
				}
			}
			rest = rest[n:]
		}
	}
}
