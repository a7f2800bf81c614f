package s3

import (
	"bytes"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptrace"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/signer"
	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
)

func objectTests() []suite.Test {
	return []suite.Test{
		{Name: "S3Put", Run: s3Put},
		{Name: "S3PutSteps", Run: s3PutSteps},
		{Name: "S3Objects", Run: s3Objects},
		{Name: "S3AnnouncedHash", Run: s3AnnouncedHash},
		{Name: "S3Listing", Run: s3Listing},
		{Name: "S3Versions", Run: s3Versions},
		{Name: "S3Multipart", Run: s3Multipart},
		{Name: "S3EmptyPutContinues", Run: s3EmptyPutContinues},
		{Name: "S3EmptyMultipart", Run: s3EmptyMultipart},
		{Name: "S3ConditionalWrites", Run: s3ConditionalWrites},
		{Name: "S3Maintenance", Run: s3Maintenance, Needs: suite.OwnStore | suite.Simulated},
		{Name: "S3NamesOfClientsStay", Run: s3NamesOfClientsStay, Needs: suite.OwnStore | suite.Simulated},
		{Name: "S3PartsAreUnreachable", Run: s3PartsAreUnreachable},
		{Name: "ScanRepairsPieces", Run: scanRepairsPieces, Needs: suite.OwnStore | suite.Simulated},
	}
}

// NewClient returns an S3 client for one API service, and the name of a new bucket.
func NewClient(t *testing.T, s *suite.Store, api int) (client *minio.Core, bucket string) {
	s.NeedProcesses(t)
	account, err := s.Cluster.Account()
	require.NoError(t, err)
	client, err = minio.NewCore(s.Cluster.API[api].S3, &minio.Options{
		Creds: credentials.NewStaticV4(account.Key, account.Secret, ""), Secure: s.TLS != nil,
		Transport: &http.Transport{DialContext: s.Network.Dial, TLSClientConfig: s.TLS}, Region: "us-east-1",
	})
	require.NoError(t, err)
	bucket = strings.ToLower(suite.NewName()[:10]) + "-bucket"
	require.NoError(t, client.MakeBucket(t.Context(), bucket, minio.MakeBucketOptions{}))
	return client, bucket
}

func put(t *testing.T, client *minio.Core, bucket, key string, body []byte) minio.UploadInfo {
	t.Helper()
	info, err := client.Client.PutObject(t.Context(), bucket, key, bytes.NewReader(body), int64(len(body)),
		minio.PutObjectOptions{DisableMultipart: true})
	require.NoError(t, err)
	return info
}

func requireS3Object(t *testing.T, client *minio.Core, bucket, key string, want []byte) {
	t.Helper()
	object, err := client.Client.GetObject(t.Context(), bucket, key, minio.GetObjectOptions{})
	require.NoError(t, err)
	defer object.Close() // only read

	got, err := io.ReadAll(object)
	require.NoError(t, err)
	require.True(t, bytes.Equal(want, got))
}

// s3Put stores an object with minio-go, and then tries to replace it with If-None-Match: *.
func s3Put(t *testing.T, s *suite.Store) {
	client, bucket := NewClient(t, s, 0)
	body := suite.NewBody(100_000)
	info := put(t, client, bucket, "cat.jpg", body)
	require.Equal(t, fmt.Sprintf("%x", md5.Sum(body)), info.ETag, "the response to a PUT does not have the ETag")
	var ifNew minio.PutObjectOptions
	ifNew.SetMatchETagExcept("*")
	_, err := client.Client.PutObject(t.Context(), bucket, "cat.jpg", strings.NewReader("dog"), 3, ifNew)
	require.Equal(t, "PreconditionFailed", minio.ToErrorResponse(err).Code, "If-None-Match: * does not protect an object")
	requireS3Object(t, client, bucket, "cat.jpg", body)
}

// s3PutSteps lets the steps of a PUT fail one by one. A PUT that succeeds must name the version that it has added.
func s3PutSteps(t *testing.T, s *suite.Store) {
	u := NewVersionedBucket(t, s).Owner(t, 0)
	send := func(header ...string) suite.Answer {
		got, err := u.Do(t.Context(), http.MethodPut, "/key", "body", header...)
		require.NoError(t, err)
		return got
	}
	require.Equal(t, "400 InvalidStorageClass", outcome(send("X-Amz-Storage-Class", "TAPE")),
		"a PUT with an invalid header does not get the error of parseMetadata")
	require.Equal(t, "400 BadDigest", outcome(send("Content-Md5", "AAAAAAAAAAAAAAAAAAAAAA==")),
		"a PUT with a damaged body does not get the error of storeRequestBody")

	late := u.begin(t, "PUT /key", "late", "If-None-Match", "*")
	added := send().Header
	require.Equal(t, "412 PreconditionFailed", outcome(late()), "the condition is not checked again after the body")
	stored := u.Want(t, "200", "HEAD /key", "").Header
	require.Equal(t, []string{stored.Get("X-Amz-Version-Id"), "4"},
		[]string{added.Get("X-Amz-Version-Id"), added.Get("X-Amz-Object-Size")},
		"the response does not describe the version that storeRequestBody has returned")

	var asked atomic.Bool
	ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{Got100Continue: func() { asked.Store(true) }})
	got, err := u.Do(ctx, http.MethodPut, "/key", "body", "If-None-Match", "*", "Expect", "100-continue")
	require.NoError(t, err)
	require.Equal(t, "412 PreconditionFailed", outcome(got), "If-None-Match: * does not protect an object")
	require.False(t, asked.Load(), "the store asks for the body, although the condition has already failed")
}

// s3Objects checks that each API reads what the other has stored, whatever the key.
func s3Objects(t *testing.T, s *suite.Store) {
	client, bucket := NewClient(t, s, 0)
	for _, key := range []string{"plain", "a folder/with spaces+plus", "猫/🐈", "..", "a//b/../c", strings.Repeat("k", 400)} {
		sizes := []int{0, 1, 100_000, 9 << 20}
		if key != "plain" {
			sizes = sizes[:suite.Size(2, 4)]
		}
		for _, size := range sizes {
			body := suite.NewBody(size)
			put(t, client, bucket, key, body)
			requireS3Object(t, client, bucket, key, body)
			s.RequireObject(t, bucket+"/"+key, body)
		}
	}
	long, body := strings.Repeat("長", 1024/3), suite.NewBody(1000)
	put(t, client, bucket, long, body)
	requireS3Object(t, client, bucket, long, body)
	require.NoError(t, client.RemoveObject(t.Context(), bucket, long, minio.RemoveObjectOptions{}))
	_, err := client.StatObject(t.Context(), bucket, long, minio.StatObjectOptions{})
	require.Equal(t, "NoSuchKey", minio.ToErrorResponse(err).Code)

	s.Put(t, bucket+"/native", body)
	requireS3Object(t, client, bucket, "native", body)

	url := client.EndpointURL().String() + "//" + bucket + "/key" // the name of the bucket is empty
	require.Equal(t, http.StatusNotFound, putAnnounced(t, s, url, sha256.Sum256(body), body).Status)
}

// s3AnnouncedHash announces the hash of one body and sends another. If the store trusted the announced hash, a client
// could damage other objects with that hash.
func s3AnnouncedHash(t *testing.T, s *suite.Store) {
	client, bucket := NewClient(t, s, 0)
	body := suite.NewBody(1000)
	put(t, client, bucket, "key", body)
	for _, other := range [][]byte{{}, body[:999], suite.NewBody(1000)} {
		got := putAnnounced(t, s, client.EndpointURL().String()+"/"+bucket+"/other", sha256.Sum256(body), other)
		require.Equal(t, http.StatusBadRequest, got.Status, "%s", got.Body)
		require.Contains(t, string(got.Body), "XAmzContentSHA256Mismatch")
	}
	wanted := "<Delete><Object><Key>other</Key></Object></Delete>"
	sent := strings.Replace(wanted, "other", "key", 1)
	url := client.EndpointURL().String() + "/" + bucket + "?delete="
	got := sendAnnounced(t, s, http.MethodPost, url, sha256.Sum256([]byte(wanted)), []byte(sent))
	require.Equal(t, http.StatusBadRequest, got.Status, "%s", got.Body)
	requireS3Object(t, client, bucket, "key", body)
}

func putAnnounced(t *testing.T, s *suite.Store, url string, sum [sha256.Size]byte, body []byte) suite.Answer {
	return sendAnnounced(t, s, http.MethodPut, url, sum, body)
}

// sendAnnounced announces the hash of the body in a header, as aws-cli does over http. minio-go signs chunks instead.
func sendAnnounced(t *testing.T, s *suite.Store, method, url string, sum [sha256.Size]byte, body []byte) suite.Answer {
	account, err := s.Cluster.Account()
	require.NoError(t, err)
	r, err := http.NewRequest(method, url, bytes.NewReader(body))
	require.NoError(t, err)
	r.Header.Set("X-Amz-Content-Sha256", hex.EncodeToString(sum[:]))
	r = signer.SignV4(*r, account.Key, account.Secret, "", "us-east-1")
	return s.SendWith(t, r.Method, r.URL.String(), r.Header, body)
}

// s3Listing lists a bucket with small and large pages. If a key is missing between two pages, a program that copies the
// bucket loses that object.
func s3Listing(t *testing.T, s *suite.Store) {
	client, bucket := NewClient(t, s, 0)
	random := rand.New(rand.NewPCG(1, 2))
	keys := map[string]bool{}
	for len(keys) < 25 {
		key := ""
		for range 1 + random.IntN(5) {
			key += string([]rune("ab/é+ ")[random.IntN(6)])
		}
		if !keys[key] && strings.Trim(key, "/ ") != "" {
			keys[key] = true
			for range 1 + random.IntN(3) {
				put(t, client, bucket, key, []byte(key))
			}
		}
		if deleted := "gone/" + key; random.IntN(4) == 0 {
			put(t, client, bucket, deleted, nil)
			require.NoError(t, client.RemoveObject(t.Context(), bucket, deleted, minio.RemoveObjectOptions{}))
		}
	}
	for _, prefix := range []string{"", "a", "a/", "é", "b/a"} {
		for _, delimiter := range []string{"", "/", "a"} {
			want := list(keys, prefix, delimiter)
			for _, size := range []int{1, 3, 26} {
				require.Equal(t, want, pages(t, client, bucket, prefix, delimiter, size), "%q %q %d", prefix, delimiter, size)
			}
		}
	}
}

// list returns the expected result of a listing.
func list(keys map[string]bool, prefix, delimiter string) (items []string) {
	for key := range keys {
		if !strings.HasPrefix(key, prefix) {
			continue
		}
		if before, _, found := strings.Cut(key[len(prefix):], delimiter); found && delimiter != "" {
			key = prefix + before + delimiter + " folder"
		}
		items = append(items, key)
	}
	slices.Sort(items)
	return slices.Compact(items)
}

// pages lists a bucket page by page and returns all items.
func pages(t *testing.T, client *minio.Core, bucket, prefix, delimiter string, size int) (items []string) {
	t.Helper()
	token := ""
	for {
		page, err := client.ListObjectsV2(bucket, prefix, "", token, delimiter, size)
		require.NoError(t, err)
		require.LessOrEqual(t, len(page.Contents)+len(page.CommonPrefixes), size)
		for _, object := range page.Contents {
			items = append(items, object.Key)
		}
		for _, folder := range page.CommonPrefixes {
			items = append(items, folder.Prefix+" folder")
		}
		if token = page.NextContinuationToken; !page.IsTruncated {
			slices.Sort(items)
			return items
		}
	}
}

// s3Versions deletes versions in random order. After each deletion, a GET must return the newest version that is left.
func s3Versions(t *testing.T, s *suite.Store) {
	client, bucket := NewClient(t, s, 1)
	put(t, client, bucket, "key", []byte("before"))
	require.NoError(t, client.EnableVersioning(t.Context(), bucket))
	versions := []string{"null"}
	bodies := map[string]string{"null": "before"}
	for i := range 6 {
		body := fmt.Sprint("body ", i)
		id := put(t, client, bucket, "key", []byte(body)).VersionID
		versions, bodies[id] = append(versions, id), body
	}
	random := rand.New(rand.NewPCG(3, 4))
	for len(versions) > 0 {
		require.Equal(t, versions, ListVersions(t, client, bucket))
		requireS3Object(t, client, bucket, "key", []byte(bodies[versions[len(versions)-1]]))
		s.RequireObject(t, bucket+"/key", []byte(bodies[versions[len(versions)-1]]))
		i := random.IntN(len(versions))
		if random.IntN(2) == 0 {
			i = len(versions) - 1
		}
		require.NoError(t, client.RemoveObject(t.Context(), bucket, "key", minio.RemoveObjectOptions{VersionID: versions[i]}))
		versions = slices.Delete(versions, i, i+1)
	}
	require.Empty(t, ListVersions(t, client, bucket))
	for i := range 40 {
		put(t, client, bucket, "key", []byte(fmt.Sprint(i)))
	}
	versions = ListVersions(t, client, bucket)
	left := versions[17]
	objects := make(chan minio.ObjectInfo, len(versions)) // one request deletes them concurrently
	for _, id := range slices.Delete(versions, 17, 18) {
		objects <- minio.ObjectInfo{Key: "key", VersionID: id}
	}
	close(objects)
	for failed := range client.RemoveObjects(t.Context(), bucket, objects, minio.RemoveObjectsOptions{}) {
		require.NoError(t, failed.Err)
	}
	require.Equal(t, []string{left}, ListVersions(t, client, bucket))
	requireS3Object(t, client, bucket, "key", []byte("17"))
	require.NoError(t, client.RemoveObject(t.Context(), bucket, "key", minio.RemoveObjectOptions{VersionID: left}))
	require.NoError(t, client.RemoveBucket(t.Context(), bucket))
}

// ListVersions returns the IDs of all versions, oldest first.
func ListVersions(t *testing.T, client *minio.Core, bucket string) (ids []string) {
	for version := range client.Client.ListObjects(t.Context(), bucket, minio.ListObjectsOptions{WithVersions: true, Recursive: true}) {
		require.NoError(t, version.Err)
		require.Equal(t, len(ids) == 0, version.IsLatest, "%v", version)
		ids = append(ids, version.VersionID)
	}
	slices.Reverse(ids)
	return ids
}

// s3Multipart uploads parts out of order and one of them twice. Then it copies the object and deletes the original.
func s3Multipart(t *testing.T, s *suite.Store) {
	client, bucket := NewClient(t, s, 0)
	ctx := t.Context()
	id, err := client.NewMultipartUpload(ctx, bucket, "key", minio.PutObjectOptions{UserMetadata: map[string]string{"color": "blue"}})
	require.NoError(t, err)
	parts := [][]byte{suite.NewBody(17 << 20), suite.NewBody(9<<20 + 1), suite.NewBody(10)}
	named := make([]minio.CompletePart, len(parts))
	for _, number := range []int{3, 1, 2, 1} {
		body := parts[number-1]
		url := fmt.Sprintf("%s/%s/key?partNumber=%d&uploadId=%s", client.EndpointURL(), bucket, number, id)
		part := putAnnounced(t, s, url, sha256.Sum256(body), body)
		require.Equal(t, http.StatusOK, part.Status, "%s", part.Body)
		named[number-1] = minio.CompletePart{PartNumber: number, ETag: part.Header.Get("ETag")}
	}
	_, err = client.CompleteMultipartUpload(ctx, bucket, "key", id, named, minio.PutObjectOptions{})
	require.NoError(t, err)
	whole := slices.Concat(parts...)
	requireS3Object(t, client, bucket, "key", whole)
	for from := 1 << 20; from < len(whole); from += 3 << 20 {
		var options minio.GetObjectOptions
		require.NoError(t, options.SetRange(int64(from), int64(from+99_999)))
		object, _, _, err := client.GetObject(ctx, bucket, "key", options)
		require.NoError(t, err)
		got, err := io.ReadAll(object)
		require.NoError(t, err)
		require.True(t, bytes.Equal(whole[from:min(from+100_000, len(whole))], got), "from %d", from)
	}
	info, err := client.StatObject(ctx, bucket, "key", minio.StatObjectOptions{})
	require.NoError(t, err)
	require.Equal(t, "blue", info.UserMetadata["Color"])
	require.True(t, strings.HasSuffix(info.ETag, "-3"), info.ETag)

	_, err = client.Client.CopyObject(ctx, minio.CopyDestOptions{Bucket: bucket, Object: "copy"}, minio.CopySrcOptions{Bucket: bucket, Object: "key"})
	require.NoError(t, err)
	require.NoError(t, client.RemoveObject(ctx, bucket, "key", minio.RemoveObjectOptions{}))
	requireS3Object(t, client, bucket, "copy", whole)
}

// s3EmptyPutContinues puts an empty object with "Expect: 100-continue". Without the 100, aws-cli hangs for a minute.
func s3EmptyPutContinues(t *testing.T, s *suite.Store) {
	client, bucket := NewClient(t, s, 0)
	url, err := client.PresignedPutObject(t.Context(), bucket, "key", time.Hour)
	require.NoError(t, err)
	continued := false
	ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{Got100Continue: func() { continued = true }})
	got, err := s.DoWith(ctx, http.MethodPut, url.String(), http.Header{"Expect": {"100-continue"}}, nil)
	require.NoError(t, err)
	require.Equal(t, http.StatusOK, got.Status, "%s", got.Body)
	require.True(t, continued)
	requireS3Object(t, client, bucket, "key", nil)
}

// s3EmptyMultipart uploads one part without bytes, as clients do for an empty stream, and copies the object.
func s3EmptyMultipart(t *testing.T, s *suite.Store) {
	client, bucket := NewClient(t, s, 0)
	id, err := client.NewMultipartUpload(t.Context(), bucket, "key", minio.PutObjectOptions{})
	require.NoError(t, err)
	url := fmt.Sprintf("%s/%s/key?partNumber=1&uploadId=%s", client.EndpointURL(), bucket, id)
	part := putAnnounced(t, s, url, sha256.Sum256(nil), nil)
	parts := []minio.CompletePart{{PartNumber: 1, ETag: part.Header.Get("ETag")}}
	_, err = client.CompleteMultipartUpload(t.Context(), bucket, "key", id, parts, minio.PutObjectOptions{})
	require.NoError(t, err)
	s.RequireObject(t, bucket+"/key", nil)
	move(t, client, bucket, "key", "copy")
	requireS3Object(t, client, bucket, "copy", nil)
}

// s3Maintenance checks that maintenance frees the space of deleted objects and of PUTs that failed, but keeps the
// shards that a copy still uses.
func s3Maintenance(t *testing.T, s *suite.Store) {
	s = s.Maintained(t, "ORPHAN_AGE=6s")
	s.RestartMaintenance(t, "ORPHAN_AGE=300ms")
	client, bucket := NewClient(t, s, 0)
	body, replaced := suite.NewBody(17<<20), suite.NewBody(100_000)
	put(t, client, bucket, "key", body)
	put(t, client, bucket, "replaced", replaced)
	put(t, client, bucket, "replaced", nil)
	_, err := client.Client.CopyObject(t.Context(), minio.CopyDestOptions{Bucket: bucket, Object: "copy"}, minio.CopySrcOptions{Bucket: bucket, Object: "key"})
	require.NoError(t, err)
	require.NoError(t, client.RemoveObject(t.Context(), bucket, "key", minio.RemoveObjectOptions{}))
	failed, otherSum := suite.NewBody(9<<20), md5.Sum(replaced)
	_, err = client.PutObject(t.Context(), bucket, "failed", bytes.NewReader(failed), int64(len(failed)),
		base64.StdEncoding.EncodeToString(otherSum[:]), "", minio.PutObjectOptions{DisableContentSha256: true})
	require.Equal(t, "BadDigest", minio.ToErrorResponse(err).Code)
	s.RequireGone(t, failed[:suite.MaxPiece])
	s.RequireGone(t, replaced)
	s.AwaitPasses(t, 3)
	requireS3Object(t, client, bucket, "copy", body)
	require.NoError(t, client.RemoveObject(t.Context(), bucket, "copy", minio.RemoveObjectOptions{}))
	s.RequireGone(t, body[:suite.MaxPiece])
	put(t, client, bucket, "key", replaced) // must not get the number of a removed version
	requireS3Object(t, client, bucket, "key", replaced)
}
