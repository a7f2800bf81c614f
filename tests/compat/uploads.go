package compat

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
)

// ending is what a later release adds to each unfinished upload.
const ending = "the end, after the upgrade"

// tusUpload is a resumable upload that lacks only the ending.
type tusUpload struct {
	Path   string   `json:"path"`
	Offset int      `json:"offset"`
	Pieces []string `json:"pieces"` // their hashes, in hexadecimal
	SHA256 string   `json:"sha256"` // of the complete object
}

// beginTus leaves an upload with a full piece and a short one.
func (s store) beginTus() tusUpload {
	body := repetitive(twoPieces)
	complete := slices.Concat(body, []byte(ending))

	begun := s.must("POST /objects/unfinished", nil,
		"Tus-Resumable", "1.0.0", "Upload-Length", strconv.Itoa(len(complete)), "Upload-Metadata", "color Ymx1ZQ==")
	path := begun.Header.Get("Location")
	s.patch(path, 0, body)

	return tusUpload{Path: path, Offset: len(body), Pieces: pieceHashes(body), SHA256: digest(complete)}
}

// finishTus fails unless the upload goes on where it had stopped.
func (s store) finishTus(u tusUpload) {
	head := s.must("HEAD "+u.Path, nil, "Tus-Resumable", "1.0.0")
	require.Equal(s.t, strconv.Itoa(u.Offset), head.Header.Get("Upload-Offset"))
	s.patch(u.Path, u.Offset, []byte(ending))

	got := s.must("GET /objects/unfinished", nil)
	require.Equal(s.t, u.SHA256, digest(got.Body))
	require.Equal(s.t, "blue", got.Header.Get("X-Object-Meta-Color"))

	version := jsonFacts(s.t, s.must("GET /versions/unfinished", nil).Body)
	require.Equal(s.t, u.SHA256, version[".hash"], "the hash did not continue from its saved state")
}

func (s store) patch(path string, offset int, body []byte) {
	s.must("PATCH "+path, body, "Tus-Resumable", "1.0.0", "Upload-Offset", strconv.Itoa(offset),
		"Content-Type", "application/offset+octet-stream")
}

// pieceHashes returns the hashes of the blobs into which the store cuts a body, in hexadecimal.
func pieceHashes(body []byte) []string {
	var hashes []string
	for piece := range slices.Chunk(body, pieceSize) {
		hashes = append(hashes, hash.Of(piece).Hex())
	}
	return hashes
}

// multipartUpload is an upload that lacks only its second part, the ending.
type multipartUpload struct {
	Path      string `json:"path"`      // with the query
	FirstPart string `json:"firstPart"` // its entry in the list that completes the upload
	SHA256    string `json:"sha256"`    // of the complete object
}

// beginMultipart leaves an upload with checksums, metadata, and a part of two pieces.
func (s store) beginMultipart() multipartUpload {
	body := repetitive(twoPieces)
	complete := slices.Concat(body, []byte(ending))

	s.must("PUT /unfinished", nil)
	path := s.beginUpload("/unfinished/key", "X-Amz-Checksum-Algorithm", "SHA256", "X-Amz-Meta-Color", "blue")
	return multipartUpload{Path: path, FirstPart: s.putPart(path, 1, body), SHA256: digest(complete)}
}

// finishMultipart fails unless a new part and the old one make up the object.
func (s store) finishMultipart(u multipartUpload) {
	s.complete(u.Path, u.FirstPart+s.putPart(u.Path, 2, []byte(ending)))

	got := s.must("GET /unfinished/key", nil)
	require.Equal(s.t, u.SHA256, digest(got.Body))
	require.Equal(s.t, "blue", got.Header.Get("X-Amz-Meta-Color"))
}

// putPart stores a part with its checksum, and returns its entry in the list that completes the upload.
func (s store) putPart(upload string, number int, body []byte) string {
	const entry = "<Part><PartNumber>%d</PartNumber><ETag>%s</ETag><ChecksumSHA256>%s</ChecksumSHA256></Part>"

	got := s.must(fmt.Sprintf("PUT %s&partNumber=%d", upload, number), body, "X-Amz-Checksum-Sha256", digest(body))
	return fmt.Sprintf(entry, number, got.Header.Get("ETag"), digest(body))
}
