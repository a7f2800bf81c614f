package s3

import (
	"encoding/xml"
	"net/http"
	"strings"
)

// errOnlyInChapter12 returns the 501 for a feature of S3 that this chapter leaves out.
func errOnlyInChapter12(feature string) error {
	return refuse("NotImplemented", "only chapter 12 has %s", feature)
}

// allUsersURI stands for everybody in a grant.
const allUsersURI = "http://acs.amazonaws.com/groups/global/AllUsers"

// leftOutFeature returns the feature of chapter 12 that the query or a header asks for, or "".
func (r *request) leftOutFeature() string {
	isPublicACL := r.Header.Get("X-Amz-Acl") == "public-read"
	isPublicGrant := strings.Contains(r.Header.Get("X-Amz-Grant-Read"), allUsersURI)
	readsObjectTags := r.route() == "GET /bucket/key?tagging" // see getTags

	switch {
	case isPublicACL || isPublicGrant:
		return "public buckets"
	case r.query.Has("policy"):
		return "bucket policies"
	case r.query.Has("lifecycle"):
		return "lifecycle rules"
	case r.query.Has("attributes"):
		return "GetObjectAttributes"
	case r.query.Has("tagging") && !readsObjectTags:
		return "tags"
	case !isEmptyHeader(r.Header["X-Amz-Tagging"]):
		return "tags"
	}
	return ""
}

// isForm reports whether the request is an upload from an HTML form.
func (r *request) isForm() bool {
	isMultipart := strings.HasPrefix(strings.ToLower(r.Header.Get("Content-Type")), "multipart/form-data")
	namesOnlyBucket := r.bucket != "" && r.key == "" && len(r.query) == 0
	return r.Method == http.MethodPost && isMultipart && namesOnlyBucket
}

type tagsResult struct {
	XMLName xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ Tagging"`
	TagSet  struct{}
}

// getTags sends an empty list. The AWS CLI asks for the tags of a large object before it copies it.
func (s *Service) getTags(w http.ResponseWriter, r *request) error {
	version, err := s.findVersion(r)
	if err != nil {
		return err
	}

	r.setVersionHeader(w, version)
	return sendXML(w, tagsResult{})
}
