package elastic

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"math"
	"slices"
	"strings"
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
func (r *searchRequest) shown(h write) []any {
	k := h.place().key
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

// docValues returns those of the fields that a write has.
func (w write) docValues(fields []string) object {
	values := object{}
	if slices.Contains(fields, "hash") && w.Hashes != nil {
		values["hash"] = w.Hashes
	}
	if slices.Contains(fields, "summary") && w.Summary != "" {
		values["summary"] = []string{w.Summary}
	}
	return values
}

// search finds documents as of the last refresh.
func (s *Server) search(c *call) (body any, err error) {
	if isUnsorted(c) {
		return s.searchUnsorted(c)
	}

	r := &searchRequest{Size: 10, Total: true, SeqNo: c.query.Has("seq_no_primary_term")}
	if err := errors.Join(decode(c.body, r), r.prepare(c), r.prefer(c.query.Get("preference"))); err != nil {
		return nil, err
	}

	err = s.store.view(c.PathValue("index"), func(x *snapshot) (err error) {
		body, err = x.search(r)
		return err
	})
	return body, err
}

// search returns the response to a search.
func (x *snapshot) search(r *searchRequest) (object, error) {
	switch {
	case x.Unassigned:
		return nil, missingShards(x.name)
	case !x.Mapping.supports(r):
		return nil, unknown("a search in index [%s], without the fields", x.name)
	case r.shard >= x.shards():
		return nil, unknown("shard %d of index [%s]", r.shard, x.name)
	}

	shards := 1
	if r.shard == allShards {
		shards = x.shards()
	}
	body := object{
		"timed_out": false,
		"hits":      object{"max_score": nil, "hits": []any{}},
		"_shards":   object{"total": shards, "successful": shards, "skipped": 0, "failed": 0},
	}

	var err error
	switch {
	case r.Aggregations == nil:
		body["hits"], err = x.hits(r)
	case r.Aggregations.Bytes != nil:
		body["aggregations"] = x.sumSizes(r)
	default:
		body["aggregations"] = x.aggregate(r)
	}
	return body, err
}

// hits returns the part of the response with the documents and their number.
func (x *snapshot) hits(r *searchRequest) (object, error) {
	list := []any{}
	total := 0
	for seq := range x.matches(r) {
		if len(list) == r.Size && !r.Total {
			break
		}
		w := x.load(seq)
		if w.Summary != "" && r.lacks == "summary" {
			continue
		}

		total++
		if len(list) < r.Size {
			hit, err := r.show(x.name, w)
			if err != nil {
				return nil, err
			}
			list = append(list, hit)
		}
	}

	hits := object{"max_score": nil, "hits": list}
	if r.Total {
		hits["total"] = object{"value": total, "relation": "eq"}
	}
	return hits, nil
}

// show returns a hit as it appears in the response.
func (r *searchRequest) show(index string, w write) (object, error) {
	hit := object{"_index": index, "_type": "_doc", "_score": 1}
	if r.Sort != nil {
		hit["_score"] = nil
		hit["sort"] = r.shown(w)
	}
	if r.SeqNo {
		hit["_seq_no"] = w.seq
		hit["_primary_term"] = primaryTerm
	}
	if values := w.docValues(r.DocValues); len(values) > 0 {
		hit["fields"] = values
	}
	if r.Stored == "_none_" {
		return hit, nil
	}

	hit["_id"] = w.ID
	return hit, r.Source.show(hit, w)
}

// matches yields the writes that meet the conditions of a search, except lacks, in its order.
func (x *snapshot) matches(r *searchRequest) iter.Seq[int64] {
	if r.filter != nil {
		return r.inOrder(x.filtered(r))
	}
	if r.field == "_seq_no" {
		return x.inSequence(r)
	}
	if r.field == removedAt { // such a search has no sort
		return slices.Values(x.removedBefore(r.conditions))
	}
	return r.inOrder(x.candidates(r))
}

// withIDs returns the visible writes to the documents with these IDs.
func (x *snapshot) withIDs(ids []string) (found []int64) {
	for _, id := range ids {
		last := x.ids.get([]byte(id))
		if last == nil {
			continue
		}

		// Searches may still see an earlier write.
		seq := new(decodeNumber(last))
		for seq != nil && *seq >= x.visible {
			seq = x.load(*seq).Previous
		}
		if seq != nil {
			found = append(found, *seq)
		}
	}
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

// candidates yields the visible documents that meet the conditions, except lacks, in the order of their places. It may
// leave out those before search_after.
func (x *snapshot) candidates(r *searchRequest) iter.Seq[place] {
	if numbers, ok := r.Query.Terms["_seq_no"]; ok {
		return x.placesOf(x.withNumbers(numbers))
	}

	switch {
	case r.Query.IDs != nil:
		return x.placesOf(x.withIDs(r.Query.IDs.Values))
	case hasEntries(r.field):
		return x.placesOf(x.withEntries(r.conditions))
	case r.names != nil:
		return x.withNames(r)
	case r.field == "name" || r.field == "upload":
		return x.between(r.start(r.from), r.to)
	}
	return x.between(r.start(""), missing+"\x00")
}

// withNames yields the visible documents that have one of the names in a search.
func (x *snapshot) withNames(r *searchRequest) iter.Seq[place] {
	return func(yield func(place) bool) {
		for _, name := range r.names {
			for p := range x.between(r.start(name), name+"\x00") {
				if !yield(p) {
					return
				}
			}
		}
	}
}

// start returns the first key that a search needs, of the names from one onwards.
func (r *searchRequest) start(name string) key {
	if r.After == nil || r.after.name < name {
		return key{name, math.MaxInt64}
	}
	if r.desc || r.mixed {
		return r.after
	}
	return key{r.after.name, math.MaxInt64}
}

// inOrder yields the writes at some sorted places in the order of the search, from search_after onwards.
func (r *searchRequest) inOrder(places iter.Seq[place]) iter.Seq[int64] {
	if !r.desc && !r.mixed {
		places = oldestFirst(places)
	}

	return func(yield func(int64) bool) {
		for p := range places {
			isAfter := r.After == nil || r.compare(p.key, r.after) > 0
			if isAfter && !yield(p.seq) {
				return
			}
		}
	}
}

// oldestFirst reverses the sorted places of each name.
func oldestFirst(places iter.Seq[place]) iter.Seq[place] {
	return func(yield func(place) bool) {
		var ofOneName []place
		flush := func() bool {
			for _, p := range slices.Backward(ofOneName) {
				if !yield(p) {
					return false
				}
			}
			ofOneName = ofOneName[:0]
			return true
		}

		for p := range places {
			isNewName := len(ofOneName) > 0 && ofOneName[0].name != p.name
			if isNewName && !flush() {
				return
			}
			ofOneName = append(ofOneName, p)
		}
		flush()
	}
}
