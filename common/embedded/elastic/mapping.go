package elastic

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
)

// mapping describes the fields of documents. Fields of type keyword and long are checked. All others are only
// stored.
type mapping struct {
	Dynamic    any               `json:"dynamic,omitempty"`
	Properties map[string]object `json:"properties,omitempty"`
	Meta       object            `json:"_meta,omitempty"`
}

// with returns a copy of m with the fields and options of other added.
func (m mapping) with(other mapping) mapping {
	fields := map[string]object{}
	maps.Copy(fields, m.Properties)
	maps.Copy(fields, other.Properties)
	m.Properties = fields
	if other.Dynamic != nil {
		m.Dynamic = fmt.Sprint(other.Dynamic) // the real server returns a string
	}
	if other.Meta != nil {
		m.Meta = other.Meta
	}
	return m
}

// check refuses options that this server does not support.
func (m *mapping) check() error {
	known := strings.Fields("dynamic=<nil> dynamic=false type=keyword type=long type=binary doc_values=true " +
		"type=integer type=text index=true fielddata=true") // the mapping in the book has these four
	for _, field := range append(slices.Collect(maps.Values(m.Properties)), object{"dynamic": m.Dynamic}) {
		for option, value := range field {
			text := fmt.Sprint(option, "=", value) // the string "true" is allowed too
			if !slices.Contains(known, text) {
				return unknown("a mapping with %s", text)
			}
		}
	}
	return nil
}

// has reports whether a search can use a field.
func (m *mapping) has(name, kind string) bool { return m.Properties[name]["type"] == kind }

// key holds the fields that documents are sorted by, in this order. Records of uploads have their upload and number
// in it.
type key struct {
	name    string // the constant missing if there is none
	version int64  // math.MaxInt64 if there is none
}

const missing = "\xff" // after all texts, which are UTF-8

// keyFields returns the fields of the key. They depend on whether the index has versions or the records of uploads.
func (m *mapping) keyFields() (name, version string) {
	if m.has("upload", "keyword") && !m.has("name", "keyword") {
		return "upload", "number"
	}
	return "name", "version"
}

// indexed holds the values of a document that searches use.
type indexed struct {
	key
	entries map[string][]string // by field
	summary []string            // at most one value
	size    int64
	hashes  []string // sorted, without duplicates
}

// read returns the values of an accepted document. It ignores fields that are not mapped yet.
func (m *mapping) read(source []byte) indexed {
	var document map[string]json.RawMessage
	_ = json.Unmarshal(source, &document) // without a source all fields are missing
	values := func(field, kind string) (list []string) {
		if document[field] != nil && m.has(field, kind) {
			list, _ = texts(document[field])
		}
		return list
	}
	d := indexed{key: key{missing, math.MaxInt64}, entries: map[string][]string{}}
	d.summary = values("summary", "binary")
	d.hashes = slices.Compact(slices.Sorted(slices.Values(values("hash", "keyword"))))
	name, version := m.keyFields()
	if names := values(name, "keyword"); len(names) > 0 {
		d.name = names[0]
	}
	if versions := values(version, "long"); len(versions) > 0 {
		d.version, _ = strconv.ParseInt(versions[0], 10, 64) // it was accepted
	}
	if sizes := values("size", "long"); len(sizes) > 0 {
		d.size, _ = strconv.ParseInt(sizes[0], 10, 64) // it was accepted
	}
	if times := values(removedAt, "long"); len(times) > 0 {
		at, _ := strconv.ParseInt(times[0], 10, 64) // it was accepted
		d.entries[removedAt] = []string{timeEntry(at)}
	}
	for field := range document {
		if !hasEntries(field) {
			continue
		}
		if list := values(field, "keyword"); len(list) > 0 {
			slices.Sort(list)
			d.entries[field] = slices.Compact(list)
		}
	}
	return d
}

// texts converts a value to text. A list has one text per item, and null has none. ok is false for objects and nested
// lists.
func texts(value json.RawMessage) (list []string, ok bool) {
	decoder := json.NewDecoder(bytes.NewReader(value))
	decoder.UseNumber()
	var parsed any
	_ = decoder.Decode(&parsed) // a missing value counts as null
	items, isList := parsed.([]any)
	if !isList && parsed != nil {
		items = []any{parsed}
	}
	for _, item := range items {
		switch item.(type) {
		case string, json.Number, bool:
			list = append(list, fmt.Sprint(item))
		default:
			return nil, false
		}
	}
	return list, true
}

// accept returns an error if a document does not fit the mapping.
func (m *mapping) accept(source []byte) error {
	var document map[string]json.RawMessage
	if err := json.Unmarshal(source, &document); err != nil || document == nil {
		return badRequest("mapper_parsing_exception", "failed to parse")
	}
	for name, value := range document {
		kind := m.Properties[name]["type"]
		if kind != "keyword" && kind != "long" {
			continue
		}
		list, ok := texts(value)
		for _, text := range list {
			if kind == "long" {
				_, err := strconv.ParseInt(text, 10, 64)
				ok = ok && err == nil
			}
		}
		if !ok {
			return badRequest("mapper_parsing_exception", "failed to parse field [%s] of type [%v]: %.100s", name, kind, value)
		}
	}
	return nil
}
