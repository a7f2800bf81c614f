package s3

import (
	"context"
	"crypto/rand"
	"encoding/xml"
	"errors"
	"fmt"
	"math"
	"net/http"
	"strconv"
	"strings"
	"time"

	"gostore/chapter12/es"
	"gostore/chapter12/tenants/buckets"
	"gostore/chapter12/tenants/signature"
	"gostore/common/httpd"
)

const (
	maxParts    = 10_000
	minPartSize = 5 << 20 // bytes; the last part may be smaller
)

// uploadIDHeader names the multipart upload that has added a version.
const uploadIDHeader = "X-Amz-Mp-Id"

func (r *request) uploadID() string { return r.query.Get("uploadId") }

// uploadName returns the name of the hidden object that stands for an upload to the request's key.
// Hidden objects are outside all buckets, so no client can name them.
func (r *request) uploadName(id string) string {
	return buckets.UploadsOf(r.bucket, r.settings) + "/" + r.key + buckets.IDSeparator + id
}

type createUploadResult struct {
	XMLName  xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ InitiateMultipartUploadResult"`
	Bucket   string
	Key      echoedKey
	UploadId string
}

// createUpload begins a multipart upload. It stores the headers of the future object in a hidden
// object without content.
func (s *Service) createUpload(w http.ResponseWriter, r *request) error {
	if err := s.skipBody(w, r); err != nil {
		return err
	}

	upload, err := s.parseMetadata(r)
	if err != nil {
		return err
	}

	algorithm, checksumType, err := parseChecksumChoice(r.Header)
	if err != nil {
		return err
	}
	if algorithm != "" {
		upload.Headers["X-Amz-Checksum-Algorithm"] = algorithm
		upload.Headers[checksumTypeHeader] = checksumType
		w.Header().Set("X-Amz-Checksum-Algorithm", algorithm)
		w.Header().Set(checksumTypeHeader, checksumType)
	}

	// Check If-Match and the like now, before the client sends any parts.
	if _, err := s.Leases.CheckCondition(r.Context(), r.objectName(), r.writeCondition()); err != nil {
		return err
	}

	// minio-go sends its condition only now, but it must also hold when the upload is completed.
	for name, values := range r.Header {
		if strings.HasPrefix(name, "If-") {
			upload.Headers[name] = strings.Join(values, ",")
		}
	}
	if err := es.CheckSize("the key, headers and conditions", upload, es.MaxDescription); err != nil {
		return err
	}

	id, err := s.newUploadID(r)
	if err != nil {
		return err
	}
	upload.Name = r.uploadName(id)
	upload.Headers[buckets.VersionHeader] = buckets.NullID
	upload.Headers[buckets.MarkerHeader] = "true" // lists skip other versions without content
	if err := s.buckets.BeginUpload(r.Context(), upload); err != nil {
		return err
	}

	httpd.AddLogField(w, "upload", id)
	return sendXML(w, createUploadResult{Bucket: r.bucket, Key: echoedKey(r.key), UploadId: id})
}

// newUploadID returns a unique ID. It begins with the time, so IDs sort by creation. It ends with a
// dot and the object's current version number, so the search for the version that the upload has
// added can stop there.
func (s *Service) newUploadID(r *request) (string, error) {
	latest, err := s.Metadata.Latest(r.Context(), r.objectName())
	if err != nil && !errors.Is(err, es.ErrNotFound) {
		return "", err
	}

	random := strings.ToLower(rand.Text())
	return fmt.Sprintf("%016x%s.%d", time.Now().UnixNano(), random, latest.Version), nil
}

// findUpload returns the upload with the request's uploadId.
func (s *Service) findUpload(r *request) (es.Metadata, error) {
	id := r.uploadID()
	upload, err := s.buckets.Newest(r.Context(), r.uploadName(id))
	if errors.Is(err, es.ErrNotFound) || id == "" {
		return es.Metadata{}, refuse("NoSuchUpload", "there is no such upload: it may have been completed or aborted")
	}
	if err != nil {
		return es.Metadata{}, err
	}
	return upload, nil
}

// uploadPart stores a part as a hidden object. Its bytes come from the body, or from another
// object.
func (s *Service) uploadPart(w http.ResponseWriter, r *request) error {
	number, err := r.parsePartNumber()
	if err != nil {
		return err
	}

	upload, err := s.findUpload(r)
	if err != nil {
		return err
	}
	if err := r.adoptAlgorithmOf(upload); err != nil {
		return err
	}

	// With the version ID "null", a part that is sent again replaces the earlier one.
	part := es.Metadata{
		Name:    buckets.PartName(r.uploadID(), number),
		Headers: map[string]string{buckets.VersionHeader: buckets.NullID, "Last-Modified": buckets.LastModifiedNow()},
	}
	if r.isCopy() {
		return s.copyPart(w, r, part)
	}

	part, err = s.storeRequestBody(w, r, part, nil) // nil: a part has no precondition
	if err != nil {
		return err
	}

	w.Header().Set("ETag", etag(part))
	setChecksumHeaders(w, part)
	return nil
}

// adoptAlgorithmOf makes the request for a part use the checksum algorithm of its upload, so that
// we compute the checksum even if the client sends none. It refuses any other algorithm.
func (r *request) adoptAlgorithmOf(upload es.Metadata) error {
	algorithm, _, err := parseChecksum(r.Header) // the checksum itself is verified with the body
	if err != nil {
		return err
	}

	wanted := upload.Headers["X-Amz-Checksum-Algorithm"]
	if wanted == "" {
		return nil
	}
	if algorithm != "" && !strings.EqualFold(wanted, algorithm) {
		return refuse("InvalidRequest", "the checksum is %s, but the upload was created with %s", algorithm, wanted)
	}

	r.Header.Set("X-Amz-Sdk-Checksum-Algorithm", wanted)
	return nil
}

// copyPart stores a range of another object as a part.
func (s *Service) copyPart(w http.ResponseWriter, r *request, part es.Metadata) error {
	sourceRequest, err := r.parseCopySource()
	if err != nil {
		return err
	}
	source, err := s.findSource(w, sourceRequest)
	if err != nil {
		return err
	}

	start, end, ok := parseCopyRange(r.Header.Get("X-Amz-Copy-Source-Range"), source.Size)
	if !ok {
		return refuse("InvalidArgument",
			"X-Amz-Copy-Source-Range must be bytes=FIRST-LAST of the %d bytes of the source", source.Size)
	}

	content, err := s.Objects.OpenRange(r.Context(), source, start, end)
	if err != nil {
		return err
	}
	defer content.Close() // never fails

	part.Size = end - start
	body := &verifyingBody{
		Payload:        &signature.Payload{Reader: content, Size: part.Size},
		versionHeaders: part.Headers,
	}
	if err := body.start(r.Header); err != nil {
		return err
	}

	part, err = s.storeWithinQuota(r, part, body, nil) // nil: a part has no precondition
	if err != nil {
		return err
	}
	return sendXML(w, newCopyResult("CopyPartResult", part))
}

// parseCopyRange parses "bytes=FIRST-LAST" for an object of this size. An empty text means the
// whole object. end is the offset after the last byte.
func parseCopyRange(text string, size int64) (start, end int64, ok bool) {
	if text == "" {
		return 0, size, true
	}

	var first, last int64
	if _, err := fmt.Sscanf(text, "bytes=%d-%d", &first, &last); err != nil {
		return 0, 0, false
	}
	if text != fmt.Sprintf("bytes=%d-%d", first, last) { // Sscanf ignores extra text
		return 0, 0, false
	}

	isInside := 0 <= first && first <= last && last < size
	if !isInside {
		return 0, 0, false
	}
	return first, last + 1, true
}

// storedParts returns the parts of an upload, by number.
func (s *Service) storedParts(ctx context.Context, uploadID string) (map[int]es.Metadata, error) {
	if err := s.buckets.RefreshListings(ctx); err != nil {
		return nil, err
	}

	parts := map[int]es.Metadata{}
	prefix := buckets.PartsPrefix + uploadID + "/"
	for entry, err := range s.buckets.Versions(ctx, prefix, &es.Position{}) {
		if err != nil {
			return nil, err
		}

		number, err := strconv.Atoi(strings.TrimPrefix(entry.Name, prefix))
		if err != nil {
			return nil, err
		}
		parts[number] = entry.Metadata
	}
	return parts, nil
}

func (s *Service) abortUpload(w http.ResponseWriter, r *request) error {
	upload, err := s.findUpload(r)
	if err != nil {
		return err
	}
	if err := s.buckets.EndUpload(r.Context(), upload.Name); err != nil {
		return err
	}

	w.WriteHeader(http.StatusNoContent)
	return nil
}

type listPartsResult struct {
	XMLName              xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ ListPartsResult"`
	Bucket               string
	Key                  echoedKey
	UploadId             string
	Initiator            *owner
	Owner                *owner
	StorageClass         string
	PartNumberMarker     int
	NextPartNumberMarker int `xml:",omitempty"` // some clients continue as long as there is one
	MaxParts             int
	IsTruncated          bool
	ChecksumAlgorithm    string       `xml:",omitempty"`
	ChecksumType         string       `xml:",omitempty"`
	Parts                []listedPart `xml:"Part"`
}

type listedPart struct {
	PartNumber   int
	LastModified string
	ETag         string
	Size         int64
	checksum
}

// listParts sends a page of the parts that an upload has so far, sorted by number.
func (s *Service) listParts(w http.ResponseWriter, r *request) error {
	limit, err := r.numberUpTo("max-parts", maxKeys)
	if err != nil {
		return err
	}
	after := 0
	if r.query.Has("part-number-marker") {
		after, err = r.numberUpTo("part-number-marker", math.MaxInt32)
		if err != nil {
			return err
		}
	}

	upload, err := s.findUpload(r)
	if err != nil {
		return err
	}
	stored, err := s.storedParts(r.Context(), r.uploadID())
	if err != nil {
		return err
	}

	result := listPartsResult{
		Bucket:            r.bucket,
		Key:               echoedKey(r.key),
		UploadId:          r.uploadID(),
		Initiator:         r.bucketOwner(),
		Owner:             r.bucketOwner(),
		StorageClass:      "STANDARD",
		PartNumberMarker:  after,
		MaxParts:          limit,
		ChecksumAlgorithm: upload.Headers["X-Amz-Checksum-Algorithm"],
		ChecksumType:      upload.Headers[checksumTypeHeader],
	}

	lastListed := 0
	for number := after + 1; number <= maxParts; number++ {
		part, found := stored[number]
		if !found {
			continue
		}
		if len(result.Parts) == limit {
			result.IsTruncated = true
			result.NextPartNumberMarker = lastListed
			break
		}

		result.Parts = append(result.Parts, listedPart{
			PartNumber:   number,
			LastModified: buckets.Modified(part).Format(timeFormat),
			ETag:         etag(part),
			Size:         part.Size,
			checksum:     checksumOf(part),
		})
		lastListed = number
	}
	return sendXML(w, result)
}

type listUploadsResult struct {
	XMLName            xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ ListMultipartUploadsResult"`
	Bucket             string
	KeyMarker          listedKey
	UploadIdMarker     string
	Prefix             listedKey
	NextKeyMarker      listedKey `xml:",omitempty"`
	NextUploadIdMarker string    `xml:",omitempty"`
	Delimiter          listedKey `xml:",omitempty"`
	EncodingType       string    `xml:",omitempty"`
	MaxUploads         int
	IsTruncated        bool
	Uploads            []listedUpload `xml:"Upload"`
	CommonPrefixes     []listedFolder
}

type listedUpload struct {
	Key               listedKey
	UploadId          string
	StorageClass      string
	Initiated         string
	Initiator         *owner
	Owner             *owner
	ChecksumAlgorithm string `xml:",omitempty"`
	ChecksumType      string `xml:",omitempty"`
}

// listUploads sends a page of the bucket's unfinished uploads.
func (s *Service) listUploads(w http.ResponseWriter, r *request) error {
	listing, err := r.parseListing("max-uploads")
	if err != nil {
		return err
	}
	listing.bucket = buckets.UploadsOf(r.bucket, r.settings) // uploads are objects in a hidden bucket
	listing.onlyOpen = true

	keyMarker := r.query.Get("key-marker")
	idMarker := r.query.Get("upload-id-marker")
	start := listing.startOfUploads(keyMarker, idMarker)

	items, more, err := s.listPage(r.Context(), listing, start)
	if err != nil {
		return err
	}

	result := listUploadsResult{
		Bucket:         r.bucket,
		KeyMarker:      listing.encodeKey(keyMarker),
		UploadIdMarker: idMarker,
		Prefix:         listing.encodeKey(listing.prefix),
		Delimiter:      listing.encodeKey(listing.delimiter),
		EncodingType:   r.query.Get("encoding-type"),
		MaxUploads:     listing.limit,
		IsTruncated:    more,
		CommonPrefixes: listing.foldersIn(items),
	}
	for _, item := range items {
		if !item.isFolder() {
			result.Uploads = append(result.Uploads, r.newListedUpload(listing, item.Entry))
		}
	}

	if more {
		last := items[len(items)-1]
		key, id, _ := strings.Cut(last.keyOrFolder(listing.bucket), buckets.IDSeparator)
		result.NextKeyMarker = listing.encodeKey(key)
		result.NextUploadIdMarker = id
	}
	return sendXML(w, result)
}

// startOfUploads returns the position at which a page of uploads begins. An upload is stored under
// its key, a separator and its ID.
func (l listing) startOfUploads(keyMarker, idMarker string) es.Position {
	switch {
	case keyMarker == "":
		return es.Position{}
	case idMarker != "":
		return l.afterKey(keyMarker + buckets.IDSeparator + idMarker)
	case l.isFolder(keyMarker):
		return l.afterFolder(keyMarker)
	}
	return l.afterFolder(keyMarker + buckets.IDSeparator) // after all uploads of that key
}

func (r *request) newListedUpload(listing listing, entry buckets.Entry) listedUpload {
	key, id, _ := strings.Cut(entry.Key(listing.bucket), buckets.IDSeparator)
	return listedUpload{
		Key:               listing.encodeKey(key),
		UploadId:          id,
		StorageClass:      "STANDARD",
		Initiated:         buckets.Modified(entry.Metadata).Format(timeFormat),
		Initiator:         r.bucketOwner(),
		Owner:             r.bucketOwner(),
		ChecksumAlgorithm: entry.Headers["X-Amz-Checksum-Algorithm"],
		ChecksumType:      entry.Headers[checksumTypeHeader],
	}
}
