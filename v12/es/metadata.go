package es

import (
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"strings"
	"time"

	"github.com/olivere/elastic/v7"

	"gostore/common/hash"
	"gostore/common/httpd"
	"gostore/common/names"
)

// Metadata is one version of an object.
type Metadata struct {
	Name    string `json:"name"`
	Version int64  `json:"version"` // starts at 1, without gaps
	Size    int64  `json:"size"`    // bytes
	Hash    string `json:"hash"`    // base64 of SHA-256; empty if this version deletes the object

	Meta    map[string]string `json:"meta,omitempty"`    // set by the user
	Headers map[string]string `json:"headers,omitempty"` // sent with the PUT, such as Content-Type

	Added int64 `json:"added,omitempty"` // when, in milliseconds since 1970; 0 if unknown

	// Set only if an upload added this version. An upload sends an object in pieces, and each piece
	// is stored as a blob.
	Upload string `json:"upload,omitempty"` // ID of the upload that has added the version
	Pieces int    `json:"pieces,omitempty"` // number of pieces; 0 if the object is a single blob
	Blobs  []Blob `json:"-"`                // the pieces, for Create; only Client.Blobs reads them

	// Assembled means that the object was joined from the parts of a multipart upload. Hash is then
	// not the hash of the content, which is unknown.
	Assembled bool `json:"assembled,omitempty"`

	// Removed means that this is a tombstone, the placeholder for a removed version: only Version,
	// Upload, Added and RemovedTime are set.
	Removed     bool  `json:"removed,omitempty"`
	RemovedTime int64 `json:"removedTime,omitempty"` // in milliseconds since 1970; 0 if unknown

	// Set only by VersionForSwap.
	isForSwap bool
	read      *elastic.GetResult // the version's document; nil once a swap has lost against it
}

// id returns the ID of the version's document.
func (m Metadata) id() string {
	return versionID(m.Name, m.Version)
}

// versionID returns the ID of a version's document. It fits Elasticsearch's limit of 512 bytes.
func versionID(name string, number int64) string {
	return fmt.Sprintf("%s_%d", shortenName(name), number)
}

// shortenName makes the long keys of S3 fit into an ID. A name that the native API accepts stays
// unchanged. A longer one becomes its beginning, padding and its hash. So does a name with a NUL,
// which proxies refuse in a URL.
func shortenName(name string) string {
	if len(name) <= names.MaxBytes && !strings.Contains(name, "\x00") {
		return name
	}

	hexHash := hash.Of([]byte(name)).Hex()
	maxStart := names.MaxBytes - len(hexHash)

	start := strings.ReplaceAll(name, "\x00", "~")
	if len(start) > maxStart {
		start = start[:maxStart]
	}
	start = strings.ToValidUTF8(start, "") // the cut may have split a character

	// The result is one byte longer than any unchanged name, so it cannot collide with one.
	padding := strings.Repeat("~", maxStart-len(start)+1)
	return start + padding + hexHash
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

// Modified returns when the version was stored, in whole seconds, or the zero value if an earlier
// chapter stored it.
func (m Metadata) Modified() time.Time {
	if modified, err := http.ParseTime(m.Headers["Last-Modified"]); err == nil {
		return modified.UTC()
	}
	if m.Added != 0 { // stored through the native API, which does not set that header
		return time.UnixMilli(m.Added).Truncate(time.Second).UTC()
	}
	return time.Time{}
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

// decodeVersion returns the version in a document. It returns ErrDamaged if the document is not a
// version or does not match its ID.
func decodeVersion(id string, source json.RawMessage) (Metadata, error) {
	var version Metadata
	err := json.Unmarshal(source, &version)
	if err != nil || !version.matchesID(id) {
		return Metadata{}, fmt.Errorf("document %q is %w: %.200s", id, ErrDamaged, source)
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
