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
	Includes []string // if set, only these
	none     bool
}

func (f *sourceFilter) UnmarshalJSON(text []byte) error {
	if f.none = string(text) == "false"; f.none || string(text) == "true" {
		return nil
	}
	type plain sourceFilter // without this method
	return decode(text, (*plain)(f))
}

// show adds a copy of a write's source to a response.
func (f sourceFilter) show(body object, w write) error {
	if f.none {
		return nil
	}
	fields := slices.Concat(f.Excludes, f.Includes)
	if slices.ContainsFunc(fields, func(field string) bool { return strings.ContainsAny(field, ".*") }) {
		return unknown("how to filter by %v", fields)
	}

	source, err := f.apply(w.source)
	body["_source"] = slices.Clone(source)
	return err
}

func (f sourceFilter) shows(field string) bool {
	isIncluded := f.Includes == nil || slices.Contains(f.Includes, field)
	return isIncluded && !slices.Contains(f.Excludes, field)
}

// apply removes fields from a stored source, which is a compact JSON object. The others stay in order.
func (f sourceFilter) apply(source json.RawMessage) (json.RawMessage, error) {
	mayHave := func(field string) bool { return bytes.Contains(source, []byte(field)) }
	if f.Includes == nil && !slices.ContainsFunc(f.Excludes, mayHave) {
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
		if name, _ := token.(string); f.shows(name) {
			rest = append(rest, source[start:decoder.InputOffset()])
		}
	}
	return slices.Concat([]byte("{"), bytes.Join(rest, []byte(",")), []byte("}")), nil
}
