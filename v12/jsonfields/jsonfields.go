// Package jsonfields keeps the fields of a JSON object that a later release has added. Decoding
// into a struct and encoding that again would erase them.
package jsonfields

import (
	"encoding/json"
	"maps"
	"strings"
)

// Unknown is a JSON object, or "" if there are no unknown fields. It is a string, so that a struct
// which contains it can be compared.
type Unknown string

// FindUnknown returns the fields of the object stored that are missing in known, the struct into
// which it was decoded.
func FindUnknown(stored []byte, known any) (Unknown, error) {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(stored, &fields); err != nil {
		return "", err
	}

	knownFields, err := fieldsOf(known)
	if err != nil {
		return "", err
	}
	for knownName := range knownFields {
		maps.DeleteFunc(fields, func(name string, _ json.RawMessage) bool {
			return strings.EqualFold(name, knownName) // as in package json
		})
	}
	if len(fields) == 0 {
		return "", nil
	}

	encoded, err := json.Marshal(fields)
	return Unknown(encoded), err
}

// Marshal encodes the struct known, and adds u to its fields.
func (u Unknown) Marshal(known any) ([]byte, error) {
	if u == "" {
		return json.Marshal(known)
	}

	var fields map[string]json.RawMessage
	if err := json.Unmarshal([]byte(u), &fields); err != nil {
		return nil, err
	}
	knownFields, err := fieldsOf(known)
	if err != nil {
		return nil, err
	}

	maps.Copy(fields, knownFields)
	return json.Marshal(fields)
}

// fieldsOf returns the fields that a struct has in JSON.
func fieldsOf(known any) (map[string]json.RawMessage, error) {
	encoded, err := json.Marshal(known)
	if err != nil {
		return nil, err
	}

	var fields map[string]json.RawMessage
	err = json.Unmarshal(encoded, &fields)
	return fields, err
}
