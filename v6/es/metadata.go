package es

import (
	"encoding/json"
	"fmt"
	"math"
	"net/http"

	"gostore/common/hash"
	"gostore/common/httpd"
)

// Metadata is one version of an object.
type Metadata struct {
	Name    string            `json:"name"`
	Version int64             `json:"version"`           // starts at 1, without gaps
	Size    int64             `json:"size"`              // bytes
	Hash    string            `json:"hash"`              // base64 of SHA-256; empty if this version deletes the object
	Meta    map[string]string `json:"meta,omitempty"`    // set by the user
	Headers map[string]string `json:"headers,omitempty"` // sent with the PUT, such as Content-Type

	// Set only if an upload added this version.
	Upload string `json:"upload,omitempty"` // the SHA-256 of the upload's ID, which is a secret
	Pieces int    `json:"pieces,omitempty"` // number of pieces; 0 if the object is a single blob
	Blobs  []Blob `json:"-"`                // the pieces, for Create. Reads leave them out: see Client.Blobs
}

// id returns the ID of the document, at most 512 bytes, which is Elasticsearch's limit.
func (m Metadata) id() string { return fmt.Sprintf("%s_%d", m.Name, m.Version) }

// Blob returns the hash of the object's content, or an error if Hash is invalid or contradicts Size.
func (m Metadata) Blob() (hash.Hash, error) {
	blob, err := hash.Parse(m.Hash)
	if err != nil || m.Size < 0 || (m.Size == 0) != (blob == hash.Of(nil)) {
		return blob, fmt.Errorf("document %q: no content of %d bytes has the hash %q", m.id(), m.Size, m.Hash)
	}
	return blob, nil
}

// CheckNumber returns an error if m.Version has overflowed. No store gets that far by counting, so the document before
// it was written by hand or is damaged.
func (m Metadata) CheckNumber() error {
	if m.Version >= 0 {
		return nil
	}
	return httpd.Errorf(http.StatusInternalServerError,
		"metadata document %q has the highest possible version number: an operator must delete it",
		Metadata{Name: m.Name, Version: math.MaxInt64}.id())
}

// decode returns the version in a document. It returns an error if the document is not a version or does not match its
// ID.
func decode(id string, source json.RawMessage) (m Metadata, err error) {
	if err := json.Unmarshal(source, &m); err != nil || m.Version < 1 || m.id() != id {
		return Metadata{}, fmt.Errorf("document %q is not a version of an object: %.200s", id, source)
	}
	return m, nil
}
