package s3

import (
	"encoding/xml"
	"net/http"
	"net/url"
	"strings"

	"gostore/chapter11/apiservice/objects"
	"gostore/chapter11/buckets"
	"gostore/chapter11/es"
	"gostore/common/httpd"
)

// copyObject adds a version that lists the same blobs (stored contents) as the source. It copies no
// data, but may read it to compute a checksum.
func (s *Service) copyObject(w http.ResponseWriter, r *request) error {
	algorithm, _, err := parseChecksumChoice(r.Header) // a copy ignores the chosen checksum type
	if err != nil {
		return err
	}

	sourceRequest, err := r.parseCopySource()
	if err != nil {
		return err
	}
	source, err := s.findSource(w, sourceRequest)
	if err != nil {
		return err
	}

	version, err := r.parseCopyMetadata(sourceRequest, source)
	if err != nil {
		return err
	}
	if err := s.setCopyChecksum(r.Context(), algorithm, source, version.Headers); err != nil {
		return err
	}

	version, err = s.addCopy(r, version, source)
	if err != nil {
		return err
	}
	if err := s.confirmBucket(r, version); err != nil {
		return err
	}

	r.setNewVersionHeader(w, version)
	return sendXML(w, newCopyResult("CopyObjectResult", version))
}

// addCopy adds a version with the blobs of source, and returns it with its number.
func (s *Service) addCopy(r *request, version, source es.Metadata) (es.Metadata, error) {
	if err := s.prepareToAdd(r, version.Headers); err != nil {
		return es.Metadata{}, err
	}

	blobs, err := s.Metadata.Blobs(r.Context(), source)
	if err != nil {
		return es.Metadata{}, err
	}
	version.Blobs = blobs
	version.Size = source.Size
	version.Hash = source.Hash
	version.Pieces = source.Pieces
	version.Assembled = source.Assembled

	// A client that has hung up will try again, and may then write something newer. This copy must
	// not arrive late and replace that.
	clientStillWaits := func(es.Metadata) error {
		if httpd.HasHungUp(r.Request) {
			return refuse("RequestTimeout", "the client has closed the connection")
		}
		return nil
	}
	condition := r.writeCondition().And(clientStillWaits)

	version.Version, err = s.Leases.AddCopy(r.Context(), version, condition)
	if err != nil {
		return es.Metadata{}, err
	}
	return version, nil
}

// parseCopySource returns a request for the object that r wants to copy. It has the headers of r.
func (r *request) parseCopySource() (*request, error) {
	escapedPath, rawQuery, _ := strings.Cut(r.Header.Get("X-Amz-Copy-Source"), "?")

	path, err := url.QueryUnescape(escapedPath) // as in S3, + is a space
	if err != nil {
		return nil, errMalformedSource()
	}
	bucket, key, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	if key == "" || !isText(path) {
		return nil, errMalformedSource()
	}

	query, err := url.ParseQuery(rawQuery)
	if err != nil {
		return nil, errMalformedSource()
	}
	for name := range query {
		if name != "versionId" {
			return nil, refuse("NotImplemented", "X-Amz-Copy-Source cannot have the parameter %.80q", name)
		}
	}

	return &request{Request: r.Request, query: query, bucket: bucket, key: key}, nil
}

func errMalformedSource() error {
	return refuse("InvalidArgument", "X-Amz-Copy-Source must be BUCKET/KEY in UTF-8, escaped like a URL")
}

// findSource returns the version to copy, if the conditions hold. It puts the version's ID into the
// response.
func (s *Service) findSource(w http.ResponseWriter, sourceRequest *request) (es.Metadata, error) {
	if err := s.authorizeSource(sourceRequest); err != nil {
		return es.Metadata{}, err
	}

	source, err := s.findVersion(sourceRequest)
	if err != nil {
		return es.Metadata{}, explainPlus(sourceRequest.Header, err)
	}
	if _, err := source.BlobHash(); err != nil { // its metadata is corrupt
		return es.Metadata{}, err
	}
	if err := checkSourceConditions(sourceRequest.Header, source); err != nil {
		return es.Metadata{}, err
	}

	if sourceRequest.settings.Versioning != "" {
		w.Header().Set("X-Amz-Copy-Source-Version-Id", buckets.IDOf(source))
	}
	return source, nil
}

// explainPlus adds a likely cause to the error for a missing source: the client has not escaped a
// plus sign in its key.
func explainPlus(header http.Header, err error) error {
	s3Err, status := toS3Error(err)
	if status != http.StatusNotFound || !strings.Contains(header.Get("X-Amz-Copy-Source"), "+") {
		return err
	}

	return &Error{
		Code:    s3Err.Code,
		Message: s3Err.Message + ". In X-Amz-Copy-Source, + is a space: write a plus sign as %2B",
		Header:  s3Err.Header,
	}
}

// authorizeSource loads r.settings, and checks that the bucket exists and has the expected owner.
func (s *Service) authorizeSource(r *request) error {
	settings, err := s.buckets.Cached(r.Context(), r.bucket)
	if err != nil {
		return err
	}
	r.settings = settings

	if !settings.Exists() {
		return refuse("NoSuchBucket", "there is no bucket %s", r.bucket)
	}
	return checkOwner(r.Header, "X-Amz-Source-Expected-Bucket-Owner", settings)
}

// checkSourceConditions evaluates headers such as X-Amz-Copy-Source-If-Match, as a GET would
// evaluate If-Match.
func checkSourceConditions(header http.Header, source es.Metadata) error {
	conditions := http.Header{}
	for name, values := range header {
		condition, ok := strings.CutPrefix(name, "X-Amz-Copy-Source-")
		if ok && values[0] != "" {
			conditions[condition] = values
		}
	}
	quoteETags(conditions)

	if objects.CheckConditions(conditions, withETag(source)) != nil {
		return refuse("PreconditionFailed", "the source is not what the conditions ask for")
	}
	return nil
}

// parseCopyMetadata returns the version that a copy adds. The metadata is that of the source,
// unless the request replaces it.
func (r *request) parseCopyMetadata(sourceRequest *request, source es.Metadata) (es.Metadata, error) {
	version, err := r.parseMetadata()
	if err != nil {
		return es.Metadata{}, err
	}
	if err := checkDirectives(r.Header); err != nil {
		return es.Metadata{}, err
	}

	keepMetadata := r.Header.Get(metadataDirective) != "REPLACE"
	isOntoItself := sourceRequest.objectName() == r.objectName() && sourceRequest.query.Get("versionId") == ""
	if isOntoItself && keepMetadata {
		return es.Metadata{}, refuse("InvalidRequest", "an object can be copied to itself only with other metadata")
	}

	if keepMetadata {
		version.Meta = source.Meta
	}
	for name, value := range source.Headers {
		isMetadata := !strings.HasPrefix(name, "X-Amz-") && name != "Last-Modified"
		if describesBytes(name) || (keepMetadata && isMetadata) {
			version.Headers[name] = value
		}
	}
	version.Headers["Etag"] = etag(source)
	return version, nil
}

// describesBytes reports whether a header of a version is about its checksum or its parts. Such a
// header is true of every copy.
func describesBytes(name string) bool {
	return strings.HasPrefix(name, checksumPrefix) || name == partSizesHeader || name == partChecksumsHeader
}

// These headers say whether a copy gets the metadata and the tags of its source. By default it
// does. Objects have no tags here, but clients send that header anyway.
const (
	metadataDirective = "X-Amz-Metadata-Directive"
	taggingDirective  = "X-Amz-Tagging-Directive"
)

func checkDirectives(header http.Header) error {
	for _, name := range []string{metadataDirective, taggingDirective} {
		value := header.Get(name)
		isValid := value == "" || value == "COPY" || value == "REPLACE"
		if !isValid {
			return refuse("InvalidArgument", "%s must be COPY or REPLACE", name)
		}
	}
	return nil
}

type copyResult struct {
	XMLName      xml.Name
	ETag         string
	LastModified string
	checksum
}

func newCopyResult(elementName string, version es.Metadata) copyResult {
	return copyResult{
		XMLName:      xml.Name{Space: namespace, Local: elementName},
		ETag:         etag(version),
		LastModified: buckets.Modified(version).Format(timeFormat),
		checksum:     checksumOf(version),
	}
}
