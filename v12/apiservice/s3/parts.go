package s3

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"gostore/chapter12/apiservice/protocol"
	"gostore/chapter12/blobs/leases"
	"gostore/chapter12/es"
	"gostore/chapter12/tenants/buckets"
)

// formatPartSizes returns the sizes of parts with repeat counts, because nearly all are equal:
// 8388608x9999,17x1.
func formatPartSizes(parts []es.Metadata) string {
	var runs []string
	// Each round takes one run of parts with the same size, parts[first:end].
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

// noPart is the part number of a GET that asks for no particular part.
const noPart = 0

// parsePartNumber returns the query parameter partNumber.
func (r *request) parsePartNumber() (int, error) {
	number, err := strconv.Atoi(r.query.Get("partNumber"))
	if err != nil || number < 1 || number > maxParts {
		return 0, refuse("InvalidArgument", "partNumber must be a number from 1 to %d", maxParts)
	}
	return number, nil
}

// setRangeToPart turns a request for a part into a request for its range of bytes, and tells the
// client how many parts there are. An object that was not uploaded in parts has one part.
//
// No range can describe an empty part, so the caller must then respond without a body.
func (r *request) setRangeToPart(w http.ResponseWriter, version es.Metadata, number int) (isEmpty bool, err error) {
	if r.Header.Get("Range") != "" {
		return false, refuse("InvalidRequest", "a request can have a range or a partNumber, not both")
	}

	sizes := buckets.PartSizes(version)
	if sizes == nil {
		sizes = []int64{version.Size}
	} else {
		w.Header().Set("X-Amz-Mp-Parts-Count", strconv.Itoa(partsToDownload(sizes)))
	}
	if number > len(sizes) {
		return false, refuse("InvalidPartNumber", "the object has %d parts", len(sizes))
	}

	size := sizes[number-1]
	if size <= 0 {
		w.Header().Set("Content-Length", "0")
		return true, nil
	}

	var start int64
	for _, earlierSize := range sizes[:number-1] {
		start += earlierSize
	}
	r.Header.Set("Range", fmt.Sprintf("bytes=%d-%d", start, start+size-1))
	return false, nil
}

// partsToDownload returns how many parts a client must read to get the whole object. It does not
// count an empty part after others, at which the transfer manager of AWS's SDK for Go hangs.
func partsToDownload(sizes []int64) int {
	count := len(sizes)
	if count > 1 && sizes[count-1] == 0 {
		return count - 1
	}
	return count
}

// The checksums of 10,000 parts would make a version too large. So they are stored as one more
// piece (a blob in the list that makes up the object), after the last byte of the object. No GET
// reaches that piece, and it is repaired, copied and removed with the others. The header
// buckets.PartChecksumsHeader says that it exists, and names the algorithm.

// appendChecksumPiece stores the checksums of the parts as a blob, and appends it to pieces. If the
// client has chosen no algorithm or the object is empty, it removes that header instead.
func (s *Service) appendChecksumPiece(
	ctx context.Context, version es.Metadata, parts []es.Metadata, pieces []es.Blob,
) ([]es.Blob, error) {
	algorithm := version.Headers[buckets.PartChecksumsHeader]
	if algorithm == "" || version.Size == 0 {
		delete(version.Headers, buckets.PartChecksumsHeader)
		return pieces, nil
	}

	sums, err := concatChecksums(algorithm, parts)
	if err != nil {
		return nil, err
	}

	piece, err := s.Objects.PutPiece(ctx, sums) // the caller leases all pieces
	if err != nil {
		return nil, err
	}
	return append(pieces, piece), nil
}

// noteChecksumPiece is for the error of a completion that has failed after appendChecksumPiece. The
// parts still name all other pieces.
func (s *Service) noteChecksumPiece(ctx context.Context, version es.Metadata, err error) error {
	if version.Headers[buckets.PartChecksumsHeader] == "" {
		return err
	}

	piece := version.Blobs[len(version.Blobs)-1]
	return s.Leases.NoteOrphan(ctx, leases.WithOrphan(err, piece))
}

// readPartChecksums returns the checksums of the count parts that follow the first skip parts. They
// are zero values if they were not stored.
func (s *Service) readPartChecksums(ctx context.Context, version es.Metadata, skip, count int) ([]checksum, error) {
	sums := make([]checksum, count)
	algorithm := version.Headers[buckets.PartChecksumsHeader]
	if !isAlgorithm(algorithm) || count == 0 {
		return sums, nil
	}

	sumSize := newHash(algorithm).Size()
	start := version.Size + int64(skip*sumSize) // the checksums follow the object's last byte
	end := start + int64(count*sumSize)
	stored, err := s.Objects.OpenRange(ctx, version, start, end)
	if err != nil {
		return nil, err
	}
	defer stored.Close() // never fails

	sum := make([]byte, sumSize)
	for i := range sums {
		if _, err := io.ReadFull(stored, sum); err != nil {
			return nil, err
		}
		sums[i] = newChecksum(algorithm, base64.StdEncoding.EncodeToString(sum))
	}
	return sums, nil
}

// setBodyChecksum sets the checksum of the object or of one part, if the client asks for it.
// Clients compare it with the body, so a range has none.
func (s *Service) setBodyChecksum(w http.ResponseWriter, r *request, version es.Metadata, partNumber int) error {
	if r.Header.Get("X-Amz-Checksum-Mode") != "ENABLED" {
		return nil
	}
	if protocol.CheckConditions(r.Header, withETag(version)) != nil {
		return nil // the content will not be sent
	}

	if partNumber != noPart {
		return s.setPartChecksum(w, r, version, partNumber)
	}
	if r.Header.Get("Range") == "" {
		setChecksumHeaders(w, version)
	}
	return nil
}

// setPartChecksum tells the client the checksum of one part, if it is known.
func (s *Service) setPartChecksum(w http.ResponseWriter, r *request, version es.Metadata, partNumber int) error {
	algorithm := version.Headers[buckets.PartChecksumsHeader]
	if algorithm == "" {
		partIsWholeObject := version.Headers[buckets.PartSizesHeader] == ""
		if partIsWholeObject {
			setChecksumHeaders(w, version)
		}
		return nil
	}

	const count = 1
	skip := partNumber - 1
	sums, err := s.readPartChecksums(r.Context(), version, skip, count)
	if err != nil {
		return err
	}

	for _, sum := range sums[0].Elements { // at most one
		w.Header().Set(checksumPrefix+algorithm, sum.Value)
	}
	w.Header().Set(checksumTypeHeader, version.Headers[checksumTypeHeader])
	return nil
}
