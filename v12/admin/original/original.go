// Package original cuts the original file of a version into the version's blobs.
//
// The same file becomes other blobs if another client uploads it, because clients cut it at other
// places. But a version lists the size and the hash of each of its blobs. So the list says where to
// cut, and also proves that the file is the right one.
package original

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"gostore/chapter12/es"
	"gostore/chapter12/internal/checksums"
	"gostore/chapter12/tenants/buckets"
	"gostore/common/hash"
)

// ErrDiffers means that a file does not have the content of the version.
var ErrDiffers = errors.New("the file differs from the version")

// Piece is a blob of a version, with its bytes.
type Piece struct {
	es.Blob
	Content io.Reader // may read from the file
}

// Cut returns the distinct blobs of a version. blobs must be its list. It reads the whole file, and
// returns ErrDiffers unless that has exactly the version's content.
func Cut(file *io.SectionReader, version es.Metadata, blobs []es.Blob) ([]Piece, error) {
	if file.Size() != version.Size {
		return nil, fmt.Errorf("%w: it has %d bytes instead of %d", ErrDiffers, file.Size(), version.Size)
	}

	hasChecksums := version.Headers[buckets.PartChecksumsHeader] != "" && len(blobs) > 1
	if !hasChecksums {
		return cutContent(file, blobs)
	}

	last := len(blobs) - 1
	pieces, err := cutContent(file, blobs[:last])
	if err != nil {
		return nil, err
	}

	sums, err := sumParts(file, version)
	if err != nil {
		return nil, err
	}
	return append(pieces, Piece{Blob: blobs[last], Content: bytes.NewReader(sums)}), nil
}

// cutContent is like Cut for blobs that together make up the file.
func cutContent(file *io.SectionReader, blobs []es.Blob) ([]Piece, error) {
	if listed := totalSize(blobs); listed != file.Size() {
		return nil, fmt.Errorf("the version's list of pieces is damaged, with %d bytes instead of %d: "+
			"upload the file as a new version", listed, file.Size())
	}

	var pieces []Piece
	var offset int64
	seen := map[es.Blob]bool{}
	for _, blob := range blobs {
		if err := verify(file, offset, blob); err != nil {
			return nil, err
		}

		if !seen[blob] {
			seen[blob] = true
			pieces = append(pieces, Piece{Blob: blob, Content: io.NewSectionReader(file, offset, blob.Size)})
		}
		offset += blob.Size
	}
	return pieces, nil
}

func totalSize(blobs []es.Blob) int64 {
	var total int64
	for _, blob := range blobs {
		total += blob.Size
	}
	return total
}

// verify returns ErrDiffers unless the file has a blob at an offset.
func verify(file io.ReaderAt, offset int64, blob es.Blob) error {
	section := io.NewSectionReader(file, offset, blob.Size)

	_, err := io.Copy(io.Discard, hash.NewReader(section, blob.Hash, blob.Size))
	if errors.Is(err, hash.ErrMismatch) {
		return fmt.Errorf("%w, within the %d bytes from offset %d", ErrDiffers, blob.Size, offset)
	}
	return err
}

// sumParts returns the checksums of the parts of a multipart upload, one after the other. The store
// keeps them as one more blob, after the object's last byte.
func sumParts(file io.ReaderAt, version es.Metadata) ([]byte, error) {
	algorithm := version.Headers[buckets.PartChecksumsHeader]
	newHash, isKnown := checksums.Algorithms[algorithm]
	if !isKnown {
		return nil, fmt.Errorf("the version's parts have checksums of the unknown algorithm %.40q", algorithm)
	}

	var sums []byte
	var offset int64
	for _, size := range buckets.PartSizes(version) {
		hasher := newHash()
		if _, err := io.Copy(hasher, io.NewSectionReader(file, offset, size)); err != nil {
			return nil, err
		}

		sums = append(sums, hasher.Sum(nil)...)
		offset += size
	}
	return sums, nil
}
