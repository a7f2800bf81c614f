package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strings"
	"sync"

	"github.com/minio/minio-go/v7"

	"gostore/common/hash"
)

const (
	smallPieces = 16     // 128 MiB
	largePieces = 12_800 // 100 GiB

	// defaultRealPieces is how many pieces of the large object are stored at the default volume.
	defaultRealPieces = 1024

	// counterInterval is the distance between two counters in the large object. Even a short range
	// contains one, so zeros from the wrong place do not pass.
	counterInterval = shortRange
)

// rangedObject is an object in which -ranges reads.
type rangedObject interface {
	key() string
	size() int64
	store(ctx context.Context, t *target) error

	// warmUpRanges returns how many ranges a turn of the warm-up reads at the default volume.
	warmUpRanges() int

	// randomOffset chooses where a range begins.
	randomOffset(random *rand.Rand, length int64) int64

	// contentAt fills buffer with the bytes that the object has at offset.
	contentAt(buffer []byte, offset int64)
}

// smallObject consists of random bytes.
type smallObject struct {
	parts []body
}

func newSmallObject() smallObject {
	return smallObject{parts: newBodies(false).make(smallPieces, pieceSize)}
}

func (smallObject) key() string { return "small" }

func (smallObject) size() int64 { return smallPieces * pieceSize }

func (smallObject) warmUpRanges() int { return 3000 }

func (s smallObject) randomOffset(random *rand.Rand, length int64) int64 {
	return random.Int64N(s.size() - length + 1)
}

func (s smallObject) contentAt(buffer []byte, offset int64) {
	for len(buffer) > 0 {
		part := s.parts[offset/pieceSize]
		n := copy(buffer, part.bytes[offset%pieceSize:])
		buffer = buffer[n:]
		offset += int64(n)
	}
}

// store uploads the object in parts of 8 MiB, as the AWS CLI does.
func (s smallObject) store(ctx context.Context, t *target) error {
	c := t.client.(*s3Client)
	upload, err := c.core.NewMultipartUpload(ctx, c.bucket, s.key(), minio.PutObjectOptions{})
	if err != nil {
		return err
	}

	var sent []minio.CompletePart
	for i, part := range s.parts {
		digest := minio.PutObjectPartOptions{Sha256Hex: part.hex(), DisableContentSha256: true}
		reader := bytes.NewReader(part.bytes)
		stored, err := c.core.PutObjectPart(ctx, c.bucket, s.key(), upload, i+1, reader, pieceSize, digest)
		if err != nil {
			return err
		}
		sent = append(sent, minio.CompletePart{PartNumber: stored.PartNumber, ETag: stored.ETag})
	}

	_, err = c.core.CompleteMultipartUpload(ctx, c.bucket, s.key(), upload, sent, minio.PutObjectOptions{})
	if err != nil {
		return err
	}
	return checkPieces(ctx, t, c.bucket+"/"+s.key(), smallPieces)
}

// checkPieces returns an error if the first version of a name has another number of pieces.
func checkPieces(ctx context.Context, t *target, name string, want int) error {
	var document struct {
		Source struct{ Pieces int } `json:"_source"`
	}
	if err := t.askIndex(ctx, http.MethodGet, "/_doc/"+url.PathEscape(name+"_1"), nil, &document); err != nil {
		return err
	}

	if document.Source.Pieces != want {
		return fmt.Errorf("its version has %d pieces instead of %d", document.Source.Pieces, want)
	}
	return nil
}

// largeObject consists of zeros with counters. Only some of its pieces are real, and they are
// spread evenly. The other entries of its list name blobs that do not exist.
type largeObject struct {
	realPieces int
}

func newLargeObject(volume int64) largeObject {
	scaled := int(defaultRealPieces * volume / defaultVolume)
	atLeastTwo := max(scaled, 2)
	return largeObject{realPieces: min(atLeastTwo, largePieces)}
}

func (largeObject) key() string { return "large" }

func (largeObject) size() int64 { return largePieces * pieceSize }

func (largeObject) warmUpRanges() int { return 150 }

// position returns the place of the i-th real piece in the list.
func (l largeObject) position(i int) int64 { return int64(i * largePieces / l.realPieces) }

// randomOffset keeps the range within one real piece.
func (l largeObject) randomOffset(random *rand.Rand, length int64) int64 {
	position := l.position(random.IntN(l.realPieces))
	return position*pieceSize + random.Int64N(pieceSize-length+1)
}

// contentAt writes zeros and counters. A counter has eight bytes, and numbers the intervals of the
// whole object from 1.
func (largeObject) contentAt(buffer []byte, offset int64) {
	var interval [counterInterval]byte
	for len(buffer) > 0 {
		binary.LittleEndian.PutUint64(interval[:], uint64(offset/counterInterval+1))
		n := copy(buffer, interval[offset%counterInterval:])
		buffer = buffer[n:]
		offset += int64(n)
	}
}

// store stores the real pieces, and writes the object's version directly into the index.
func (l largeObject) store(ctx context.Context, t *target) error {
	c := t.client.(*s3Client)
	blobs := make([]hash.Hash, largePieces)
	for i := range blobs {
		blobs[i] = content(i)
	}

	buffers := sync.Pool{New: func() any { return new([pieceSize]byte) }} // new memory is slow
	const clients = 2
	m := drive(ctx, clients, l.realPieces, func(ctx context.Context, i int, _ []byte) (int64, error) {
		buffer := buffers.Get().(*[pieceSize]byte)
		defer buffers.Put(buffer)

		piece := l.piece(i, buffer[:])
		blobs[l.position(i)] = piece.digest
		return putOp(ctx, c, keyOf(i), piece) // as an object of its own, which has one blob
	})
	if err := errors.Join(m.firstErr, ctx.Err()); err != nil {
		return err
	}

	var lines strings.Builder
	writePieces(&lines, c.bucket+"/"+l.key(), largePieces, blobs)
	return post(ctx, t.metadata+"/_bulk", lines.String())
}

// piece writes the i-th real piece into buffer.
func (l largeObject) piece(i int, buffer []byte) body {
	l.contentAt(buffer, l.position(i)*pieceSize)
	return body{bytes: buffer, digest: hash.Of(buffer)}
}
