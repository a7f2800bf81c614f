package suite

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"testing"
)

// Way is one way to store an object, such as a PUT or an S3 copy. It returns the object's new name in the native API.
// It is safe for concurrent use.
type Way func(ctx context.Context, body []byte) (name string, err error)

// Ways returns all the ways in which a chapter stores objects.
type Ways func(t *testing.T, s *Store) []Way

// UploadWay is the position of the resumable upload in every list of ways.
const UploadWay = 1

// NativeWays returns a PUT through the first API service, and an upload through both.
func NativeWays(_ *testing.T, s *Store) []Way {
	put := func(ctx context.Context, body []byte) (string, error) {
		name := NewName()
		return name, s.TryPut(ctx, s.API[0], name, body)
	}
	return []Way{put, s.tryUpload}
}

// tryUpload sends body in two PATCHes. It abandons the upload at the first error.
func (s *Store) tryUpload(ctx context.Context, body []byte) (string, error) {
	name, header := NewName(), tus("Upload-Length", strconv.Itoa(len(body)))
	got, err := s.DoWith(ctx, http.MethodPost, ObjectURL(s.API[1], name), header, nil)
	upload, cuts := got.Header.Get("Location"), []int{0, len(body) / 2, len(body)}
	for i := 0; i < 2 && err == nil && got.Status/100 == 2; i++ {
		got, err = s.DoWith(ctx, http.MethodPatch, s.API[i]+upload, PatchHeader(cuts[i]), body[cuts[i]:cuts[i+1]])
	}
	if err == nil && got.Status != http.StatusNoContent {
		err = fmt.Errorf("upload of %s: %d %s", name, got.Status, got.Body)
	}
	return name, err
}

// newLargeBody returns a body that is too large for one piece, but takes little disk space.
func newLargeBody() []byte {
	body := make([]byte, 8<<20)
	copy(body, NewBody(1000))
	return append(body, NewBody(1000)...)
}
