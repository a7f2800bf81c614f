package es

import (
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"strings"
	"time"

	"gostore/common/hash"
	"gostore/common/httpd"
	"gostore/common/names"
)

// Metadata is one version of an object.
type Metadata struct {
	Name    string            `json:"name"`
	Version int64             `json:"version"`           // starts at 1, without gaps
	Size    int64             `json:"size"`              // bytes
	Hash    string            `json:"hash"`              // base64 of SHA-256; empty if this version deletes the object
	Meta    map[string]string `json:"meta,omitempty"`    // set by the user
	Headers map[string]string `json:"headers,omitempty"` // sent with the PUT, such as Content-Type
	Added   int64             `json:"added,omitempty"`   // when, in milliseconds since 1970; 0 if unknown

	// Set only if an upload added this version.
	Upload string `json:"upload,omitempty"` // the SHA-256 of the upload's ID, which is a secret
	Pieces int    `json:"pieces,omitempty"` // number of pieces; 0 if the object is a single blob
	Blobs  []Blob `json:"-"`                // the pieces, for Create. Reads leave them out: see Client.Blobs

	Assembled bool `json:"assembled,omitempty"` // from parts: Hash is not that of the content, which is unknown

	Removed bool `json:"removed,omitempty"` // this is a tombstone: only Version, Upload and Added are set
}

// id returns the ID of the document, at most 512 bytes, which is Elasticsearch's limit.
func (m Metadata) id() string { return fmt.Sprintf("%s_%d", shorten(m.Name), m.Version) }

// shorten makes the long keys of S3 fit into an ID. It returns a name that the native API accepts unchanged. A
// longer one gets exactly one byte more than those: its beginning, padding and its hash. So does a name with a NUL,
// which proxies refuse in a URL.
func shorten(name string) string {
	if len(name) <= names.MaxBytes && !strings.Contains(name, "\x00") {
		return name
	}
	sum := hash.Of([]byte(name)).Hex()
	name = strings.ReplaceAll(name, "\x00", "~")
	start := strings.ToValidUTF8(name[:min(len(name), names.MaxBytes-len(sum))], "")
	return start + strings.Repeat("~", names.MaxBytes+1-len(start)-len(sum)) + sum
}

// Blob returns the hash of the object's content, or an error if Hash is invalid or contradicts Size.
func (m Metadata) Blob() (hash.Hash, error) {
	blob, err := hash.Parse(m.Hash)
	if err != nil || m.Size < 0 || (m.Size == 0) != (blob == hash.Of(nil)) {
		return blob, fmt.Errorf("document %q: no content of %d bytes has the hash %q", m.id(), m.Size, m.Hash)
	}
	return blob, nil
}

// Modified returns when the version was stored, in whole seconds, or the zero value if an earlier chapter stored it.
func (m Metadata) Modified() time.Time {
	at, err := http.ParseTime(m.Headers["Last-Modified"])
	if err != nil && m.Added != 0 { // stored through the native API
		at = time.UnixMilli(m.Added).Truncate(time.Second)
	}
	return at.UTC()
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
	err = json.Unmarshal(source, &m)
	isTombstone := m.Removed && m.Name == "" && strings.HasSuffix(id, m.id())
	if err != nil || m.Version < 1 || m.id() != id && !isTombstone {
		return Metadata{}, fmt.Errorf("document %q is not a version of an object: %.200s", id, source)
	}
	return m, nil
}
