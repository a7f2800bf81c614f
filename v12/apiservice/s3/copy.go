package s3

import (
	"cmp"
	"encoding/xml"
	"net/http"
	"net/url"
	"strings"

	"gostore/chapter12/apiservice/objects"
	"gostore/chapter12/buckets"
	"gostore/chapter12/es"
	"gostore/common/httpd"
)

// source returns the version to copy, and a request for that object.
func (s *Service) source(w http.ResponseWriter, r *request) (*request, es.Metadata, error) {
	path, query, _ := strings.Cut(r.Header.Get("X-Amz-Copy-Source"), "?")
	path, err := url.PathUnescape(path)
	bucket, key, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	values, err2 := url.ParseQuery(query)
	if err != nil || err2 != nil || key == "" {
		return nil, es.Metadata{}, refuse("InvalidArgument", "X-Amz-Copy-Source must be BUCKET/KEY, escaped like a URL")
	}
	for name := range values {
		if name != "versionId" {
			return nil, es.Metadata{}, refuse("NotImplemented", "X-Amz-Copy-Source cannot have the parameter %.80q", name)
		}
	}
	from := &request{Request: r.Request, query: values, bucket: bucket, key: key, account: r.account}
	if from.settings, err = s.buckets.Cached(r.Context(), bucket); err != nil {
		return nil, es.Metadata{}, err
	}
	switch {
	case !r.account.MayRead(bucket) && !from.isPublic():
		return nil, es.Metadata{}, refuse("AccessDenied", "account %s may not read bucket %s", r.account.Key, bucket)
	case !from.settings.Exists():
		return nil, es.Metadata{}, refuse("NoSuchBucket", "there is no bucket %s", bucket)
	}
	if err := checkOwner(r.Header, "X-Amz-Source-Expected-Bucket-Owner", from.settings); err != nil {
		return nil, es.Metadata{}, err
	}
	m, err := s.findVersion(w, from)
	if err == nil {
		_, damaged := m.Blob()
		err = cmp.Or(damaged, checkSource(r.Header, m))
	}
	if from.settings.Versioning != "" {
		w.Header().Set("X-Amz-Copy-Source-Version-Id", buckets.IDOf(m))
	}
	return from, m, err
}

// checkSource evaluates the conditions for the source of a copy, as a GET would.
func checkSource(header http.Header, m es.Metadata) error {
	conditions := http.Header{}
	for name, values := range header {
		if condition, is := strings.CutPrefix(name, "X-Amz-Copy-Source-"); is && values[0] != "" {
			conditions[condition] = values
		}
	}
	quoteTags(conditions)
	if objects.Precondition(conditions, withETag(m)) != nil {
		return refuse("PreconditionFailed", "the source is not what the conditions ask for")
	}
	return nil
}

// copyObject adds a version that lists the same blobs as another one. It moves no data.
func (s *Service) copyObject(w http.ResponseWriter, r *request) error {
	algorithm, _, err := uploadChecksum(r.Header)
	if err != nil {
		return err
	}
	from, source, err := s.source(w, r)
	if err != nil {
		return err
	}
	m, err := r.parseCopyMetadata(from, source)
	if err != nil {
		return err
	}
	if err := s.copyTags(from, source, m.Headers); err != nil {
		return err
	}
	if err := s.sumCopy(r.Context(), algorithm, source, m.Headers); err != nil {
		return err
	}
	if err := s.beforeAdding(r, m.Headers); err != nil {
		return err
	}
	m.Size, m.Hash, m.Pieces, m.Assembled = source.Size, source.Hash, source.Pieces, source.Assembled
	if m.Blobs, err = s.Metadata.Blobs(r.Context(), source); err != nil {
		return err
	}
	m.Version, err = s.Leases.AddCopy(r.Context(), m, s.condition(r).And(func(es.Metadata) error {
		if httpd.HasHungUp(r.Request) { // the client will try again, and may write something newer first
			return refuse("RequestTimeout", "the client has closed the connection")
		}
		return nil
	}))
	if err != nil {
		return err
	}
	if err := s.confirm(r, m); err != nil {
		return err
	}
	r.setAddedHeader(w, m)
	return send(w, copied("CopyObjectResult", m))
}

// parseCopyMetadata returns the version that a copy adds. The metadata is that of the source, unless the request
// replaces it.
func (r *request) parseCopyMetadata(from *request, source es.Metadata) (es.Metadata, error) {
	m, err := r.parseMetadata()
	replace := r.Header.Get(metadataDirective) == "REPLACE"
	if err := cmp.Or(err, checkDirectives(r.Header)); err != nil {
		return m, err
	}
	if from.name() == r.name() && !replace && from.query.Get("versionId") == "" {
		return m, refuse("InvalidRequest", "an object can be copied to itself only with other metadata")
	}
	if !replace {
		m.Meta = source.Meta
	}
	for name, value := range source.Headers {
		isOfContent := strings.HasPrefix(name, checksumHeader) || name == partsHeader || name == partSumsHeader
		if isOfContent || !replace && !strings.HasPrefix(name, "X-Amz-") && name != "Last-Modified" {
			m.Headers[name] = value
		}
	}
	m.Headers["Etag"] = etag(source)
	return m, nil
}

// These headers say whether a copy gets the metadata and the tags of its source. That is the default.
const metadataDirective, taggingDirective = "X-Amz-Metadata-Directive", "X-Amz-Tagging-Directive"

func checkDirectives(header http.Header) error {
	for _, name := range []string{metadataDirective, taggingDirective} {
		if value := header.Get(name); value != "" && value != "COPY" && value != "REPLACE" {
			return refuse("InvalidArgument", "%s must be COPY or REPLACE", name)
		}
	}
	return nil
}

type copyResult struct {
	XMLName            xml.Name
	ETag, LastModified string
	checksum
}

func copied(name string, m es.Metadata) copyResult {
	modified := buckets.Modified(m).Format(timeFormat)
	return copyResult{xml.Name{Space: namespace, Local: name}, etag(m), modified, checksumOf(m)}
}
