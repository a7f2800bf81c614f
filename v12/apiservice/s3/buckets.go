package s3

import (
	"cmp"
	"crypto/rand"
	"encoding/xml"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"gostore/chapter12/buckets"
	"gostore/chapter12/es"
	"gostore/common/httpd"
)

// set changes the settings of the request's bucket.
func (s *Service) set(r *request, do func(*buckets.Bucket)) error {
	return s.buckets.Change(r.Context(), func(all map[string]buckets.Bucket) error {
		b := all[r.bucket]
		if !b.Is(r.settings) {
			return refuse("NoSuchBucket", "there is no bucket %s", r.bucket)
		}
		do(&b)
		all[r.bucket] = b
		return nil
	})
}

// bucketName matches valid names of buckets. They are valid host names too.
var bucketName = regexp.MustCompile(`^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$`)

// createBucket never changes a bucket that exists. rclone sends this request before it uploads a file, with the ACL
// that is meant for the file.
func (s *Service) createBucket(w http.ResponseWriter, r *request) error {
	if !bucketName.MatchString(r.bucket) || strings.Contains(r.bucket, "..") {
		return refuse("InvalidBucketName",
			"%.80q is not the name of a bucket: use 3 to 63 lower-case letters, digits, dots and hyphens", r.bucket)
	}
	if strings.EqualFold(r.Header.Get("X-Amz-Bucket-Object-Lock-Enabled"), "true") {
		return refuse("NotImplemented", "objects cannot be locked")
	}
	var wanted struct {
		LocationConstraint string        // any region will do
		Tags               []buckets.Tag `xml:"Tags>Tag"`
		unknown
	}
	if r.ContentLength != 0 {
		if err := cmp.Or(s.decode(w, r, &wanted), checkTags(wanted.Tags, maxBucketTags)); err != nil {
			return err
		}
	}
	w.Header().Set("Location", "/"+r.bucket)
	w.Header().Set("X-Amz-Bucket-Arn", arnPrefix+r.bucket)
	if r.settings.Exists() {
		return nil
	}
	acl, err := aclIn(r.Header, r.account.Key)
	if acl == publicRead {
		err = r.needAdmin("publish it")
	}
	if err != nil {
		return err
	}
	return s.buckets.Change(r.Context(), func(all map[string]buckets.Bucket) error {
		if !all[r.bucket].Exists() {
			all[r.bucket] = buckets.Bucket{
				ID: rand.Text(), Created: time.Now().UTC(), Owner: r.account.Key, Public: acl == publicRead, Tags: wanted.Tags,
			}
		}
		return nil
	})
}

// headBucket has nothing to do: authorize has checked that the bucket exists.
func (s *Service) headBucket(w http.ResponseWriter, _ *request) error {
	w.Header().Set("X-Amz-Bucket-Region", region)
	return nil
}

// deleteBucket deletes an empty bucket. A PUT may add a version at the same time, so each of them writes first and then
// looks for the other. deleteBucket marks the bucket, and then lists it. A PUT adds its version, and then reads the
// bucket in confirm. So either the listing has the version, or the PUT sees the mark and cancels the deletion.
func (s *Service) deleteBucket(w http.ResponseWriter, r *request) error {
	if r.settings.Versioning != "" { // the next bucket with this name would have none
		if err := r.needAdmin("delete it, because it has versioning"); err != nil {
			return err
		}
	}
	var mark string
	err := s.set(r, func(b *buckets.Bucket) { mark = cmp.Or(b.Deleting, rand.Text()); b.Deleting = mark })
	if err := cmp.Or(err, s.buckets.RefreshListings(r.Context())); err != nil {
		return err
	}
	notEmpty := refuse("BucketNotEmpty", "bucket %s has objects, or versions of deleted ones", r.bucket)
	for _, err := range s.buckets.Versions(r.Context(), r.bucket+"/", &es.Position{}) {
		return cmp.Or(err, notEmpty)
	}
	err = s.buckets.Change(r.Context(), func(all map[string]buckets.Bucket) error {
		if all[r.bucket].Exists() && all[r.bucket].Deleting != mark {
			return notEmpty
		}
		delete(all, r.bucket)
		return nil
	})
	return noContent(w, err)
}

// confirm checks that the bucket still exists after the request has added version m. If not, it removes the version.
// Otherwise nobody would find it, or it would belong to the next bucket with the same name.
func (s *Service) confirm(r *request, m es.Metadata) error {
	now, err := s.buckets.Current(r.Context(), r.bucket)
	if err != nil { // the version exists, so one lost response should not fail the request
		now, err = s.buckets.Current(r.Context(), r.bucket)
	}
	if err == nil && now.Is(r.settings) && now.Deleting != "" {
		if err = s.set(r, func(b *buckets.Bucket) { b.Deleting = "" }); hasCode(err, "NoSuchBucket") {
			now, err = buckets.Bucket{}, nil
		}
	}
	if err != nil || now.Is(r.settings) {
		return err
	}
	if err := s.Metadata.RemoveVersions(r.Context(), m); err != nil {
		return err
	}
	return r.errDeleted(now)
}

// errDeleted returns the error for a request whose bucket is gone. now is the bucket that has its name now, if any.
func (r *request) errDeleted(now buckets.Bucket) error {
	if now.Exists() && now.Created.Before(r.began) { // the client means the new one, but the cache had the old one
		return httpd.Unavailable("bucket %s has just been created again: try again", r.bucket)
	}
	return refuse("NoSuchBucket", "bucket %s was deleted during the request", r.bucket)
}

// timeFormat is the format of times in XML.
const timeFormat = "2006-01-02T15:04:05.000Z"

type owner struct{ ID, DisplayName string }

func (s *Service) listBuckets(w http.ResponseWriter, r *request) error {
	type item struct{ Name, CreationDate, BucketRegion string }
	var result struct {
		XMLName           xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ ListAllMyBucketsResult"`
		Owner             owner
		Buckets           []item `xml:"Buckets>Bucket"`
		ContinuationToken string `xml:",omitempty"`
		Prefix            string `xml:",omitempty"`
	}
	limit, err := r.number("max-buckets", 10_000)
	if err != nil {
		return err
	}
	if limit == 0 {
		return refuse("InvalidArgument", "max-buckets must be at least 1")
	}
	all, _, err := s.buckets.All(r.Context())
	if err != nil {
		return err
	}
	result.Owner = owner{r.account.Key, r.account.Key}
	result.Prefix = r.query.Get("prefix")
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if !r.account.MayRead(name) || !strings.HasPrefix(name, result.Prefix) ||
			name <= r.query.Get("continuation-token") {
			continue
		}
		if len(result.Buckets) == limit {
			result.ContinuationToken = result.Buckets[limit-1].Name
			break
		}
		result.Buckets = append(result.Buckets, item{name, all[name].Created.Format(timeFormat), region})
	}
	return send(w, result)
}

// region is the only region. It is the default of S3 clients.
const region = "us-east-1"

func (s *Service) getLocation(w http.ResponseWriter, _ *request) error {
	return send(w, struct {
		XMLName xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ LocationConstraint"`
	}{})
}
