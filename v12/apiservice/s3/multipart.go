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

	"gostore/chapter12/apiservice/signature"
	"gostore/chapter12/buckets"
	"gostore/chapter12/es"
)

const (
	maxParts    = 10_000
	minPart     = 5 << 20 // bytes, except for the last one
	partsHeader = "X-Amz-Mp-Parts"
	idHeader    = "X-Amz-Mp-Id" // of the upload that has added a version
)

func (r *request) uploadName(id string) string {
	return buckets.UploadsOf(r.bucket, r.settings) + "/" + r.key + buckets.IDSeparator + id
}

func (s *Service) createUpload(w http.ResponseWriter, r *request) error {
	m, err := r.parseMetadata()
	if err != nil {
		return err
	}
	algorithm, kind, err := uploadChecksum(r.Header)
	if err != nil {
		return err
	}
	if algorithm != "" {
		m.Headers["X-Amz-Checksum-Algorithm"], m.Headers[checksumTypeHeader] = algorithm, kind
		w.Header().Set("X-Amz-Checksum-Algorithm", algorithm)
		w.Header().Set(checksumTypeHeader, kind)
	}
	if _, err := s.Leases.Check(r.Context(), m.Name, s.condition(r)); err != nil {
		return err
	}
	for name := range r.Header {
		if strings.HasPrefix(name, "If-") { // minio-go sends the condition only now, so assemble needs it
			m.Headers[name] = strings.Join(r.Header[name], ",")
		}
	}
	latest, err := s.Metadata.Latest(r.Context(), r.name())
	if err != nil && !errors.Is(err, es.ErrNotFound) {
		return err
	}
	// IDs sort by the time of creation. The version number at the end is for result.
	id := fmt.Sprintf("%016x%s.%d", time.Now().UnixNano(), strings.ToLower(rand.Text()), latest.Version)
	m.Name = r.uploadName(id)
	m.Headers[buckets.VersionHeader], m.Headers[buckets.MarkerHeader] = buckets.NullID, "true"
	if _, err := s.Metadata.Add(r.Context(), m); err != nil {
		return err
	}
	return send(w, struct {
		XMLName               xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ InitiateMultipartUploadResult"`
		Bucket, Key, UploadId string
	}{Bucket: r.bucket, Key: r.key, UploadId: id})
}

// upload returns the upload with the request's uploadId.
func (s *Service) upload(r *request) (m es.Metadata, id string, err error) {
	id = r.query.Get("uploadId")
	m, err = s.buckets.Newest(r.Context(), r.uploadName(id))
	if errors.Is(err, es.ErrNotFound) || id == "" {
		err = refuse("NoSuchUpload", "there is no such upload: it may have been completed or aborted")
	}
	return m, id, err
}

func (s *Service) uploadPart(w http.ResponseWriter, r *request) error {
	number, err := r.partNumber()
	if err != nil {
		return err
	}
	upload, id, err := s.upload(r)
	if err != nil {
		return err
	}
	part := es.Metadata{
		Name:    buckets.PartName(id, number),
		Headers: map[string]string{buckets.VersionHeader: buckets.NullID, "Last-Modified": buckets.Now()},
	}
	algorithm, _, err := checksumIn(r.Header)
	if err != nil {
		return err
	}
	wanted := upload.Headers["X-Amz-Checksum-Algorithm"]
	if wanted != "" && algorithm != "" && !strings.EqualFold(wanted, algorithm) {
		return refuse("InvalidRequest", "the checksum is %s, but the upload was created with %s", algorithm, wanted)
	}
	if wanted != "" {
		r.Header.Set("X-Amz-Sdk-Checksum-Algorithm", wanted) // compute it even if the client does not send it
	}
	if r.isCopy() {
		return s.copyPart(w, r, part)
	}
	if part, err = s.store(w, r, part, nil); err != nil {
		return err
	}
	w.Header().Set("ETag", etag(part))
	setChecksumHeader(w, part)
	return nil
}

// copyPart stores a range of another object as a part.
func (s *Service) copyPart(w http.ResponseWriter, r *request, part es.Metadata) error {
	_, source, err := s.source(w, r)
	if err != nil {
		return err
	}
	from, to := int64(0), source.Size
	if text := r.Header.Get("X-Amz-Copy-Source-Range"); text != "" {
		_, err := fmt.Sscanf(text, "bytes=%d-%d", &from, &to)
		if err != nil || text != fmt.Sprintf("bytes=%d-%d", from, to) || from < 0 || from > to || to >= source.Size {
			return refuse("InvalidArgument", "X-Amz-Copy-Source-Range must be bytes=FIRST-LAST of the %d bytes of the source",
				source.Size)
		}
		to++
	}
	content, err := s.Objects.Read(r.Context(), source, from, to)
	if err != nil {
		return err
	}
	defer content.Close() // never fails
	b := &body{Payload: &signature.Payload{Reader: content, Size: to - from}, headers: part.Headers}
	if err := b.begin(r.Header); err != nil {
		return err
	}
	if part, err = s.storeBody(r, part, b, nil); err != nil {
		return err
	}
	return send(w, copied("CopyPartResult", part))
}

// parts returns the stored parts of an upload, by number.
func (s *Service) parts(ctx context.Context, id string) (map[int]es.Metadata, error) {
	if err := s.buckets.RefreshListings(ctx); err != nil {
		return nil, err
	}
	parts := map[int]es.Metadata{}
	prefix := buckets.PartsPrefix + id + "/"
	for v, err := range s.buckets.Versions(ctx, prefix, &es.Position{}) {
		if err != nil {
			return nil, err
		}
		number, err := strconv.Atoi(strings.TrimPrefix(v.Name, prefix))
		if err != nil {
			return nil, err
		}
		parts[number] = v.Metadata
	}
	return parts, nil
}

func (s *Service) abortUpload(w http.ResponseWriter, r *request) error {
	upload, _, err := s.upload(r)
	if err == nil {
		err = s.buckets.EndUpload(r.Context(), upload.Name)
	}
	return noContent(w, err)
}

func (s *Service) listParts(w http.ResponseWriter, r *request) error {
	type part struct {
		PartNumber         int
		LastModified, ETag string
		Size               int64
		checksum
	}
	var result struct {
		XMLName               xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ ListPartsResult"`
		Bucket, Key, UploadId string
		Initiator, Owner      *owner
		StorageClass          string
		PartNumberMarker      int
		NextPartNumberMarker  int
		MaxParts              int
		IsTruncated           bool
		ChecksumAlgorithm     string `xml:",omitempty"`
		ChecksumType          string `xml:",omitempty"`
		Parts                 []part `xml:"Part"`
	}
	limit, err := r.number("max-parts", maxKeys)
	if err != nil {
		return err
	}
	after := 0
	if r.query.Has("part-number-marker") {
		if after, err = r.number("part-number-marker", math.MaxInt32); err != nil {
			return err
		}
	}
	upload, id, err := s.upload(r)
	if err != nil {
		return err
	}
	stored, err := s.parts(r.Context(), id)
	if err != nil {
		return err
	}
	result.Bucket, result.Key, result.UploadId, result.StorageClass = r.bucket, r.key, id, "STANDARD"
	result.Initiator, result.Owner = r.owner(), r.owner()
	result.PartNumberMarker, result.MaxParts = after, limit
	result.ChecksumAlgorithm = upload.Headers["X-Amz-Checksum-Algorithm"]
	result.ChecksumType = upload.Headers[checksumTypeHeader]
	for number := after + 1; number <= maxParts; number++ {
		m, found := stored[number]
		if !found {
			continue
		}
		if len(result.Parts) == limit {
			result.IsTruncated = true
			break
		}
		result.NextPartNumberMarker = number
		result.Parts = append(result.Parts,
			part{number, buckets.Modified(m).Format(timeFormat), etag(m), m.Size, checksumOf(m)})
	}
	return send(w, result)
}

func (s *Service) listUploads(w http.ResponseWriter, r *request) error {
	type upload struct {
		Key, UploadId, StorageClass, Initiated string
		Initiator, Owner                       *owner
		ChecksumAlgorithm                      string `xml:",omitempty"`
		ChecksumType                           string `xml:",omitempty"`
	}
	var result struct {
		XMLName                           xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ ListMultipartUploadsResult"`
		Bucket                            string
		KeyMarker, UploadIdMarker, Prefix string

		NextKeyMarker      string `xml:",omitempty"`
		NextUploadIdMarker string `xml:",omitempty"`
		Delimiter          string `xml:",omitempty"`
		EncodingType       string `xml:",omitempty"`
		MaxUploads         int
		IsTruncated        bool
		Uploads            []upload `xml:"Upload"`
		CommonPrefixes     []folder
	}
	l, err := r.listing("max-uploads")
	if err != nil {
		return err
	}
	l.bucket = buckets.UploadsOf(r.bucket, r.settings)
	key, id := r.query.Get("key-marker"), r.query.Get("upload-id-marker")
	start := l.start(key)
	switch {
	case key != "" && id != "":
		start = l.after(key+buckets.IDSeparator+id, false)
	case key != "" && start.Version == 0: // after all uploads of that key
		start = l.after(key+buckets.IDSeparator, true)
	}
	if err := s.buckets.RefreshListings(r.Context()); err != nil {
		return err
	}
	items, more, err := s.list(r.Context(), l, start, true)
	if err != nil {
		return err
	}
	result.Bucket, result.Prefix, result.Delimiter = r.bucket, l.encodeKey(l.prefix), l.encodeKey(l.delimiter)
	result.KeyMarker, result.UploadIdMarker = l.encodeKey(key), id
	result.EncodingType, result.MaxUploads, result.IsTruncated = r.query.Get("encoding-type"), l.limit, more
	for _, i := range items {
		if i.folder != "" {
			result.CommonPrefixes = append(result.CommonPrefixes, folder{l.encodeKey(i.folder)})
			result.NextKeyMarker, result.NextUploadIdMarker = l.encodeKey(i.folder), ""
			continue
		}
		key, id, _ := strings.Cut(i.Key(l.bucket), buckets.IDSeparator)
		result.Uploads = append(result.Uploads, upload{
			Key: l.encodeKey(key), UploadId: id, StorageClass: "STANDARD", Initiator: r.owner(), Owner: r.owner(),
			Initiated:         buckets.Modified(i.Metadata).Format(timeFormat),
			ChecksumAlgorithm: i.Headers["X-Amz-Checksum-Algorithm"], ChecksumType: i.Headers[checksumTypeHeader],
		})
		result.NextKeyMarker, result.NextUploadIdMarker = l.encodeKey(key), id
	}
	if !more {
		result.NextKeyMarker, result.NextUploadIdMarker = "", ""
	}
	return send(w, result)
}
