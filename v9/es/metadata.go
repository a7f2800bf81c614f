package es

import (
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"strings"

	"gostore/common/hash"
	"gostore/common/httpd"
)

// Metadata is one version of an object.
type Metadata struct {
	Name    string `json:"name"`
	Version int64  `json:"version"` // starts at 1, without gaps
	Size    int64  `json:"size"`    // bytes
	Hash    string `json:"hash"`    // base64 of SHA-256; empty if this version deletes the object

	Meta    map[string]string `json:"meta,omitempty"`    // set by the user
	Headers map[string]string `json:"headers,omitempty"` // sent with the PUT, such as Content-Type

	// Set only if an upload added this version. An upload sends an object in pieces, and each piece
	// is stored as a blob.
	Upload string `json:"upload,omitempty"` // ID of the upload that has added the version
	Pieces int    `json:"pieces,omitempty"` // number of pieces; 0 if the object is a single blob
	Blobs  []Blob `json:"-"`                // the pieces, for Create; only Client.Blobs reads them

	// Removed means that this is a tombstone, the placeholder for a removed version: only Version
	// and Upload are set.
	Removed bool `json:"removed,omitempty"`
}

// id returns the ID of the version's document.
func (m Metadata) id() string {
	return versionID(m.Name, m.Version)
}

// versionID returns the ID of a version's document. It fits Elasticsearch's limit of 512 bytes.
func versionID(name string, number int64) string {
	return fmt.Sprintf("%s_%d", name, number)
}

// BlobHash returns the hash of the content, or an error if Hash is invalid or contradicts Size.
func (m Metadata) BlobHash() (hash.Hash, error) {
	blobHash, err := hash.Parse(m.Hash)
	if err != nil || !sizeFitsHash(m.Size, blobHash) {
		return hash.Hash{}, fmt.Errorf("document %q: no content of %d bytes has the hash %q", m.id(), m.Size, m.Hash)
	}
	return blobHash, nil
}

// sizeFitsHash reports whether a blob with this hash can have this size.
func sizeFitsHash(size int64, blobHash hash.Hash) bool {
	emptyHash := hash.Of(nil)
	if blobHash == emptyHash {
		return size == 0
	}
	return size > 0
}

// CheckNumber returns an error if m.Version has overflowed. No store gets that far by counting, so
// the document before it was written by hand or is damaged.
func (m Metadata) CheckNumber() error {
	if m.Version >= 0 {
		return nil
	}

	previousID := versionID(m.Name, math.MaxInt64)
	return httpd.Errorf(http.StatusInternalServerError,
		"metadata document %q has the highest possible version number: an operator must delete it", previousID)
}

// decodeVersion returns the version in a document. It returns an error if the document is not a
// version or does not match its ID.
func decodeVersion(id string, source json.RawMessage) (Metadata, error) {
	var version Metadata
	err := json.Unmarshal(source, &version)
	if err != nil || !version.matchesID(id) {
		return Metadata{}, fmt.Errorf("document %q is not a version of an object: %.200s", id, source)
	}
	return version, nil
}

// matchesID reports whether m has a valid number, and belongs in the document with this ID.
func (m Metadata) matchesID(id string) bool {
	if m.Version < 1 {
		return false
	}
	if m.Removed && m.Name == "" { // a tombstone has no name, so m.id() is only "_NUMBER"
		return strings.HasSuffix(id, m.id())
	}
	return m.id() == id
}
