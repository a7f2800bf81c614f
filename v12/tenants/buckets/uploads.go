package buckets

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"gostore/chapter12/es"
	"gostore/common/httpd"
)

// A multipart upload is stored as ordinary objects, outside all buckets:
//
//	␀uploads/BUCKET/KEY␀␀ID   the upload: no content, and the headers of the future object
//	␀parts/ID/00001           a part
//
// So parts are as safe as any other object. Completing the upload adds a version that lists the
// pieces (blobs) of all parts. No client can use these names, because neither API accepts a NUL (␀)
// in a name, a bucket or a key.
//
// BUCKET is the bucket's name followed by its ID, so an upload does not survive its bucket.
const (
	UploadsPrefix = "\x00uploads/"
	PartsPrefix   = "\x00parts/"
	IDSeparator   = "\x00\x00" // sorts uploads by key, and occurs neither in a key nor in the prefix
)

// UploadsOf returns ␀uploads/BUCKET, with which the names of all uploads to a bucket begin.
func UploadsOf(name string, bucket Bucket) string {
	return UploadsPrefix + name + bucket.ID
}

// PartName returns the name of the object that stores a part of the upload with this ID.
func PartName(id string, number int) string {
	return fmt.Sprintf("%s%s/%05d", PartsPrefix, id, number)
}

// SplitUploadName splits the name under which an upload is stored: into the prefix of all uploads
// of its bucket, the object's key, and the upload's ID.
func SplitUploadName(name string) (prefix, key, id string) {
	name = strings.TrimPrefix(name, UploadsPrefix)
	object, id, _ := strings.Cut(name, IDSeparator)
	bucket, key, _ := strings.Cut(object, "/")
	return UploadsPrefix + bucket, key, id
}

// UploadIDOfPart returns the ID in the name of a part, which has the form PREFIX/ID/NUMBER.
func UploadIDOfPart(name string) string {
	return strings.Split(name, "/")[1]
}

// Parts returns those of an upload's parts with these numbers that exist, by number. It reads them
// by ID, so it needs no refresh, which would cost more than the rest of a completion.
func (s *Store) Parts(ctx context.Context, id string, numbers []int) (map[int]es.Metadata, error) {
	newest := map[int]es.Listed{}

	// A part that was sent again has several versions. Go on with each until the next one is missing.
	for previous := int64(0); len(numbers) > 0; previous++ {
		var versions []es.Metadata
		for _, number := range numbers {
			versions = append(versions, es.Metadata{Name: PartName(id, number), Version: previous})
		}
		successors, err := s.Metadata.Successors(ctx, versions)
		if err != nil {
			return nil, err
		}

		var found []int
		for i, successor := range successors {
			if successor.Version > 0 || successor.Err != nil {
				newest[numbers[i]] = successor
				found = append(found, numbers[i])
			}
		}
		numbers = found
	}

	parts := map[int]es.Metadata{}
	for number, part := range newest {
		if part.Err != nil {
			return nil, part.Err
		}
		if !part.Removed {
			parts[number] = part.Metadata
		}
	}
	return parts, nil
}

// BeginUpload stores an upload, whose name must be new, as version 1. Listings rely on that number:
// they take any later version for the end of the upload, without reading it.
func (s *Store) BeginUpload(ctx context.Context, upload es.Metadata) error {
	ctx, cancel := es.WithAddTimeout(ctx)
	defer cancel()

	err := s.Metadata.AddFirst(ctx, upload)
	if errors.Is(err, es.ErrExists) { // our own write was repeated, and a replica does not have it yet
		return httpd.Unavailable("the upload could not be confirmed: try again")
	}
	return err
}

// EndUpload ends the upload with this name, by adding a version without content, which replaces the
// upload's version because both have the ID "null". Maintenance removes the parts later.
func (s *Store) EndUpload(ctx context.Context, name string) error {
	version := es.Metadata{Name: name, Headers: map[string]string{VersionHeader: NullID}}
	_, err := s.Metadata.Add(ctx, version)
	return err
}
