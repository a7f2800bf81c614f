package s3

import (
	"crypto/sha256"
	"net/http"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
)

// s3NamesOfClientsStay uses names that resemble those of internal documents. Maintenance must remove only the parts of
// the aborted upload.
func s3NamesOfClientsStay(t *testing.T, s *suite.Store) {
	s = s.Collected(t)
	client, bucket := NewClient(t, s, 0)
	names, body := []string{".parts/a/b", ".uploads/x", "parts/a/b", "uploads/x", "buckets"}, suite.NewBody(100)
	for _, name := range names {
		s.Put(t, name, body)
	}
	aborted := suite.NewBody(100)
	putParts(t, client, bucket, "aborted", aborted)
	require.NoError(t, client.RemoveIncompleteUpload(t.Context(), bucket, "aborted"))
	complete := putParts(t, client, bucket, "a\x01b", body)
	s.RequireGone(t, aborted)
	s.AwaitPasses(t, 1)
	for _, name := range names {
		s.RequireObject(t, name, body)
	}
	complete()
	requireS3Object(t, client, bucket, "a\x01b", body)
}

// s3PartsAreUnreachable sends the name of a part through both APIs. No client may list, read or replace the part.
func s3PartsAreUnreachable(t *testing.T, s *suite.Store) {
	client, bucket := NewClient(t, s, 0)
	body := suite.NewBody(100)
	complete := putParts(t, client, bucket, "key", body)
	list, err := client.ListMultipartUploads(t.Context(), bucket, "", "", "", "", 1)
	require.NoError(t, err)
	require.Len(t, list.Uploads, 1)
	id := list.Uploads[0].UploadID
	require.NotContains(t, string(s.Send(t, http.MethodGet, s.API[0]+"/versions/", nil).Body), id)

	key := id + "/00001"
	native, s3 := suite.ObjectURL(s.API[0], "\x00parts/"+key), client.EndpointURL().String()+"/%00parts"
	for _, method := range []string{http.MethodGet, http.MethodPut, http.MethodDelete} {
		suite.RequireError(t, http.StatusBadRequest, s.Send(t, method, native, nil))
		require.Contains(t, string(sendAnnounced(t, s, method, s3+"/"+key, sha256.Sum256(nil), nil).Body), "NoSuchBucket")
	}
	require.Contains(t, string(putAnnounced(t, s, s3, sha256.Sum256(nil), nil).Body), "InvalidBucketName")
	tus := http.Header{"Tus-Resumable": {"1.0.0"}, "Upload-Length": {"0"}}
	suite.RequireError(t, http.StatusBadRequest, s.SendWith(t, http.MethodPost, native, tus, nil))
	_, err = client.CopyObject(t.Context(), "\x00parts", key, bucket, "copy", nil, minio.CopySrcOptions{},
		minio.PutObjectOptions{})
	require.Equal(t, "InvalidArgument", minio.ToErrorResponse(err).Code)

	complete()
	requireS3Object(t, client, bucket, "key", body)
}
