package protocol

import (
	"fmt"
	"net/http"

	"gostore/chapter12/es"
	"gostore/common/hash"
	"gostore/common/httpd"
)

// ParsePut returns the version that a request's headers announce, with its hash but without a number.
// It does not read the body.
func ParsePut(r *http.Request) (es.Metadata, error) {
	version, err := ParseMetadata(r)
	if err != nil {
		return es.Metadata{}, err
	}

	blobHash, err := hash.FromHeader(r.Header)
	if err != nil {
		return es.Metadata{}, err
	}
	if err := checkEmptyHash(r.ContentLength, blobHash); err != nil {
		return es.Metadata{}, err
	}

	version.Hash = blobHash.String()
	return version, nil
}

// ParseMetadata returns the version that a request adds, without its number and hash.
func ParseMetadata(r *http.Request) (es.Metadata, error) {
	name, number, err := ParseTarget(r)
	if err != nil {
		return es.Metadata{}, err
	}
	if number > 0 { // versions never change
		return es.Metadata{}, httpd.Errorf(http.StatusBadRequest, "%s takes no version: it adds one", r.Method)
	}
	if err := httpd.NoPartialPut(r); err != nil {
		return es.Metadata{}, err
	}
	if err := refuseLock(r.Header); err != nil {
		return es.Metadata{}, err
	}
	if r.ContentLength < 0 {
		return es.Metadata{}, errNoLength
	}

	headers, err := ContentHeaders(r.Header)
	if err != nil {
		return es.Metadata{}, err
	}
	meta, err := userMeta(r.Header)
	if err != nil {
		return es.Metadata{}, err
	}

	version := es.Metadata{
		Name:    name,
		Size:    r.ContentLength,
		Headers: headers,
		Meta:    meta,
	}
	return version, nil
}

var errNoLength = httpd.Errorf(http.StatusLengthRequired,
	"send a Content-Length: the length of the body must be known in advance")

// checkEmptyHash returns an error if the size says that a body is empty and the hash says that it
// is not, or the other way round.
func checkEmptyHash(size int64, blobHash hash.Hash) error {
	emptyBySize := size == 0
	emptyByHash := blobHash == hash.Of(nil)
	if emptyBySize != emptyByHash {
		return fmt.Errorf("%w: no body of %d bytes has %s", hash.ErrMismatch, size, blobHash)
	}
	return nil
}
