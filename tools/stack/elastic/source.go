package elastic

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
)

// sourceFilter says which part of a source a response shows. The zero value shows all of it.
type sourceFilter struct {
	Excludes []string // top-level fields
	none     bool
}

func (f *sourceFilter) UnmarshalJSON(text []byte) error {
	if f.none = string(text) == "false"; f.none || string(text) == "true" {
		return nil
	}
	type plain sourceFilter // without this method
	return decode(text, (*plain)(f))
}

// show adds the source of a write to a response. The caller does not hold the lock, because a large document takes
// a while.
func (s *store) show(body object, w *write, f sourceFilter) error {
	if f.none {
		return nil
	}
	if slices.ContainsFunc(f.Excludes, func(field string) bool { return strings.ContainsAny(field, ".*") }) {
		return unknown("how to exclude %v", f.Excludes)
	}
	r, err := s.log.read(w.at, w.size)
	if err == nil {
		body["_source"], err = without(r.Source, f.Excludes)
	}
	return err
}

// without removes fields from a source from the log, which is a compact JSON object. The others stay in order.
func without(source json.RawMessage, fields []string) (json.RawMessage, error) {
	if !slices.ContainsFunc(fields, func(field string) bool { return bytes.Contains(source, []byte(field)) }) {
		return source, nil
	}
	var rest [][]byte
	var value json.RawMessage
	decoder := json.NewDecoder(bytes.NewReader(source))
	_, _ = decoder.Token() // the opening brace
	for start := int64(1); decoder.More(); start = decoder.InputOffset() + 1 {
		token, err := decoder.Token()
		if err == nil {
			err = decoder.Decode(&value)
		}
		if err != nil {
			return nil, err
		}
		if name, _ := token.(string); !slices.Contains(fields, name) {
			rest = append(rest, source[start:decoder.InputOffset()])
		}
	}
	return slices.Concat([]byte("{"), bytes.Join(rest, []byte(",")), []byte("}")), nil
}
