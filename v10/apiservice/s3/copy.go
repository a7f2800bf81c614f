package s3

import (
	"context"
	"encoding/base64"
	"encoding/xml"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strings"

	"gostore/chapter10/es"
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
	from := &request{Request: r.Request, query: values, bucket: bucket, key: key}
	if from.settings, err = s.buckets.get(r.Context(), bucket); err != nil {
		return nil, es.Metadata{}, err
	}
	switch {
	case !r.account.MayRead(bucket) && !from.settings.Public:
		return nil, es.Metadata{}, refuse("AccessDenied", "account %s may not read bucket %s", r.account.Key, bucket)
	case from.settings.Created.IsZero():
		return nil, es.Metadata{}, refuse("NoSuchBucket", "there is no bucket %s", bucket)
	}
	if err := checkOwner(r.Header, "X-Amz-Source-Expected-Bucket-Owner", from.settings); err != nil {
		return nil, es.Metadata{}, err
	}
	m, err := s.wanted(w, from)
	if err == nil {
		err = checkSource(r.Header, m)
	}
	if from.settings.Versioning != "" {
		w.Header().Set("X-Amz-Copy-Source-Version-Id", idOf(m))
	}
	return from, m, err
}

// checkSource evaluates the conditions for the source of a copy. Like a GET, it ignores malformed dates.
func checkSource(header http.Header, m es.Metadata) error {
	const prefix = "X-Amz-Copy-Source-If-"
	tag := strings.Trim(etag(m), `"`)
	match, none := header.Get(prefix+"Match"), header.Get(prefix+"None-Match")
	unmodified, errUnmodified := http.ParseTime(header.Get(prefix + "Unmodified-Since"))
	changed, errChanged := http.ParseTime(header.Get(prefix + "Modified-Since"))
	switch {
	case match != "" && strings.Trim(match, `"`) != tag,
		match == "" && errUnmodified == nil && modified(m).After(unmodified),
		none != "" && strings.Trim(none, `"`) == tag,
		none == "" && errChanged == nil && !modified(m).After(changed):
		return refuse("PreconditionFailed", "the source is not what the conditions ask for")
	}
	return nil
}

// copyObject adds a version that refers to the content of another one. It copies no data.
func (s *Service) copyObject(w http.ResponseWriter, r *request) error {
	algorithm, _, err := uploadChecksum(r.Header)
	if err != nil {
		return err
	}
	from, source, err := s.source(w, r)
	if err != nil {
		return err
	}
	m, err := r.described()
	if err != nil {
		return err
	}
	replace, err := r.replaces("X-Amz-Metadata-Directive")
	if err != nil {
		return err
	}
	replaceTags, err := r.replaces("X-Amz-Tagging-Directive")
	if err != nil {
		return err
	}
	if from.name() == r.name() && !replace && from.query.Get("versionId") == "" {
		return refuse("InvalidRequest", "an object can be copied to itself only with other metadata")
	}
	if !replace {
		m.Meta = source.Meta
	}
	for name, value := range source.Headers {
		isContent := name == "Etag" || strings.HasPrefix(name, checksumHeader) || name == partsHeader
		isOwn := name == versionHeader || name == "Last-Modified"
		switch {
		case isContent, name == taggingHeader && !replaceTags, !replace && !isOwn && name != taggingHeader:
			m.Headers[name] = value
		}
	}
	if m.Headers["Etag"] == "" {
		m.Headers["Etag"] = etag(source)
	}
	m.Size, m.Hash = source.Size, source.Hash
	if err := s.sumCopy(r.Context(), algorithm, source, m.Headers); err != nil {
		return err
	}
	if source.Pieces == 0 {
		m.Version, err = s.Claims.AddVersion(r.Context(), m, s.condition(r))
	} else {
		pieces, failed := s.Objects.Pieces(r.Context(), source)
		if failed != nil {
			return failed
		}
		m, err = s.Uploads.Assemble(r.Context(), m, pieces, s.condition(r))
	}
	if err != nil {
		return err
	}
	if r.settings.Versioning == "Enabled" {
		w.Header().Set(versionHeader, idOf(m))
	}
	return send(w, copied("CopyObjectResult", m))
}

// sumCopy replaces the checksum in headers if the client asks for another algorithm. Only then does it read the
// content.
func (s *Service) sumCopy(ctx context.Context, algorithm string, source es.Metadata, headers map[string]string) error {
	name := checksumHeader + http.CanonicalHeaderKey(algorithm)
	if algorithm == "" || headers[name] != "" && headers[checksumTypeHeader] == "FULL_OBJECT" {
		return nil
	}
	content, err := s.Objects.Read(ctx, source, 0, source.Size)
	if err != nil {
		return err
	}
	defer content.Close() // never fails
	sum := checksums[http.CanonicalHeaderKey(algorithm)]()
	if _, err := io.Copy(sum, content); err != nil {
		return err
	}
	maps.DeleteFunc(headers, func(name, _ string) bool { return strings.HasPrefix(name, checksumHeader) })
	headers[name], headers[checksumTypeHeader] = base64.StdEncoding.EncodeToString(sum.Sum(nil)), "FULL_OBJECT"
	return nil
}

// replaces reports whether a header says REPLACE rather than COPY, which is the default.
func (r *request) replaces(header string) (bool, error) {
	switch r.Header.Get(header) {
	case "", "COPY":
		return false, nil
	case "REPLACE":
		return true, nil
	}
	return false, refuse("InvalidArgument", "%s must be COPY or REPLACE", header)
}

type copyResult struct {
	XMLName            xml.Name
	ETag, LastModified string
	completedChecksums
}

func copied(name string, m es.Metadata) copyResult {
	return copyResult{xml.Name{Space: namespace, Local: name}, etag(m), modified(m).Format(timeFormat), checksumsOf(m)}
}
