package s3

import (
	"crypto/rand"
	"encoding/xml"
	"net/http"
	"slices"
	"strings"
	"time"

	"gostore/chapter11/buckets"
	"gostore/chapter11/es"
	"gostore/common/httpd"
)

type createBucketBody struct {
	LocationConstraint string // any region will do
	unknownXML
}

// createBucket creates a bucket. If the bucket exists, it succeeds and changes nothing: rclone
// sends this request before it uploads a file.
func (s *Service) createBucket(w http.ResponseWriter, r *request) error {
	if err := checkBucketName(r.bucket); err != nil {
		return err
	}
	if strings.EqualFold(r.Header.Get("X-Amz-Bucket-Object-Lock-Enabled"), "true") {
		return refuse("NotImplemented", "objects cannot be locked")
	}
	if _, err := parseACL(r.Header, s.Root.Key); err != nil {
		return err
	}

	if r.ContentLength != 0 {
		var wanted createBucketBody
		if err := s.readXML(w, r, &wanted); err != nil {
			return err
		}
	}

	w.Header().Set("Location", "/"+r.bucket)
	w.Header().Set("X-Amz-Bucket-Arn", "arn:aws:s3:::"+r.bucket)
	if r.settings.Exists() {
		// The request that created it may have failed. Only a write shows that the bucket will stay.
		err := s.changeBucket(r, func(*buckets.Bucket) {})
		if !hasCode(err, "NoSuchBucket") {
			return err
		}
	}
	return s.addBucket(r)
}

// addBucket stores a new bucket, unless another request was faster.
func (s *Service) addBucket(r *request) error {
	return s.buckets.Change(r.Context(), func(all map[string]buckets.Bucket) error {
		if all[r.bucket].Exists() {
			return nil
		}

		bucket := buckets.Bucket{
			ID:      rand.Text(),
			Created: time.Now().UTC(),
			Owner:   s.Root.Key,
		}
		return setBucket(all, r.bucket, bucket)
	})
}

// changeBucket changes the settings of the request's bucket. After a conflict with another request,
// it calls change again.
func (s *Service) changeBucket(r *request, change func(*buckets.Bucket)) error {
	return s.buckets.Change(r.Context(), func(all map[string]buckets.Bucket) error {
		bucket := all[r.bucket]
		if !bucket.Is(r.settings) { // it was deleted, and perhaps created again
			return refuse("NoSuchBucket", "there is no bucket %s", r.bucket)
		}

		change(&bucket)
		return setBucket(all, r.bucket, bucket)
	})
}

// headBucket only sends the region: authorize has checked that the bucket exists.
func (s *Service) headBucket(w http.ResponseWriter, _ *request) error {
	w.Header().Set("X-Amz-Bucket-Region", region)
	return nil
}

// deleteBucket deletes an empty bucket. A PUT may add a version at the same time, so each of them
// writes first and then looks for the other. deleteBucket marks the bucket, and then lists it. A
// PUT adds its version, and then reads the bucket in confirmBucket. So either the listing has the
// version, or the PUT sees the mark and cancels the deletion.
func (s *Service) deleteBucket(w http.ResponseWriter, r *request) error {
	mark, err := s.markForDeletion(r)
	if err != nil {
		return err
	}
	if err := s.checkBucketEmpty(r); err != nil {
		return err
	}
	if err := s.removeMarkedBucket(r, mark); err != nil {
		return err
	}

	w.WriteHeader(http.StatusNoContent)
	return nil
}

// markForDeletion gives the bucket a random mark, unless it has one, and returns the mark.
func (s *Service) markForDeletion(r *request) (string, error) {
	var mark string
	err := s.changeBucket(r, func(bucket *buckets.Bucket) {
		if bucket.Deleting == "" {
			bucket.Deleting = rand.Text()
		}
		mark = bucket.Deleting
	})
	if err != nil {
		return "", err
	}
	return mark, nil
}

// checkBucketEmpty returns an error if the bucket has any version.
func (s *Service) checkBucketEmpty(r *request) error {
	if err := s.buckets.RefreshListings(r.Context()); err != nil {
		return err
	}

	// The loop runs at most once. The zero Position is the start of the list.
	for _, err := range s.buckets.Versions(r.Context(), r.bucket+"/", &es.Position{}) {
		if err != nil {
			return err
		}
		return r.errBucketNotEmpty() //nolint:staticcheck // the first version is enough
	}
	return nil
}

// removeMarkedBucket removes the bucket, unless a PUT has cleared the mark meanwhile.
func (s *Service) removeMarkedBucket(r *request, mark string) error {
	return s.buckets.Change(r.Context(), func(all map[string]buckets.Bucket) error {
		bucket := all[r.bucket]
		if bucket.Exists() && bucket.Deleting != mark {
			return r.errBucketNotEmpty()
		}

		delete(all, r.bucket)
		return nil
	})
}

func (r *request) errBucketNotEmpty() error {
	return refuse("BucketNotEmpty", "bucket %s has objects, or versions of deleted ones", r.bucket)
}

// confirmBucket checks that the bucket still exists after the request has added a version, and
// cancels a deletion that has begun. If the bucket is gone, it removes the version and returns an
// error. A version left behind would be unreachable, or appear in the next bucket of that name.
func (s *Service) confirmBucket(r *request, added es.Metadata) error {
	current, err := s.buckets.Current(r.Context(), r.bucket)
	if err != nil { // the version exists, so one lost response should not fail the request
		current, err = s.buckets.Current(r.Context(), r.bucket)
	}
	if err != nil {
		return err
	}

	if !current.Is(r.settings) {
		return s.undoAdd(r, added, current)
	}
	if current.Deleting == "" {
		return nil
	}

	err = s.changeBucket(r, func(bucket *buckets.Bucket) { bucket.Deleting = "" })
	if hasCode(err, "NoSuchBucket") { // the deletion was faster
		return s.undoAdd(r, added, buckets.Bucket{})
	}
	return err
}

// undoAdd removes a version that was added to a deleted bucket. It always returns an error for the
// client. successor is the bucket that has the name now, if any.
func (s *Service) undoAdd(r *request, added es.Metadata, successor buckets.Bucket) error {
	if err := s.Metadata.RemoveVersions(r.Context(), added); err != nil {
		return err
	}
	return r.errBucketDeleted(successor)
}

// errBucketDeleted returns the error for a request whose bucket is gone. successor is the bucket
// that has the name now, if any.
func (r *request) errBucketDeleted(successor buckets.Bucket) error {
	if successor.Exists() && successor.Created.Before(r.began) {
		// The client means the new bucket, but the cache had the old one.
		return httpd.Unavailable("bucket %s has just been created again: try again", r.bucket)
	}
	return refuse("NoSuchBucket", "bucket %s was deleted during the request", r.bucket)
}

// timeFormat is the format of times in XML.
const timeFormat = "2006-01-02T15:04:05.000Z"

type owner struct {
	ID          string
	DisplayName string
}

type listBucketsResult struct {
	XMLName           xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ ListAllMyBucketsResult"`
	Owner             owner
	Buckets           []listedBucket `xml:"Buckets>Bucket"`
	ContinuationToken string         `xml:",omitempty"`
	Prefix            echoedKey      `xml:",omitempty"`
}

type listedBucket struct {
	Name         string
	CreationDate string
	BucketRegion string
}

// maxListedBuckets is the largest number of buckets in one response.
const maxListedBuckets = 10_000

// listBuckets sends a page of the buckets, sorted by name.
func (s *Service) listBuckets(w http.ResponseWriter, r *request) error {
	prefix := r.query.Get("prefix")
	after := r.query.Get("continuation-token")
	limit, err := r.numberUpTo("max-buckets", maxListedBuckets)
	if err != nil {
		return err
	}
	if limit == 0 {
		return refuse("InvalidArgument", "max-buckets must be at least 1")
	}

	all, err := s.buckets.All(r.Context())
	if err != nil {
		return err
	}
	var names []string
	for name := range all {
		if strings.HasPrefix(name, prefix) && name > after {
			names = append(names, name)
		}
	}
	slices.Sort(names)

	result := listBucketsResult{
		Owner:  owner{ID: s.Root.Key, DisplayName: s.Root.Key},
		Prefix: echoedKey(prefix),
	}
	if len(names) > limit {
		names = names[:limit]
		result.ContinuationToken = names[limit-1]
	}

	for _, name := range names {
		result.Buckets = append(result.Buckets, listedBucket{
			Name:         name,
			CreationDate: all[name].Created.Format(timeFormat),
			BucketRegion: region,
		})
	}
	return sendXML(w, result)
}

// region is the only region. It is the default of S3 clients.
const region = "us-east-1"

type locationResult struct {
	XMLName xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ LocationConstraint"`
}

// getLocation sends an empty location, which stands for the default region.
func (s *Service) getLocation(w http.ResponseWriter, _ *request) error {
	return sendXML(w, locationResult{})
}
