package s3

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"gostore/chapter12/apiservice/leases"
	"gostore/chapter12/apiservice/objects"
	"gostore/chapter12/buckets"
	"gostore/chapter12/es"
	"gostore/common/hash"
	"gostore/common/httpd"
)

const metaPrefix = "X-Amz-Meta-"

// storageClass matches the classes of S3. The store treats all of them like STANDARD.
var storageClass = regexp.MustCompile(
	`^(STANDARD(_IA)?|REDUCED_REDUNDANCY|ONEZONE_IA|INTELLIGENT_TIERING|GLACIER(_IR)?|DEEP_ARCHIVE|)$`)

// checkPromises refuses headers that ask for more than the store does. If it ignored them, the client would rely on a
// protection that its object does not have.
func checkPromises(header http.Header) error {
	for name := range header {
		switch {
		case strings.HasPrefix(name, "X-Amz-Object-Lock-") && header.Get(name) != "OFF":
			return refuse("InvalidRequest", "the bucket has no object lock: %s is not supported", name)
		case name == "X-Amz-Storage-Class" && !storageClass.MatchString(header.Get(name)):
			return refuse("InvalidStorageClass", "there is no storage class %.80q", header.Get(name))
		}
	}
	return nil
}

// parseMetadata returns the version that a request adds, without its size, hash and number.
func (r *request) parseMetadata() (m es.Metadata, err error) {
	m.Name = r.name()
	if err := checkPromises(r.Header); err != nil {
		return m, err
	}
	if m.Headers, err = objects.ContentHeaders(r.Header); err != nil {
		return m, err
	}
	encodings := strings.FieldsFunc(m.Headers["Content-Encoding"], func(c rune) bool { return c == ',' || c == ' ' })
	encodings = slices.DeleteFunc(encodings, func(e string) bool { return e == "aws-chunked" }) // of the body only
	if m.Headers["Content-Encoding"] = strings.Join(encodings, ", "); len(encodings) == 0 {
		delete(m.Headers, "Content-Encoding")
	}
	if tags := r.Header.Get(taggingHeader); tags != "" {
		if _, err := parseTags(tags); err != nil {
			return m, err
		}
		m.Headers[taggingHeader] = tags
	}
	m.Headers["Last-Modified"] = buckets.Now()
	m.Meta, err = userMeta(r.Header)
	return m, err
}

// beforeAdding authorizes a request again, and marks its version as "null" unless versioning is enabled by now. With
// the old setting, the version might replace one that the bucket is meant to keep.
func (s *Service) beforeAdding(r *request, headers map[string]string) error {
	if err := s.reauthorize(r); err != nil {
		return err
	}
	if r.settings.Versioning != "Enabled" {
		headers[buckets.VersionHeader] = buckets.NullID
	}
	return nil
}

// maxMeta is the largest size of an object's user metadata, names and values, in bytes.
const maxMeta = 2 << 10

// userMeta returns the headers X-Amz-Meta-*, which the native API calls X-Object-Meta-*.
func userMeta(header http.Header) (map[string]string, error) {
	meta, size := map[string]string{}, 0
	for name, values := range header {
		if key, ours := strings.CutPrefix(name, metaPrefix); ours && key != "" {
			meta[key] = strings.Join(values, ",")
			size += len(key) + len(meta[key])
		}
	}
	if size > maxMeta || len(meta) > objects.MaxMetaHeaders {
		return nil, refuse("MetadataTooLarge", "%d headers %s* with %d bytes: at most %d headers with %d bytes are allowed",
			len(meta), metaPrefix, size, objects.MaxMetaHeaders, maxMeta)
	}
	return meta, nil
}

func (s *Service) putObject(w http.ResponseWriter, r *request) error {
	m, err := r.parseMetadata()
	if err != nil {
		return err
	}
	allows := s.condition(r)
	if _, err := s.Leases.Check(r.Context(), m.Name, allows); err != nil {
		return err // so the client need not send the body
	}
	m, err = s.store(w, r, m, allows)
	if err != nil {
		return err
	}
	if err := s.confirm(r, m); err != nil {
		return err
	}
	r.setPutHeaders(w, m)
	return nil
}

// store stores the body of a request and adds a version.
func (s *Service) store(w http.ResponseWriter, r *request, m es.Metadata,
	allows leases.Condition) (es.Metadata, error) {
	b, err := r.newBody(httpd.NewBody(w, r.Request), m.Headers)
	if err != nil {
		return m, err
	}
	return s.storeBody(r, m, b, allows)
}

func (s *Service) storeBody(r *request, m es.Metadata, b *body, allows leases.Condition) (es.Metadata, error) {
	defer b.summing.Wait()
	ctx := r.Context()
	m.Size, b.atEnd = b.Size, func() error { return s.beforeAdding(r, m.Headers) }
	if m.Size == 0 { // the functions below do not read an empty body, so verify it here
		if _, err := b.Read(nil); !errors.Is(err, io.EOF) {
			return m, err
		}
	}
	if b.SHA256 != nil {
		return s.storeAnnounced(ctx, m, b, allows)
	}
	buffer, giveBack := s.Objects.Buffer(m.Size)
	defer giveBack()
	if buffer == nil {
		return s.Uploads.Store(ctx, m, b, allows)
	}
	n, err := io.ReadFull(b, buffer)
	if !b.isVerified() {
		return m, err
	}
	blob := hash.Of(buffer[:n])
	m.Hash, m.Size = blob.String(), int64(n)
	m.Version, err = s.Objects.PutBytes(ctx, m, blob, buffer[:n], allows)
	return m, err
}

// storeAnnounced stores a body whose hash the client has announced. It splits only a large part of a multipart upload,
// because the pieces of an object have at most objects.MaxPiece bytes.
func (s *Service) storeAnnounced(ctx context.Context, m es.Metadata, b *body, allows leases.Condition) (
	stored es.Metadata, err error) {
	blob := hash.Hash(b.SHA256)
	m.Hash = blob.String()
	if strings.HasPrefix(m.Name, buckets.PartsPrefix) && m.Size > objects.MaxPiece {
		m, err = s.Uploads.Store(ctx, m, b, allows)
	} else {
		m.Version, err = s.Objects.Put(ctx, m, blob, b, allows)
	}
	if errors.Is(err, hash.ErrMismatch) {
		err = errOtherHash()
	}
	return m, err
}

// setVersionHeader sets the header with the ID of the returned version.
func (r *request) setVersionHeader(w http.ResponseWriter, m es.Metadata) {
	if r.settings.Versioning != "" {
		w.Header().Set(buckets.VersionHeader, buckets.IDOf(m))
	}
}

// setAddedHeader sets the header with the ID of a version that the request has added, if the bucket has versioning
// enabled.
func (r *request) setAddedHeader(w http.ResponseWriter, m es.Metadata) {
	if r.settings.Versioning == "Enabled" {
		w.Header().Set(buckets.VersionHeader, buckets.IDOf(m))
	}
}

// setPutHeaders sets the headers of the response to a PUT.
func (r *request) setPutHeaders(w http.ResponseWriter, m es.Metadata) {
	w.Header().Set("ETag", etag(m))
	w.Header().Set("X-Amz-Object-Size", strconv.FormatInt(m.Size, 10))
	r.setAddedHeader(w, m)
	setChecksumHeader(w, m)
}

func setChecksumHeader(w http.ResponseWriter, m es.Metadata) {
	for name, value := range m.Headers {
		if strings.HasPrefix(name, checksumHeader) {
			w.Header().Set(name, value)
		}
	}
}

func (s *Service) getObject(w http.ResponseWriter, r *request) (err error) {
	part := 0
	if r.query.Has("partNumber") {
		if part, err = r.partNumber(); err != nil {
			return err
		}
	}
	m, err := s.findVersion(w, r)
	if err != nil {
		return err
	}
	header := w.Header()
	header.Set("Content-Type", "binary/octet-stream") // the default
	header.Set("Accept-Ranges", "bytes")
	header.Set("Content-Length", strconv.FormatInt(m.Size, 10))
	for name, value := range m.Headers {
		if !strings.HasPrefix(name, "X-Amz-") {
			header.Set(name, value)
		}
	}
	for key, value := range m.Meta {
		header[strings.ToLower(metaPrefix+key)] = []string{value} // lower case, because boto3 keeps the case
	}
	header.Set("Last-Modified", buckets.Modified(m).Format(http.TimeFormat))
	header.Set("ETag", etag(m))
	r.setVersionHeader(w, m)
	if err := cmp.Or(r.replaceHeaders(header), s.setTagCount(w, r, m), r.selectPart(w, m, part)); err != nil {
		return err
	}
	if err := s.setBodyChecksum(w, r, m, part); err != nil {
		return err
	}
	if r.Method == http.MethodHead {
		return objects.Head(w, r.Request, withETag(m))
	}
	return s.Objects.Serve(w, r.Request, withETag(m))
}

// replaceHeaders sets the headers that the URL asks for. Only a signed URL may do so. Otherwise a link could turn a
// public image into a web page.
func (r *request) replaceHeaders(header http.Header) error {
	for _, name := range []string{
		"content-type", "content-language", "expires", "cache-control", "content-disposition", "content-encoding",
	} {
		value := r.query.Get("response-" + name)
		if value != "" && r.signature.AccessKey == "" {
			return refuse("InvalidRequest", "response-%s needs a signed request", name)
		}
		if value != "" {
			header.Set(name, value)
		}
	}
	return nil
}

// withETag adds the ETag to the headers of a version that has none.
func withETag(m es.Metadata) es.Metadata {
	headers := map[string]string{}
	maps.Copy(headers, m.Headers)
	headers["Etag"] = etag(m)
	m.Headers = headers
	return m
}

// condition returns the request's condition for the version that it replaces, or nil. It is evaluated when the new
// version gets its number, so only one of several concurrent requests succeeds.
func (s *Service) condition(r *request) leases.Condition {
	allows := objects.ConditionOf(r.Header)
	if allows == nil {
		return nil
	}
	return func(newest es.Metadata) error {
		if newest.Hash == "" && r.Header.Get("If-Match") != "" {
			return es.ErrNotFound
		}
		return allows(withETag(newest))
	}
}
