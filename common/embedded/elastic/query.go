package elastic

import (
	"bytes"
	"encoding/json"
	"slices"
)

// query is the query of a search, or a clause of a bool query. The maps are by field.
type query struct {
	MatchAll *struct{} `json:"match_all"`
	Exists   *struct{ Field string }
	Term     *struct{ Name string }
	IDs      *struct{ Values []string }
	Terms    map[string][]string
	Range    map[string]between
	Bool     *struct {
		Filter  clauses
		Should  clauses
		MustNot clauses `json:"must_not"`
	}
}

// clauses is one query or a list of them.
type clauses []query

func (c *clauses) UnmarshalJSON(text []byte) error {
	return decode(asList(text), (*[]query)(c))
}

// asList puts a JSON value into a list, unless it is one.
func asList(text []byte) []byte {
	if bytes.HasPrefix(text, []byte("[")) {
		return text
	}
	return slices.Concat([]byte("["), text, []byte("]"))
}

// between is a range. It must include its lower bound and exclude its upper one. For _seq_no it is the reverse.
// Like Elasticsearch 9, this server does not know the older form with "from" and "to".
type between struct {
	Gt, Gte, Lt, Lte json.RawMessage // a text, a number or null
}

// conditions is a query in the form that an index uses.
type conditions struct {
	field       string   // of the range, or "" for all documents
	from, to    string   // the range of a keyword
	before      int64    // the end of the range of removedAt
	above, upTo int64    // the range of _seq_no
	exists      string   // a field that hits must have
	lacks       string   // a field that hits must not have
	names       []string // sorted; if set, they take the place of the range of names
	also        []string // entries that make a document a hit even outside the range
	except      []string // entries of removedBlobs that hits must not have
}

// add adds a query to the conditions. It returns the form of the query, in words, so that the caller can refuse
// combinations that the conditions do not express.
func (c *conditions) add(q query) (form string) {
	if q.MatchAll != nil {
		form += "all;"
	}
	if q.Exists != nil {
		form, c.exists = form+"exists "+q.Exists.Field+";", q.Exists.Field
	}
	if q.Term != nil {
		form, c.field, c.from, c.to = form+"term name;", "name", q.Term.Name, q.Term.Name+"\x00"
	}
	if q.IDs != nil {
		form += "ids;"
	}
	for field, values := range q.Terms {
		form, c.except = form+"terms "+field+";", values
		if field == "name" {
			c.field = field
			c.names = slices.Compact(slices.Sorted(slices.Values(values)))
		}
	}
	for field, b := range q.Range {
		if !c.addRange(field, b) {
			form += "other "
		}
		form += "range " + field + ";"
	}
	if q.Bool == nil {
		return form
	}
	form += "bool "
	for _, inner := range q.Bool.Filter {
		form += c.add(inner)
	}
	for _, inner := range q.Bool.Should {
		form += "or " + c.add(inner)
		c.also = c.except
		c.except = nil
	}
	for _, inner := range q.Bool.MustNot {
		var not conditions
		form += "not " + not.add(inner)
		c.lacks, c.except = not.exists, not.except
	}
	return form
}

// addRange reports whether the range is supported.
func (c *conditions) addRange(field string, b between) bool {
	c.field, c.to = field, missing
	if field == "_seq_no" {
		return c.addSequence(b)
	}
	if !isOpen(b.Gt) || !isOpen(b.Lte) {
		return false
	}
	if field == "removedAt" {
		return isOpen(b.Gte) && !isOpen(b.Lt) && decode(b.Lt, &c.before) == nil
	}
	if isOpen(b.Gte) || decode(b.Gte, &c.from) != nil {
		return false
	}
	return isOpen(b.Lt) || decode(b.Lt, &c.to) == nil
}

// parse sets the conditions, or refuses the query.
func (c *conditions) parse(q query) error {
	switch form := c.add(q); form {
	case "terms _seq_no;": // see withNumbers
	case "ids;": // see withIDs
	case "range upload;":
	case "terms name;", "bool terms name;not exists summary;", "bool term name;not exists summary;":
	case "bool range _seq_no;exists removedBlobs;", "bool range _seq_no;exists removedBlob;":
	case "exists name;":
		c.field, c.to = "name", missing
	case "exists upload;":
		c.field = "upload"
		c.to = missing
	case "bool or range blobs;or terms blobs;", "bool or range blob;or terms blob;":
	case "", "all;", "term name;", "range name;", "range blobs;", "range removedBlobs;", "range blob;",
		"range removedBlob;", "bool range name;not exists summary;",
		"bool range removedAt;not terms removedBlobs;", "range _seq_no;":
	default:
		return unknown("a query of the form [%s]", form)
	}
	if len(c.except) > maxTerms {
		return searchFailed(
			"The number of terms [%d] used in the Terms Query request has exceeded the allowed maximum of [%d]",
			len(c.except), maxTerms)
	}
	return nil
}
