package s3

import (
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"gostore/chapter12/apiservice/objects"
	"gostore/chapter12/apiservice/protocol"
	"gostore/chapter12/blobs/leases"
	"gostore/chapter12/es"
	"gostore/chapter12/tenants/buckets"
	"gostore/common/budget"
	"gostore/common/hash"
)

// putObject stores the body of the request as a new version of the object.
func (s *Service) putObject(w http.ResponseWriter, r *request) error {
	version, err := s.parseMetadata(r)
	if err != nil {
		return err
	}

	condition := r.writeCondition()
	if _, err := s.Leases.CheckCondition(r.Context(), version.Name, condition); err != nil {
		return err // so the client need not send the body
	}

	version, err = s.storeRequestBody(w, r, version, condition)
	if err != nil {
		return err
	}
	if err := s.confirmBucket(r, version); err != nil {
		return err
	}

	logAdded(w, version)
	r.setPutHeaders(w, version)
	return nil
}

// writeCondition returns the check of headers such as If-Match against the object's newest version,
// or nil if the request has none. The check runs when the new version gets its number, so only one
// of several concurrent requests succeeds.
func (r *request) writeCondition() leases.Condition {
	nativeCondition := protocol.ConditionOf(r.Header) // as the store's own API checks it
	if nativeCondition == nil {
		return nil
	}

	return func(newest es.Metadata) error {
		exists := newest.Hash != ""
		if !exists && r.Header.Get("If-Match") != "" {
			return es.ErrNotFound // S3 wants 404 here, not 412
		}
		return nativeCondition(withETag(newest))
	}
}

// parseMetadata returns the version that a request adds, without its size, hash and number.
func (s *Service) parseMetadata(r *request) (es.Metadata, error) {
	if err := checkStorageClass(r.Header); err != nil {
		return es.Metadata{}, err
	}
	ownLock, err := s.lockOfNewVersion(r)
	if err != nil {
		return es.Metadata{}, err
	}

	headers, err := protocol.ContentHeaders(r.Header)
	if err != nil {
		return es.Metadata{}, err
	}
	dropChunkedEncoding(headers)
	maps.Copy(headers, ownLock.Headers())
	headers["Last-Modified"] = buckets.LastModifiedNow() // replaced when the version is added

	if tags := r.Header.Get(buckets.TagsHeader); tags != "" {
		if err := checkTaggingHeader(tags); err != nil {
			return es.Metadata{}, err
		}
		headers[buckets.TagsHeader] = tags
	}

	meta, err := parseUserMeta(r.Header)
	if err != nil {
		return es.Metadata{}, err
	}

	version := es.Metadata{Name: r.objectName(), Headers: headers, Meta: meta}
	if err := es.CheckSize("the key, headers and tags", version, es.MaxDescription); err != nil {
		return es.Metadata{}, err
	}
	return version, nil
}

// validStorageClass matches the classes of S3. The store treats all of them like STANDARD.
var validStorageClass = regexp.MustCompile(
	`^(STANDARD(_IA)?|REDUCED_REDUNDANCY|ONEZONE_IA|INTELLIGENT_TIERING|GLACIER(_IR)?|DEEP_ARCHIVE|)$`)

func checkStorageClass(header http.Header) error {
	class := header.Get("X-Amz-Storage-Class")
	if !validStorageClass.MatchString(class) {
		return refuse("InvalidStorageClass", "there is no storage class %.80q: use STANDARD", class)
	}
	return nil
}

// dropChunkedEncoding removes aws-chunked from Content-Encoding. It says how the request's body is
// sent, not how the object is encoded.
func dropChunkedEncoding(headers map[string]string) {
	isSeparator := func(c rune) bool { return c == ',' || c == ' ' }
	encodings := strings.FieldsFunc(headers["Content-Encoding"], isSeparator)
	encodings = slices.DeleteFunc(encodings, func(encoding string) bool { return encoding == "aws-chunked" })

	if len(encodings) == 0 {
		delete(headers, "Content-Encoding")
		return
	}
	headers["Content-Encoding"] = strings.Join(encodings, ", ")
}

// storeRequestBody stores the body of a request, and adds the version if the condition allows it.
// It returns the version with its size, hash, number and ETag.
func (s *Service) storeRequestBody(
	w http.ResponseWriter, r *request, version es.Metadata, condition leases.Condition,
) (es.Metadata, error) {
	body, err := r.newVerifyingBody(r.newBody(w), version.Headers)
	if err != nil {
		return es.Metadata{}, err
	}

	version.Size = body.Size
	if body.SHA256 != nil {
		version.Hash = hash.Hash(body.SHA256).String()
	}

	release, err := budget.Take(r.Context(), objects.PutCost(version))
	if err != nil {
		return es.Metadata{}, err
	}
	defer release()

	return s.storeWithinQuota(r, version, body, condition)
}

// storeBody is like storeRequestBody, for a body from any source. The caller has set version.Size, and
// checked the quota.
func (s *Service) storeBody(
	ctx context.Context, r *request, version es.Metadata, body *verifyingBody, condition leases.Condition,
) (es.Metadata, error) {
	headers := version.Headers
	body.lastCheck = func() error { return s.prepareToAdd(r, headers) }

	// Put does not read an empty body, but only a read verifies it. An error that
	// merely wraps io.EOF is a failure, such as a broken connection to Elasticsearch.
	if version.Size == 0 {
		if _, err := body.Read(nil); err != io.EOF {
			return es.Metadata{}, err
		}
	}

	added, err := s.Objects.Put(ctx, version, body, condition)
	if body.SHA256 != nil && errors.Is(err, hash.ErrMismatch) {
		return es.Metadata{}, errHashMismatch()
	}
	return added, err
}

// prepareToAdd is the last step before a version with these headers is added. It authorizes the
// request again, and gives the version the ID "null" unless versioning is enabled by now. A version
// "null" replaces the previous one with that ID, so an outdated setting could destroy a version
// that the bucket is meant to keep.
func (s *Service) prepareToAdd(r *request, headers map[string]string) error {
	if err := s.reauthorize(r); err != nil {
		return err
	}

	if r.settings.Versioning != "Enabled" {
		headers[buckets.VersionHeader] = buckets.NullID
	}
	return nil
}

// setPutHeaders sets the headers of the response to a PUT.
func (r *request) setPutHeaders(w http.ResponseWriter, version es.Metadata) {
	w.Header().Set("ETag", etag(version))
	w.Header().Set("X-Amz-Object-Size", strconv.FormatInt(version.Size, 10))
	r.setNewVersionHeader(w, version)
	setChecksumHeaders(w, version)
}

// setNewVersionHeader tells the client the ID of the version that it has added, if versioning is
// enabled.
func (r *request) setNewVersionHeader(w http.ResponseWriter, version es.Metadata) {
	if r.settings.Versioning == "Enabled" {
		w.Header().Set(buckets.VersionHeader, buckets.IDOf(version))
	}
}

// setVersionHeader tells the client the ID of an existing version, if versioning is enabled or
// suspended.
func (r *request) setVersionHeader(w http.ResponseWriter, version es.Metadata) {
	if r.settings.Versioning != "" {
		w.Header().Set(buckets.VersionHeader, buckets.IDOf(version))
	}
}

// setChecksumHeaders tells the client the checksum of a version, and its type.
func setChecksumHeaders(w http.ResponseWriter, version es.Metadata) {
	for name, value := range version.Headers {
		if strings.HasPrefix(name, checksumPrefix) {
			w.Header().Set(name, value)
		}
	}
}

// getObject answers a GET or a HEAD for an object, or for one of its parts.
func (s *Service) getObject(w http.ResponseWriter, r *request) error {
	partNumber := noPart
	if r.query.Has("partNumber") {
		number, err := r.parsePartNumber()
		if err != nil {
			return err
		}
		partNumber = number
	}

	version, err := s.findVersion(r)
	if err != nil {
		return err
	}

	r.setGetHeaders(w, version)
	if err := r.checkTypeInV2(w.Header().Get("Content-Type")); err != nil {
		return err
	}
	if err := r.overrideHeaders(w.Header()); err != nil {
		return err
	}
	if err := s.setTagCount(w, r, version); err != nil {
		return err
	}

	isEmptyPart := false
	if partNumber != noPart {
		isEmptyPart, err = r.setRangeToPart(w, version, partNumber)
		if err != nil {
			return err
		}
	}
	if err := s.setBodyChecksum(w, r, version, partNumber); err != nil {
		return err
	}

	if isEmptyPart {
		return protocol.ServeEmpty(w, r.Request, withETag(version))
	}
	return protocol.Serve(w, r.Request, s.Objects, withETag(version))
}

// setGetHeaders sets the response headers that describe a version.
func (r *request) setGetHeaders(w http.ResponseWriter, version es.Metadata) {
	header := w.Header()
	header.Set("Content-Type", "binary/octet-stream") // unless the version has its own
	header.Set("Accept-Ranges", "bytes")
	header.Set("Content-Length", strconv.FormatInt(version.Size, 10))

	for name, value := range version.Headers {
		if !strings.HasPrefix(name, "X-Amz-") {
			header.Set(name, value)
		}
	}
	for key, value := range version.Meta {
		// header.Set would capitalize the name, and boto3 would pass it on like that.
		header[strings.ToLower(metaPrefix+key)] = []string{encodeMetaValue(value)}
	}

	header.Set("Last-Modified", buckets.Modified(version).Format(http.TimeFormat))
	header.Set("ETag", etag(version))
	r.setVersionHeader(w, version)
	r.setLockHeaders(w, version)
}

// overrideHeaders sets the response headers that the URL asks for. Only a signed URL may do so.
// Otherwise a link could turn a public image into a web page.
func (r *request) overrideHeaders(header http.Header) error {
	names := []string{
		"content-type", "content-language", "expires", "cache-control", "content-disposition", "content-encoding",
	}

	for _, name := range names {
		value := r.query.Get("response-" + name)
		if value == "" {
			continue
		}
		if r.signature.AccessKey == "" {
			return refuse("InvalidRequest", "response-%s needs a signed request", name)
		}
		header.Set(name, value)
	}
	return nil
}

// withETag returns a copy of a version that has the header Etag, even if it was not stored over S3.
func withETag(version es.Metadata) es.Metadata {
	headers := map[string]string{}
	maps.Copy(headers, version.Headers)
	headers["Etag"] = etag(version)

	version.Headers = headers
	return version
}
