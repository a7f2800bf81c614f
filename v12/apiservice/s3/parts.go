package s3

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"gostore/chapter12/apiservice/objects"
	"gostore/chapter12/es"
)

// formatSizes writes the sizes of parts with repeat counts, because nearly all are equal: 8388608x9999,17x1.
func formatSizes(parts []es.Metadata) string {
	var runs []string
	for first := 0; first < len(parts); {
		end := first
		for end < len(parts) && parts[end].Size == parts[first].Size {
			end++
		}
		runs = append(runs, fmt.Sprintf("%dx%d", parts[first].Size, end-first))
		first = end
	}
	return strings.Join(runs, ",")
}

// partNumber returns the parameter partNumber.
func (r *request) partNumber() (int, error) {
	number, err := strconv.Atoi(r.query.Get("partNumber"))
	if err != nil || number < 1 || number > maxParts {
		return 0, refuse("InvalidArgument", "partNumber must be a number from 1 to %d", maxParts)
	}
	return number, nil
}

// sizesOfParts returns the sizes of a version's parts, or nil if it was not uploaded in parts.
func sizesOfParts(m es.Metadata) (sizes []int64) {
	for run := range strings.SplitSeq(m.Headers[partsHeader], ",") {
		var size int64
		var n uint16
		if _, err := fmt.Sscanf(run, "%dx%d", &size, &n); err != nil {
			return nil
		}
		sizes = append(sizes, slices.Repeat([]int64{size}, int(n))...)
	}
	return sizes
}

// selectPart sets the header Range to the range of a part, unless number is 0. An object that was not uploaded in parts
// has one part.
func (r *request) selectPart(w http.ResponseWriter, m es.Metadata, number int) error {
	if number == 0 {
		return nil
	}
	if r.Header.Get("Range") != "" {
		return refuse("InvalidRequest", "a request can have a range or a partNumber, not both")
	}
	sizes := sizesOfParts(m)
	if sizes == nil {
		sizes = []int64{m.Size}
	} else {
		w.Header().Set("X-Amz-Mp-Parts-Count", strconv.Itoa(len(sizes)))
	}
	if number > len(sizes) {
		return refuse("InvalidPartNumber", "the object has %d parts", len(sizes))
	}
	var from int64
	for _, size := range sizes[:number-1] {
		from += size
	}
	if size := sizes[number-1]; size > 0 {
		r.Header.Set("Range", fmt.Sprintf("bytes=%d-%d", from, from+size-1))
	} else if m.Size > 0 {
		return refuse("InvalidRange", "part %d is empty", number)
	}
	return nil
}

// The checksums of 10,000 parts would make a version too large. So they are stored as one more piece, after the last
// byte of the object. No GET reaches that piece, and it is repaired, copied and removed with the others. The header
// partSumsHeader says that it exists, and names the algorithm.
const partSumsHeader = "X-Amz-Mp-Checksums"

// addPartSums stores the checksums of the parts of m, if the client has chosen an algorithm, and appends that piece.
func (s *Service) addPartSums(ctx context.Context, m es.Metadata, parts []es.Metadata, pieces []es.Blob) (
	[]es.Blob, error) {
	algorithm := m.Headers[partSumsHeader]
	if algorithm == "" || m.Size == 0 {
		delete(m.Headers, partSumsHeader)
		return pieces, nil
	}
	sums, err := joinChecksums(algorithm, parts)
	if err != nil {
		return nil, err
	}
	stored, err := s.Objects.Blobs.Put(ctx, sums)
	return append(pieces, es.Blob{Hash: stored, Size: int64(len(sums))}), err
}

// partSums returns the checksums of n parts, after skipping some. They are empty if they were not stored.
func (s *Service) partSums(ctx context.Context, m es.Metadata, skip, n int) ([]checksum, error) {
	algorithm, sums := m.Headers[partSumsHeader], make([]checksum, n)
	if checksums[algorithm] == nil || n == 0 {
		return sums, nil
	}
	sum := make([]byte, checksums[algorithm]().Size())
	stored, err := s.Objects.Read(ctx, m, m.Size+int64(skip*len(sum)), m.Size+int64((skip+n)*len(sum)))
	if err != nil {
		return nil, err
	}
	defer stored.Close() // never fails
	for i := range sums {
		if _, err := io.ReadFull(stored, sum); err != nil {
			return nil, err
		}
		sums[i] = newChecksum(algorithm, base64.StdEncoding.EncodeToString(sum))
	}
	return sums, nil
}

// setBodyChecksum sets the checksum of the object or of one part, if the client asks for it. Clients compare it with
// the body, so a range has none.
func (s *Service) setBodyChecksum(w http.ResponseWriter, r *request, m es.Metadata, part int) error {
	switch {
	case r.Header.Get("X-Amz-Checksum-Mode") != "ENABLED", objects.Precondition(r.Header, withETag(m)) != nil:
	case part > 0 && m.Headers[partSumsHeader] != "":
		sums, err := s.partSums(r.Context(), m, part-1, 1)
		if err != nil {
			return err
		}
		for _, sum := range sums[0].Sum {
			w.Header().Set(checksumHeader+m.Headers[partSumsHeader], sum.Value)
		}
		w.Header().Set(checksumTypeHeader, m.Headers[checksumTypeHeader])
	case part == 0 && r.Header.Get("Range") == "", part > 0 && m.Headers[partsHeader] == "":
		setChecksumHeader(w, m)
	}
	return nil
}
