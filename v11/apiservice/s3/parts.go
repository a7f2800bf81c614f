package s3

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"gostore/chapter11/apiservice/objects"
	"gostore/chapter11/es"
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

// partSizes returns the sizes of a version's parts, or nil if it was not uploaded in parts.
func partSizes(version es.Metadata) []int64 {
	var sizes []int64
	for run := range strings.SplitSeq(version.Headers[partSizesHeader], ",") {
		var size int64
		var count uint16
		if _, err := fmt.Sscanf(run, "%dx%d", &size, &count); err != nil {
			return nil
		}

		for range count {
			sizes = append(sizes, size)
		}
	}
	return sizes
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

	sizes := partSizes(version)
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
// partChecksumsHeader says that it exists, and names the algorithm.
const partChecksumsHeader = "X-Amz-Mp-Checksums"

// appendChecksumPiece stores the checksums of the parts as a blob, and appends it to pieces. If the
// client has chosen no algorithm or the object is empty, it removes partChecksumsHeader instead.
func (s *Service) appendChecksumPiece(
	ctx context.Context, version es.Metadata, parts []es.Metadata, pieces []es.Blob,
) ([]es.Blob, error) {
	algorithm := version.Headers[partChecksumsHeader]
	if algorithm == "" || version.Size == 0 {
		delete(version.Headers, partChecksumsHeader)
		return pieces, nil
	}

	sums, err := concatChecksums(algorithm, parts)
	if err != nil {
		return nil, err
	}

	blobHash, err := s.Objects.Blobs.Put(ctx, sums)
	if err != nil {
		return nil, err
	}
	return append(pieces, es.Blob{Hash: blobHash, Size: int64(len(sums))}), nil
}

// readPartChecksum returns the stored checksum of a part, in base64.
func (s *Service) readPartChecksum(ctx context.Context, version es.Metadata, partNumber int) (string, error) {
	sumSize := newHash(version.Headers[partChecksumsHeader]).Size()
	start := version.Size + int64((partNumber-1)*sumSize) // the checksums follow the object's last byte
	end := start + int64(sumSize)
	stored, err := s.Objects.OpenRange(ctx, version, start, end)
	if err != nil {
		return "", err
	}
	defer stored.Close() // never fails

	sum := make([]byte, sumSize)
	if _, err := io.ReadFull(stored, sum); err != nil {
		return "", err
	}
	return base64.StdEncoding.EncodeToString(sum), nil
}

// setBodyChecksum sets the checksum of the object or of one part, if the client asks for it.
// Clients compare it with the body, so a range has none.
func (s *Service) setBodyChecksum(w http.ResponseWriter, r *request, version es.Metadata, partNumber int) error {
	if r.Header.Get("X-Amz-Checksum-Mode") != "ENABLED" {
		return nil
	}
	if objects.CheckConditions(r.Header, withETag(version)) != nil {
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
	algorithm := version.Headers[partChecksumsHeader]
	if !isAlgorithm(algorithm) {
		partIsWholeObject := version.Headers[partSizesHeader] == ""
		if partIsWholeObject {
			setChecksumHeaders(w, version)
		}
		return nil
	}

	sum, err := s.readPartChecksum(r.Context(), version, partNumber)
	if err != nil {
		return err
	}

	w.Header().Set(checksumPrefix+algorithm, sum)
	w.Header().Set(checksumTypeHeader, version.Headers[checksumTypeHeader])
	return nil
}
