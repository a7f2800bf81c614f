package buckets

import (
	"encoding/json"
	"fmt"
	"reflect"

	"gostore/chapter12/jsonfields"
)

// allBuckets is the content of the document. Each bucket stays in JSON, because it may have fields
// of a later release, which a change must not erase.
type allBuckets struct {
	Buckets map[string]json.RawMessage `json:"buckets"`
}

// decode returns the settings that this release knows.
func (a allBuckets) decode() (map[string]Bucket, error) {
	all := make(map[string]Bucket, len(a.Buckets))
	for name, stored := range a.Buckets {
		var bucket Bucket
		if err := json.Unmarshal(stored, &bucket); err != nil {
			return nil, fmt.Errorf("decode the bucket %q: %w", name, err)
		}
		all[name] = bucket
	}
	return all, nil
}

// with returns the content of the document after its buckets were replaced by all.
func (s snapshot) with(all map[string]Bucket) (allBuckets, error) {
	content := allBuckets{Buckets: make(map[string]json.RawMessage, len(all))}
	for name, bucket := range all {
		encoded, err := s.encode(name, bucket)
		if err != nil {
			return allBuckets{}, fmt.Errorf("encode the bucket %q: %w", name, err)
		}
		content.Buckets[name] = encoded
	}
	return content, nil
}

// encode returns a bucket in JSON. If s has the same bucket, its unknown fields stay.
func (s snapshot) encode(name string, bucket Bucket) (json.RawMessage, error) {
	before := s.buckets[name]
	if !before.Is(bucket) {
		return json.Marshal(bucket)
	}

	stored := s.content.Buckets[name]
	if reflect.DeepEqual(before, bucket) {
		return stored, nil
	}

	others, err := jsonfields.FindUnknown(stored, before)
	if err != nil {
		return nil, err
	}
	return others.Marshal(bucket)
}
