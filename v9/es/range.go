package es

// rangeQuery selects the documents in which a field lies within bounds. A nil bound is open.
//
// The library's RangeQuery sends "from" and "to", which Elasticsearch 9 refuses.
type rangeQuery struct {
	Field   string `json:"-"`
	Above   any    `json:"gt,omitempty"`
	AtLeast any    `json:"gte,omitempty"`
	Below   any    `json:"lt,omitempty"`
	AtMost  any    `json:"lte,omitempty"`
}

// Source returns the query in the form that is sent as JSON. It implements elastic.Query.
func (q rangeQuery) Source() (any, error) {
	boundsByField := map[string]rangeQuery{q.Field: q}
	return map[string]any{"range": boundsByField}, nil
}
