package s3

import (
	"context"
	"crypto/md5"
	"encoding/hex"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"gostore/chapter12/apiservice/objects"
	"gostore/chapter12/blobs/leases"
	"gostore/chapter12/es"
	"gostore/chapter12/lock"
	"gostore/chapter12/tenants/buckets"
	"gostore/common/hash"
)

// requestedPart is a part in the client's request to complete an upload.
type requestedPart struct {
	PartNumber int
	ETag       string
	checksum
}

type completeUploadResult struct {
	XMLName  xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ CompleteMultipartUploadResult"`
	Location string
	Bucket   string
	Key      echoedKey
	ETag     string
	checksum
}

type completeUploadBody struct {
	Parts []requestedPart `xml:"Part"`
	unknownXML
}

// completeUpload turns the parts that the client lists into a new version of the object.
func (s *Service) completeUpload(w http.ResponseWriter, r *request) error {
	var body completeUploadBody
	if err := s.readXML(w, r, &body); err != nil {
		return err
	}
	if err := checkStorageClass(r.Header); err != nil {
		return err
	}
	repeatedLock, err := s.parseLockHeaders(r)
	if err != nil {
		return err
	}

	response := newSlowResponse(w, r)
	version, err := s.completeOnce(r, body.Parts, repeatedLock, response)
	if err != nil {
		return response.fail(err)
	}

	logAdded(w, version)
	r.setNewVersionHeader(w, version) // too late if the response has begun
	return response.send(completeUploadResult{
		Location: r.objectURL(),
		Bucket:   r.bucket,
		Key:      echoedKey(r.key),
		ETag:     etag(version),
		checksum: checksumOf(version),
	})
}

// completeOnce adds the version of an upload, and ends the upload. A client that gets no response
// in time repeats the request, perhaps while the first one is still running. The repeated request
// returns the version that the first one added, as long as that version exists.
//
// progress gets all content that is read to verify a checksum.
func (s *Service) completeOnce(
	r *request, requested []requestedPart, repeatedLock lock.Lock, progress io.Writer,
) (es.Metadata, error) {
	upload, err := s.findUpload(r)
	if err != nil {
		first, err := s.firstResultOr(r, requested, progress, err)
		if err != nil {
			return es.Metadata{}, err
		}
		return first, checkRepeatedLock(repeatedLock, first)
	}
	if err := checkRepeatedLock(repeatedLock, upload); err != nil {
		return es.Metadata{}, err
	}

	bucket := r.settings
	version, err := s.assemble(r, upload, requested, progress)
	isOwn := err == nil
	if !isOwn {
		r.settings = bucket // assemble may have failed because another bucket has the name now

		// The first request may have crashed before it ended the upload, so go on with its result.
		version, err = s.firstResultOr(r, requested, progress, err)
		if err != nil {
			return es.Metadata{}, err
		}
	}

	if isOwn {
		err = s.confirmBucket(r, version)
	} else {
		err = s.confirmBucketAs(r, version, lock.Actor{}) // the first request may have promised its lock
	}
	if err != nil {
		return es.Metadata{}, err
	}

	if err := s.buckets.EndUpload(r.Context(), upload.Name); err != nil {
		return es.Metadata{}, err
	}
	return version, nil
}

// firstResultOr returns the version that an earlier request has made of the same parts. If there is
// none, it returns requestErr, the error with which this request has failed.
func (s *Service) firstResultOr(
	r *request, requested []requestedPart, progress io.Writer, requestErr error,
) (es.Metadata, error) {
	first, err := s.findCompletedVersion(r)
	if errors.Is(err, es.ErrNotFound) {
		return es.Metadata{}, requestErr
	}
	if err != nil {
		return es.Metadata{}, err
	}

	if etag(first) != etagOfParts(requested) {
		return es.Metadata{}, requestErr
	}
	if err := r.verifySizeAndChecksum(first); err != nil {
		return es.Metadata{}, err
	}
	if err := s.verifyUnannouncedAgain(r, first, progress); err != nil {
		return es.Metadata{}, err
	}
	if err := s.Metadata.Confirm(r.Context(), first.Name, first); err != nil {
		return es.Metadata{}, err
	}
	return first, nil
}

// assemble adds a version that lists the pieces of the requested parts: the blobs that hold their
// bytes. It fails if the upload has already added a version.
func (s *Service) assemble(
	r *request, upload es.Metadata, requested []requestedPart, progress io.Writer,
) (es.Metadata, error) {
	ctx := r.Context()
	stored, err := s.buckets.Parts(ctx, r.uploadID(), partNumbers(requested))
	if err != nil {
		return es.Metadata{}, err
	}
	parts, err := selectParts(requested, stored)
	if err != nil {
		return es.Metadata{}, err
	}

	version := r.newMultipartVersion(upload, parts)
	version.Headers[uploadIDHeader] = r.uploadID()
	version.Headers["Etag"] = etagOfParts(requested)
	r.takeConditionsFrom(version.Headers)

	if err := setMultipartChecksum(version.Headers, parts); err != nil {
		return es.Metadata{}, err
	}
	if err := r.verifySizeAndChecksum(version); err != nil {
		return es.Metadata{}, err
	}
	if err := s.verifyUnannounced(r, version, parts, progress); err != nil {
		return es.Metadata{}, err
	}

	if err := s.setPieces(ctx, &version, parts); err != nil {
		return es.Metadata{}, err
	}

	version.Version, err = s.addAssembled(r, version)
	if err != nil {
		return es.Metadata{}, s.noteChecksumPiece(ctx, version, err)
	}
	return version, nil
}

// addAssembled adds the version of a multipart upload, and returns its number.
func (s *Service) addAssembled(r *request, version es.Metadata) (int64, error) {
	if err := s.prepareToAdd(r, version.Headers); err != nil {
		return 0, leases.NotAdded(err)
	}

	notCompleted := func(es.Metadata) error { return s.checkNotCompleted(r) }
	condition := r.writeCondition().And(notCompleted)
	return s.Leases.AddCopy(r.Context(), version, condition)
}

// verifySizeAndChecksum compares a version with what the headers of its completion say about it.
func (r *request) verifySizeAndChecksum(version es.Metadata) error {
	wantSize := r.Header.Get("X-Amz-Mp-Object-Size")
	if wantSize != "" && wantSize != strconv.FormatInt(version.Size, 10) {
		return refuse("InvalidRequest", "the parts have %d bytes, not %s", version.Size, wantSize)
	}
	return verifyObjectChecksum(r.Header, version.Headers)
}

// newMultipartVersion returns a version with the headers of an upload and the sizes of its parts.
func (r *request) newMultipartVersion(upload es.Metadata, parts []es.Metadata) es.Metadata {
	headers := maps.Clone(upload.Headers)
	headers[buckets.PartSizesHeader] = formatPartSizes(parts)

	// These two describe the upload itself, not the object.
	delete(headers, buckets.MarkerHeader)
	delete(headers, buckets.VersionHeader)

	return es.Metadata{Name: r.objectName(), Size: totalSize(parts), Headers: headers, Meta: upload.Meta}
}

// takeConditionsFrom moves conditions such as If-Match from the stored headers of an upload to the
// request, whose own conditions take precedence. minio-go sends them only when it creates the
// upload.
func (r *request) takeConditionsFrom(headers map[string]string) {
	for name, value := range headers {
		if !strings.HasPrefix(name, "If-") {
			continue
		}

		if own := r.Header.Get(name); own != "" {
			value = own
		}
		r.Header.Set(name, value)
		delete(headers, name)
	}
}

// setPieces gives a version the pieces of all parts, in order, and perhaps one more with the parts'
// checksums. The hash of the whole object is unknown, so the version gets the hash of the list of
// pieces, unless there is only one piece.
func (s *Service) setPieces(ctx context.Context, version *es.Metadata, parts []es.Metadata) error {
	if err := checkPieces(*version, parts); err != nil {
		return err
	}

	pieces, err := s.Metadata.JoinBlobs(ctx, parts)
	if err != nil {
		return err
	}
	pieces, err = s.appendChecksumPiece(ctx, *version, parts, pieces)
	if err != nil {
		return err
	}
	version.Blobs = pieces

	if len(pieces) <= 1 {
		version.Hash = parts[0].Hash
		return nil
	}

	encoded, _ := json.Marshal(pieces) // never fails
	version.Hash = hash.Of(encoded).String()
	version.Pieces = len(pieces)
	version.Assembled = true
	return nil
}

// checkPieces returns an error if the version would have too many pieces, or would miss some.
func checkPieces(version es.Metadata, parts []es.Metadata) error {
	count := 0
	for _, part := range parts {
		if _, err := part.BlobHash(); err != nil { // a part with corrupt metadata would be left out
			return err
		}
		count += max(part.Pieces, 1) // Pieces is 0 for a part that is a single blob
	}
	if version.Headers[buckets.PartChecksumsHeader] != "" {
		count++ // the piece with the checksums of the parts
	}

	if count > objects.MaxPieces {
		return refuse("EntityTooLarge", "an object has at most %d pieces, but this one would have %d: "+
			"each part takes one for every 8 MiB or less, and their checksums another", objects.MaxPieces, count)
	}
	return nil
}

// checkNotCompleted returns an error if the request's upload has already added a version.
func (s *Service) checkNotCompleted(r *request) error {
	_, err := s.findCompletedVersion(r)
	if errors.Is(err, es.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	return refuse("NoSuchUpload", "another request has completed the upload")
}

// findCompletedVersion returns the version that the request's upload has added, or es.ErrNotFound.
// It reads only the versions that were added since the upload began.
func (s *Service) findCompletedVersion(r *request) (es.Metadata, error) {
	// The ID ends with the version number that the object had when the upload began.
	id := r.uploadID()
	_, suffix, _ := strings.Cut(id, ".")
	numberAtStart, _ := strconv.ParseInt(suffix, 10, 64) // if it is malformed, read all versions

	isFromUpload := func(version es.Metadata) bool {
		return id != "" && version.Headers[uploadIDHeader] == id
	}
	endsSearch := func(version es.Metadata) bool {
		return isFromUpload(version) || version.Version <= numberAtStart
	}

	// Search from the newest version down. The unused result is the highest version number.
	version, _, err := s.Metadata.NewestFunc(r.Context(), r.objectName(), endsSearch)
	if err != nil {
		return es.Metadata{}, err
	}
	if !isFromUpload(version) {
		return es.Metadata{}, es.ErrNotFound
	}
	return version, nil
}

// partNumbers returns the valid numbers in a client's list, each once. selectParts refuses the others.
func partNumbers(requested []requestedPart) []int {
	var numbers []int
	for _, part := range requested {
		if 1 <= part.PartNumber && part.PartNumber <= maxParts {
			numbers = append(numbers, part.PartNumber)
		}
	}

	slices.Sort(numbers)
	return slices.Compact(numbers)
}

// selectParts returns the stored parts that a client has listed, or the first mistake in its list.
func selectParts(requested []requestedPart, stored map[int]es.Metadata) ([]es.Metadata, error) {
	if len(requested) == 0 {
		return nil, refuse("MalformedXML", "there is no part")
	}

	var parts []es.Metadata
	previous := 0
	for i, want := range requested {
		number := want.PartNumber
		switch {
		case number == 0 || want.ETag == "":
			return nil, refuse("MalformedXML", "every part needs a PartNumber and an ETag")
		case number < 0 || number > maxParts:
			return nil, refuse("InvalidArgument", "PartNumber %d is not from 1 to %d", number, maxParts)
		case number <= previous:
			return nil, refuse("InvalidPartOrder", "part %d comes after part %d", number, previous)
		}

		part, found := stored[number]
		isLast := i == len(requested)-1
		switch {
		case !found || strings.Trim(want.ETag, `"`) != strings.Trim(etag(part), `"`):
			return nil, refuse("InvalidPart", "there is no part %d with the ETag %.80s", number, want.ETag)
		case !want.agreesWith(part):
			return nil, refuse("InvalidPart", "part %d has another checksum", number)
		case !isLast && part.Size < minPartSize:
			return nil, refuse("EntityTooSmall", "part %d has %d bytes: all but the last need %d",
				number, part.Size, minPartSize)
		}

		parts = append(parts, part)
		previous = number
	}
	return parts, nil
}

// etagOfParts returns the MD5 of the parts' MD5s, followed by their number.
func etagOfParts(parts []requestedPart) string {
	hasher := md5.New()
	for _, part := range parts {
		hexMD5 := strings.Trim(part.ETag, `"`)
		sum, _ := hex.DecodeString(hexMD5) // if it is malformed, the result matches nothing
		hasher.Write(sum)
	}
	return fmt.Sprintf(`"%x-%d"`, hasher.Sum(nil), len(parts))
}

func totalSize(parts []es.Metadata) int64 {
	var size int64
	for _, part := range parts {
		size += part.Size
	}
	return size
}
