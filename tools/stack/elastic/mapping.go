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
	known := strings.Fields("dynamic=<nil> dynamic=false type=keyword type=long " +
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

// isOfRecords reports whether the index has the records of uploads, and not versions.
func (m *mapping) isOfRecords() bool {
	return m.has("upload", "keyword") && m.has("number", "long") && !m.has("name", "keyword")
}

// read returns the key of an accepted document and the terms of its fields hash and removedHash.
func (m *mapping) read(source []byte) (k key, terms []term, hasHash bool) {
	var d struct{ Name, Version, Upload, Number, Hash, RemovedHash json.RawMessage }
	_ = json.Unmarshal(source, &d) // without a source all fields are missing
	k = key{missing, math.MaxInt64}
	if m.isOfRecords() {
		d.Name, d.Version = d.Upload, d.Number
	}
	if names, _ := texts(d.Name); len(names) > 0 && (m.has("name", "keyword") || m.isOfRecords()) {
		k.name = names[0]
	}
	if versions, _ := texts(d.Version); len(versions) > 0 && (m.has("version", "long") || m.isOfRecords()) {
		k.version, _ = strconv.ParseInt(versions[0], 10, 64) // it was accepted
	}
	for field, value := range map[string]json.RawMessage{"hash": d.Hash, "removedHash": d.RemovedHash} {
		if value == nil || !m.has(field, "keyword") {
			continue
		}
		hashes, _ := texts(value)
		for _, hash := range hashes {
			terms, hasHash = append(terms, termOf(field, hash)), hasHash || field == "hash"
		}
	}
	return k, terms, hasHash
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
			_, err := strconv.ParseInt(text, 10, 64)
			ok = ok && (kind != "long" || err == nil)
		}
		if !ok {
			return badRequest("mapper_parsing_exception", "failed to parse field [%s] of type [%v]: %.100s", name, kind, value)
		}
	}
	return nil
}
