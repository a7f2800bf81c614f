package elastic

import (
	"cmp"
	"encoding/json"
	"errors"
	"slices"
	"sort"
	"strings"
	"time"
)

// searchRequest is the body of a search.
type searchRequest struct {
	Query struct {
		MatchAll *struct{} `json:"match_all"`
		Exists   *struct{ Field string }
		Term     *struct{ Name string }
		Terms    map[string][]string // by field
		Range    *struct{ Name *between }
	}
	Sort  []map[string]struct{ Order string }
	After []json.RawMessage `json:"search_after"`
	Size  int
	Total bool `json:"track_total_hits"`

	field    string // of a terms query
	exists   string // the field of an exists query
	desc     bool
	mixed    bool // names ascend, and the versions of each name descend
	byUpload bool // the order is by upload and number
	after    key
}

// between is a range of names. It must include its lower bound and exclude its upper one.
type between struct {
	From, To     *string
	IncludeLower bool `json:"include_lower"`
	IncludeUpper bool `json:"include_upper"`
}

func (b *between) isSupported() bool {
	return b != nil && b.From != nil && b.IncludeLower && (b.To == nil || !b.IncludeUpper)
}

// count returns how many conditions are true.
func count(conditions ...bool) int {
	return len(slices.DeleteFunc(conditions, func(is bool) bool { return !is }))
}

// prepare checks the request and sets the fields that are not in its body.
func (r *searchRequest) prepare() error {
	q := r.Query
	for field := range q.Terms {
		r.field = field
	}
	if q.Exists != nil {
		r.exists = q.Exists.Field
	}
	by := ""
	for _, item := range r.Sort {
		for field, how := range item {
			by += field + " " + how.Order + " "
		}
	}
	r.after.name = missing // stays that way if search_after contains null
	r.desc, r.mixed, r.byUpload = by == "version desc ", by == "name asc version desc ", by == "upload asc number asc "
	switch {
	case count(q.MatchAll != nil, q.Exists != nil, q.Term != nil, q.Terms != nil, q.Range != nil) > 1:
		return unknown("a query with several parts")
	case by != "" && by != "name asc version asc " && !r.desc && !r.mixed && !r.byUpload, r.desc && q.Term == nil:
		return unknown("how to sort this by [%s]", by)
	case q.Range != nil && !q.Range.Name.isSupported():
		return unknown("a range like this")
	case q.Exists != nil && r.exists != "name" && r.exists != "hash":
		return unknown("whether [%s] exists", r.exists)
	case r.Size < 0:
		return unknown("a size of %d", r.Size)
	case r.Size > maxWindow:
		return searchFailed("Result window is too large, from + size must be less than or equal to: [%d] but was [%d]",
			maxWindow, r.Size)
	case q.Terms != nil && (len(q.Terms) != 1 || r.field != "hash" && r.field != "removedHash"):
		return unknown("terms of a field other than hash or removedHash")
	case len(q.Terms[r.field]) > maxTerms:
		return searchFailed(
			"The number of terms [%d] used in the Terms Query request has exceeded the allowed maximum of [%d]",
			len(q.Terms[r.field]), maxTerms)
	}
	return r.prepareAfter()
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
func (r *searchRequest) shown(k key) []any {
	switch {
	case r.desc:
		return []any{k.version}
	case k.name == missing:
		return []any{nil, k.version}
	}
	return []any{k.name, k.version}
}

// search finds documents as of the last refresh.
func (s *Server) search(c *call) (any, error) {
	r := &searchRequest{Size: 10, Total: true} // by default
	if err := errors.Join(decode(c.body, r), r.prepare()); err != nil {
		return nil, err
	}
	index, hits, err := s.store.search(c.PathValue("index"), r)
	if err != nil {
		return nil, err
	}
	list := []any{}
	for _, h := range hits[:min(len(hits), r.Size)] {
		read, err := s.store.log.read(h.at, h.size)
		if err != nil {
			return nil, err
		}
		shown := object{"_index": index, "_type": "_doc", "_id": read.ID, "_score": 1, "_source": read.Source}
		if r.Sort != nil {
			shown["_score"], shown["sort"] = nil, r.shown(h.key)
		}
		list = append(list, shown)
	}
	found := object{"max_score": nil, "hits": list}
	if r.Total {
		found["total"] = object{"value": len(hits), "relation": "eq"}
	}
	return object{"timed_out": false, "hits": found,
		"_shards": object{"total": 1, "successful": 1, "skipped": 0, "failed": 0}}, nil
}

// search searches an index or an alias. It also returns the name of the index.
func (s *store) search(name string, r *searchRequest) (index string, hits []write, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	x, err := s.one(name)
	if err != nil {
		return "", nil, err
	}
	x.refreshIfDue(time.Now())
	hits, err = x.search(r)
	return x.name, hits, err
}

// search returns sorted hits. If the request asks for their total, it returns all of them.
func (x *index) search(r *searchRequest) (hits []write, err error) {
	if !x.Mapping.supports(r) {
		return nil, unknown("a search in index [%s], without the fields", x.name)
	}
	for _, seq := range x.candidates(r) {
		if len(hits) == r.Size && !r.Total {
			break
		}
		if x.sees(seq) && (r.exists != "hash" || x.writes[seq].hasHash) {
			hits = append(hits, x.writes[seq])
		}
	}
	return hits, nil
}

// supports reports whether an index has the fields that a search uses.
func (m *mapping) supports(r *searchRequest) bool {
	q := r.Query
	switch {
	case q.Terms != nil && !m.has(r.field, "keyword"):
		return false
	case m.isOfRecords():
		return q.Term == nil && q.Range == nil && r.exists != "name" && (r.Sort == nil || r.byUpload)
	case r.Sort != nil:
		return m.has("name", "keyword") && m.has("version", "long") && !r.byUpload
	}
	return q.Term == nil || m.has("name", "keyword")
}

// candidates returns the writes that match the query, in the order of the search, from search_after onwards.
func (x *index) candidates(r *searchRequest) []int32 {
	var found []int32
	if r.Query.Terms != nil {
		found = x.withTerms(r.field, r.Query.Terms[r.field])
	} else {
		found = x.sort()
	}
	keyAt := func(i int) key { return x.writes[found[i]].key }
	from := func(name string) int {
		return sort.Search(len(found), func(i int) bool { return keyAt(i).name >= name })
	}
	switch q := r.Query; {
	case r.exists == "name":
		found = found[:from(missing)]
	case q.Term != nil:
		found = found[from(q.Term.Name):from(q.Term.Name+"\x00")]
	case q.Range != nil:
		found = found[from(*q.Range.Name.From):]
		found = found[:from(*cmp.Or(q.Range.Name.To, new(missing)))]
	}
	switch {
	case r.mixed:
		found = x.newestFirst(found, r)
	case r.desc:
		found = slices.Clone(found)
		slices.Reverse(found)
	}
	if r.After != nil {
		found = found[sort.Search(len(found), func(i int) bool { return r.compare(keyAt(i), r.after) > 0 }):]
	}
	return found
}

// newestFirst returns the writes from the name in r.after onwards, with the newest version of each name first. It stops
// when it has enough for the search.
func (x *index) newestFirst(sorted []int32, r *searchRequest) (found []int32) {
	nameAt := func(i int) string { return x.writes[sorted[i]].name }
	from := sort.Search(len(sorted), func(i int) bool { return nameAt(i) >= r.after.name })
	for visible := 0; from < len(sorted) && visible <= r.Size; {
		to := from + sort.Search(len(sorted)-from, func(i int) bool { return nameAt(from+i) > nameAt(from) })
		for i := to - 1; i >= from; i-- {
			found = append(found, sorted[i])
			if x.sees(sorted[i]) && r.compare(x.writes[sorted[i]].key, r.after) > 0 {
				visible++
			}
		}
		from = to
	}
	return found
}

// withTerms returns the writes that have one of the values in a field, sorted by key.
func (x *index) withTerms(field string, values []string) (found []int32) {
	for _, value := range values {
		found = append(found, x.byTerm[termOf(field, value)]...)
	}
	slices.SortFunc(found, x.byKey)
	return slices.Compact(found)
}
