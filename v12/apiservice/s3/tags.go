package s3

import (
	"cmp"
	"encoding/xml"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"gostore/chapter12/buckets"
	"gostore/chapter12/es"
)

type tagging struct {
	XMLName xml.Name      `xml:"http://s3.amazonaws.com/doc/2006-03-01/ Tagging"`
	Tags    []buckets.Tag `xml:"TagSet>Tag"`
}

const (
	taggingHeader = "X-Amz-Tagging"
	maxObjectTags = 10
	maxBucketTags = 50
	maxTagKey     = 128
	maxTagValue   = 256
	allowedInATag = " _.:/=+-@"
)

// tagBody has the tags that a client sends.
type tagBody struct {
	TagSet *struct {
		Tag []buckets.Tag
		unknown
	}
	unknown
}

// readTags reads the tags in the body of a request.
func (s *Service) readTags(w http.ResponseWriter, r *request, limit int) ([]buckets.Tag, error) {
	var body tagBody
	if err := s.decode(w, r, &body); err != nil || body.TagSet == nil {
		return nil, cmp.Or(err, refuse("MalformedXML", "there is no TagSet"))
	}
	return body.TagSet.Tag, cmp.Or(body.TagSet.check(), checkTags(body.TagSet.Tag, limit))
}

func checkTags(tags []buckets.Tag, limit int) error {
	if len(tags) > limit {
		return refuse("BadRequest", "there are %d tags, at most %d are allowed", len(tags), limit)
	}
	seen := map[string]bool{}
	for _, t := range tags {
		if t.Key == "" || len([]rune(t.Key)) > maxTagKey || !isTag(t.Key) {
			return refuse("InvalidTag", "%.200q cannot be the key of a tag", t.Key)
		}
		if len([]rune(t.Value)) > maxTagValue || !isTag(t.Value) {
			return refuse("InvalidTag", "%.300q cannot be the value of a tag", t.Value)
		}
		if seen[t.Key] {
			return refuse("InvalidTag", "there are two tags with the key %q", t.Key)
		}
		seen[t.Key] = true
	}
	return nil
}

func isTag(text string) bool {
	return !strings.ContainsFunc(text, func(c rune) bool {
		isWord := c > 127 || '0' <= c && c <= '9' || 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z'
		return !isWord && !strings.ContainsRune(allowedInATag, c)
	})
}

// parseTags reads tags from a header, where they are encoded like a query.
func parseTags(header string) ([]buckets.Tag, error) {
	values, err := url.ParseQuery(header)
	if err != nil {
		return nil, refuse("InvalidArgument", "header %s: %v", taggingHeader, err)
	}
	var tags []buckets.Tag
	for key, all := range values {
		if key == "" || len(all) > 1 {
			return nil, refuse("InvalidArgument", "header %s: the key %.200q is empty, or not the only one", taggingHeader, key)
		}
		tags = append(tags, buckets.Tag{Key: key, Value: all[0]})
	}
	slices.SortFunc(tags, func(a, b buckets.Tag) int { return strings.Compare(a.Key, b.Key) })
	return tags, checkTags(tags, maxObjectTags)
}

func formatTags(tags []buckets.Tag) string {
	values := url.Values{}
	for _, t := range tags {
		values.Add(t.Key, t.Value)
	}
	return values.Encode()
}

// laterTags is the document for tags that are set after the PUT. The tags of the PUT are in the headers of its version,
// which never changes.
type laterTags struct {
	Tags string `json:"tags"`
}

// tagsOf returns the current tags of a version.
func (s *Service) tagsOf(r *request, m es.Metadata) (string, error) {
	current := laterTags{m.Headers[taggingHeader]}
	err := s.buckets.TagDocument(m).Load(r.Context(), &current)
	return current.Tags, err
}

// setTagCount sets the number of a version's current tags, unless the reader has no right to see them. It saves the
// request for later tags in buckets that have none.
func (s *Service) setTagCount(w http.ResponseWriter, r *request, m es.Metadata) (err error) {
	tags := m.Headers[taggingHeader]
	if !r.settings.Retagged.IsZero() {
		tags, err = s.tagsOf(r, m)
	}
	if tags != "" && r.account.MayRead(r.bucket) {
		w.Header().Set("X-Amz-Tagging-Count", strconv.Itoa(strings.Count(tags, "&")+1))
	}
	return err
}

// copyTags gives a copy the current tags of its source, unless the request replaces them or has no right to see them.
func (s *Service) copyTags(from *request, source es.Metadata, headers map[string]string) error {
	if from.Header.Get(taggingDirective) == "REPLACE" || !from.account.MayRead(from.bucket) {
		return nil
	}
	tags, err := s.tagsOf(from, source)
	if headers[taggingHeader] = tags; tags == "" {
		delete(headers, taggingHeader)
	}
	return err
}

// announceLaterTags notes that the bucket has later tags. The first time, it waits until all API services know.
func (s *Service) announceLaterTags(r *request) (err error) {
	since := r.settings.Retagged
	if since.IsZero() {
		err = s.set(r, func(b *buckets.Bucket) { since = cmp.Or(b.Retagged, time.Now()); b.Retagged = since })
	}
	time.Sleep(min(time.Until(since.Add(buckets.MaxAge)), buckets.MaxAge))
	return err
}

func (s *Service) getTags(w http.ResponseWriter, r *request) error {
	m, err := s.findVersion(w, r)
	if err != nil {
		return err
	}
	r.setVersionHeader(w, m)
	text, err := s.tagsOf(r, m)
	if err != nil {
		return err
	}
	tags, err := parseTags(text)
	if err != nil {
		return err
	}
	return send(w, tagging{Tags: tags})
}

func (s *Service) putTags(w http.ResponseWriter, r *request) error {
	tags, err := s.readTags(w, r, maxObjectTags)
	if err != nil {
		return err
	}
	return s.changeTags(w, r, formatTags(tags))
}

func (s *Service) deleteTags(w http.ResponseWriter, r *request) error {
	return noContent(w, s.changeTags(w, r, ""))
}

func (s *Service) changeTags(w http.ResponseWriter, r *request, tags string) error {
	m, err := s.findVersion(w, r)
	r.setVersionHeader(w, m)
	if err == nil {
		err = s.announceLaterTags(r)
	}
	if err != nil {
		return err
	}
	return s.buckets.TagDocument(m).Overwrite(r.Context(), laterTags{tags})
}

func (s *Service) getBucketTags(w http.ResponseWriter, r *request) error {
	if len(r.settings.Tags) == 0 {
		return refuse("NoSuchTagSet", "the bucket has no tags")
	}
	return send(w, tagging{Tags: r.settings.Tags})
}

func (s *Service) putBucketTags(w http.ResponseWriter, r *request) error {
	tags, err := s.readTags(w, r, maxBucketTags)
	if err == nil {
		err = s.set(r, func(b *buckets.Bucket) { b.Tags = tags })
	}
	return noContent(w, err)
}

func (s *Service) deleteBucketTags(w http.ResponseWriter, r *request) error {
	return noContent(w, s.set(r, func(b *buckets.Bucket) { b.Tags = nil }))
}
