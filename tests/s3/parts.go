package s3

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/common/names"
	"gostore/tests/suite"
	"gostore/tools/cluster"
	"gostore/tools/gate"
)

func partTests() []suite.Test {
	return []suite.Test{
		{Name: "S3PartChecksums", Run: s3PartChecksums},
		{Name: "S3UnannouncedChecksum", Run: s3UnannouncedChecksum},
		{Name: "S3LargeUnannouncedChecksum", Run: s3LargeUnannouncedChecksum, Needs: suite.OwnStore | suite.Simulated},
		{Name: "S3AbortDuringChecksum", Run: s3AbortDuringChecksum, Needs: suite.OwnStore | suite.Simulated},
		{Name: "S3CompleteAgain", Run: s3CompleteAgain, Needs: suite.OwnStore | suite.Simulated},
		{Name: "S3ManyParts", Run: s3ManyParts, Needs: suite.OwnStore | suite.Simulated},
		{Name: "S3TooManyPieces", Run: s3TooManyPieces, Needs: suite.Exclusive | suite.Simulated},
		{Name: "S3ListingOfLongLists", Run: s3ListingOfLongLists, Needs: suite.OwnStore},
		{Name: "S3CopyWithTwoDown", Run: s3CopyWithTwoDown, Needs: suite.OwnStore | suite.Simulated},
		{Name: "S3CopyOutlivesOriginal", Run: s3CopyOutlivesOriginal, Needs: suite.OwnStore | suite.Simulated},
		{Name: "S3CopyWaits", Run: s3CopyWaits, Needs: suite.OwnStore | suite.Simulated},
		{Name: "S3CopyWithoutClient", Run: s3CopyWithoutClient, Needs: suite.OwnStore | suite.Simulated},
		{Name: "S3AbandonedUpload", Run: s3AbandonedUpload, Needs: suite.OwnStore},
	}
}

func attributeTests() []suite.Test {
	return []suite.Test{
		{Name: "S3ObjectAttributes", Run: s3ObjectAttributes},
		{Name: "S3SlowUnannouncedChecksum", Run: s3SlowUnannouncedChecksum, Needs: suite.OwnStore | suite.Simulated},
	}
}

// s3PartChecksums asks for the parts of an object and of its copy. The native API does not know the hash of either.
func s3PartChecksums(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	u := b.Owner(t, 0)
	parts, sums := putPartsWithChecksums(t, b)

	whole := md5.Sum(slices.Concat(parts...))
	require.Equal(t, base64.StdEncoding.EncodeToString(whole[:]),
		u.Want(t, "200", "HEAD /copy", "", "X-Amz-Checksum-Mode", "ENABLED").Header.Get("X-Amz-Checksum-Md5"))
	for _, key := range []string{"key", "copy"} {
		for i, body := range parts {
			for _, method := range []string{"GET", "HEAD"} {
				got := u.Want(t, "206", fmt.Sprintf("%s /%s?partNumber=%d", method, key, i+1), "", "X-Amz-Checksum-Mode", "ENABLED")
				require.Equal(t, sums[i], got.Header.Get("X-Amz-Checksum-Md5"))
				require.True(t, method == "HEAD" || bytes.Equal(body, got.Body))
			}
		}
		got := s.Get(t, b.Name+"/"+key)
		require.True(t, bytes.Equal(slices.Concat(parts...), got.Body))
		require.Empty(t, got.Header.Get("Digest")+got.Header.Get("Repr-Digest"))
	}
}

// s3ObjectAttributes lists the parts of an object and of its copy, one on each page.
func s3ObjectAttributes(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	parts, sums := putPartsWithChecksums(t, b)

	for _, key := range []string{"key", "copy"} {
		for i, body := range parts {
			got, err := b.Clients[1].GetObjectAttributes(t.Context(), b.Name, key, minio.ObjectAttributesOptions{PartNumberMarker: i, MaxParts: 1})
			require.NoError(t, err)
			require.Equal(t, []*minio.ObjectAttributePart{{PartNumber: i + 1, Size: len(body), ChecksumMD5: sums[i]}}, got.ObjectParts.Parts)
			require.Equal(t, i == 0, got.ObjectParts.IsTruncated)
		}
	}
}

// putPartsWithChecksums uploads "key" in two parts with MD5 checksums, and copies it to "copy".
func putPartsWithChecksums(t *testing.T, b *Bucket) (parts [][]byte, sums []string) {
	u := b.Owner(t, 0)
	parts = [][]byte{suite.NewText(5 << 20), suite.NewBody(10)}
	id := Field(u.Want(t, "200", "POST /key?uploads", "", "X-Amz-Checksum-Algorithm", "MD5"), "UploadId")

	var sent []minio.CompletePart
	for i, body := range parts {
		sum := md5.Sum(body)
		sums = append(sums, base64.StdEncoding.EncodeToString(sum[:]))
		got := u.Want(t, "200", fmt.Sprintf("PUT /key?uploadId=%s&partNumber=%d", id, i+1), string(body), "X-Amz-Checksum-Md5", sums[i])
		sent = append(sent, minio.CompletePart{PartNumber: i + 1, ETag: got.Header.Get("ETag"), ChecksumMD5: sums[i]})
	}

	_, err := b.Clients[0].CompleteMultipartUpload(t.Context(), b.Name, "key", id, sent, minio.PutObjectOptions{})
	require.NoError(t, err)
	u.Want(t, "200", "PUT /copy", "", "X-Amz-Copy-Source", b.Name+"/key")
	return parts, sums
}

// s3AbandonedUpload checks that maintenance aborts an upload after UPLOAD_AGE, but neither before
// nor while its clock is wrong.
func s3AbandonedUpload(t *testing.T, s *suite.Store) {
	s, setClocks := s.WithClocks(t)
	u := NewBucket(t, s).Owner(t, 0)
	upload, _ := BeginUpload(t, u, "/key", "body")
	s.RestartMaintenance(t, "ORPHAN_AGE=300ms")
	s.AwaitPasses(t, 2)
	u.Want(t, "200", "GET "+upload, "")

	setClocks(6, -suite.Year)
	s.RestartBesideWrongClocks(t, "UPLOAD_AGE=1ms")
	s.AwaitPasses(t, 2)
	u.Want(t, "200", "GET "+upload, "")

	setClocks(0, 0)
	s.AwaitPasses(t, 2)
	u.Want(t, "404 NoSuchUpload", "GET "+upload, "")
}

// s3CompleteAgain completes an upload many times at once, and again after maintenance has removed all traces of the
// upload. There must be one version, and all requests must return it.
func s3CompleteAgain(t *testing.T, s *suite.Store) {
	s = s.Collected(t, "ORPHAN_AGE=1m")
	b := NewVersionedBucket(t, s)
	users := []User{b.Owner(t, 0), b.Owner(t, 1)}
	b.putVersions(t, "key", 1)
	upload, parts := BeginUpload(t, users[0], "/key", "uploaded")
	var completing sync.WaitGroup
	for i := range 6 {
		completing.Go(func() {
			got, err := users[i%2].Do(t.Context(), http.MethodPost, upload, parts)
			assert.NoError(t, err)
			assert.Equal(t, "2", NumberOf(IDOf(got)), "%s", got.Body)
		})
	}
	completing.Wait()
	id := IDOf(users[0].Want(t, "200", "HEAD /key", ""))
	users[0].Want(t, "200", "PUT /key", "", "X-Amz-Copy-Source", b.Name+"/key?versionId="+id)
	s.AwaitDocuments(t, s.IndexURL(), "name", 3)
	require.Equal(t, id, IDOf(users[1].Want(t, "200", "POST "+upload, parts)))
	users[1].Want(t, "404 NoSuchUpload", "POST "+upload, strings.Replace(parts, `<ETag>"`, `<ETag>"00`, 1))
	require.Equal(t, []string{"1", "2", "3"}, NumbersOf(ListVersions(t, b.Clients[0], b.Name)))
	users[0].Want(t, "204", "DELETE /key?versionId="+id, "")
	users[1].Want(t, "404 NoSuchUpload", "POST "+upload, parts)
}

// s3ManyParts completes an upload of 1,000 parts, or of 10,000 in the long form. That must take few requests. Sending
// so many parts would take minutes, so the test sends two and repeats their documents.
func s3ManyParts(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t)
	require.NoError(t, s.Cluster.Maintenance.Stop()) // its requests would be counted
	count := 1000
	if suite.IsLong() {
		count = 10_000
	}
	u, parts := NewBucket(t, s).Owner(t, 0), []string{string(suite.NewText(5 << 20)), string(suite.NewText(9 << 20))}
	upload, _ := BeginUpload(t, u, "/key", parts...)
	complete := repeatParts(t, s, strings.TrimPrefix(upload, "/key?uploadId="), count)
	requests := countLoad(s, set)
	leases, began := countLeases(t, s), time.Now()
	u.Want(t, "200", "POST "+upload, complete)
	t.Logf("%d parts: %v, %d requests to Elasticsearch", count, time.Since(began), requests.Load())
	require.Less(t, requests.Load(), int64(30+count/150))
	require.Less(t, countLeases(t, s)-leases, 5+count/500, "leases at one data service")

	both := parts[0] + parts[1]
	for _, number := range []int{0, count / 4, count/2 - 1} {
		got := u.Want(t, "206", "GET /key", "", "Range", fmt.Sprintf("bytes=%d-%d", number*len(both), (number+1)*len(both)-1))
		require.True(t, both == string(got.Body))
	}
	requests.Store(0)
	began = time.Now()
	u.Want(t, "200", "PUT /copy", "", "X-Amz-Copy-Source", u.URL[strings.LastIndex(u.URL, "/"):]+"/key")
	t.Logf("a copy: %v, %d requests", time.Since(began), requests.Load())
	require.Less(t, requests.Load(), int64(15))
	require.Equal(t, both[len(both)-10:], string(u.Want(t, "206", "GET /copy", "", "Range", "bytes=-10").Body))
}

// repeatParts repeats the two parts of an upload. It returns the body of the request to complete it.
func repeatParts(t *testing.T, s *suite.Store, id string, count int) string {
	var parts [2]struct {
		Source map[string]any `json:"_source"`
	}
	var body, lines strings.Builder
	for i := range count {
		name, part := fmt.Sprintf("\x00parts/%s/%05d", id, i+1), &parts[i%2]
		if i < len(parts) {
			got := s.Send(t, http.MethodGet, s.IndexURL()+"/_doc/"+url.PathEscape(idOfPart(name)), nil)
			require.Equal(t, http.StatusOK, got.Status, "%s", got.Body)
			require.NoError(t, json.Unmarshal(got.Body, part))
		} else {
			part.Source["name"] = name
			if summary, is := part.Source["summary"].(string); is {
				text, err := base64.StdEncoding.DecodeString(summary)
				require.NoError(t, err)
				text = regexp.MustCompile(`/\d{5}"`).ReplaceAll(text, fmt.Appendf(nil, `/%05d"`, i+1))
				part.Source["summary"] = base64.StdEncoding.EncodeToString(text)
			}
			document, err := json.Marshal(part.Source)
			require.NoError(t, err)
			fmt.Fprintf(&lines, `{"create":{"_id":%q}}`+"\n%s\n", idOfPart(name), document)
		}
		etag := part.Source["headers"].(map[string]any)["Etag"]
		fmt.Fprintf(&body, "<Part><PartNumber>%d</PartNumber><ETag>%s</ETag></Part>", i+1, etag)
	}
	if count > len(parts) {
		require.NoError(t, s.Bulk(t.Context(), lines.String()))
	}
	return "<CompleteMultipartUpload>" + body.String() + "</CompleteMultipartUpload>"
}

// idOfPart returns the ID of the first version of a part, as the package es makes it.
func idOfPart(name string) string {
	start, sum := strings.ReplaceAll(name, "\x00", "~"), hash.Of([]byte(name)).Hex()
	return start + strings.Repeat("~", names.MaxBytes+1-len(start)-len(sum)) + sum + "_1"
}

// isForClient reports whether a request to Elasticsearch is made for a client, and so carries its request ID. The
// services and the journal also poll Elasticsearch, and a slow machine would see more of those requests.
func isForClient(r *http.Request) bool {
	return r.Header.Get("X-Opaque-Id") != "" && !suite.IsOfJournal(r)
}

// countRequests counts the requests to Elasticsearch that are made for a client.
func countRequests(set func(gate.Fault)) *atomic.Int64 {
	var requests atomic.Int64
	set(func(r *http.Request, _ string) (int, string) {
		if isForClient(r) {
			requests.Add(1)
		}
		return 0, ""
	})
	return &requests
}

// countLoad is like countRequests, for a test with an upper limit. In simulated time the number of polls
// is small on any machine, so it counts all requests, even those that have lost their request ID.
func countLoad(s *suite.Store, set func(gate.Fault)) *atomic.Int64 {
	if !s.IsSimulated() {
		return countRequests(set)
	}

	var requests atomic.Int64
	set(func(*http.Request, string) (int, string) {
		requests.Add(1)
		return 0, ""
	})
	return &requests
}

func countLeases(t *testing.T, s *suite.Store) int {
	log, err := os.ReadFile(s.Cluster.Data[0].LogFile())
	require.NoError(t, err)
	return strings.Count(string(log), "method=POST path=/maintenance/")
}

// s3TooManyPieces completes an upload whose second part alone claims the most pieces there can be. The upload must stay
// open, so that the client can leave a part out.
func s3TooManyPieces(t *testing.T, s *suite.Store) {
	u := NewBucket(t, s).Owner(t, 0)
	upload, complete := BeginUpload(t, u, "/key", string(suite.NewText(5<<20)), "last")
	id := idOfPart("\x00parts/" + strings.TrimPrefix(upload, "/key?uploadId=") + "/00002")
	var part struct {
		Source json.RawMessage `json:"_source"`
	}
	require.NoError(t, json.Unmarshal(s.Send(t, http.MethodGet, s.IndexURL()+"/_doc/"+url.PathEscape(id), nil).Body, &part))
	lines := fmt.Sprintf(`{"index":{"_id":%q}}`+"\n"+`{"pieces":%d,%s`+"\n", id, suite.MaxPieces, part.Source[1:])
	require.NoError(t, s.Bulk(t.Context(), lines))
	require.Contains(t, string(u.Want(t, "400 EntityTooLarge", "POST "+upload, complete).Body), "at most 32768 pieces")
	u.Want(t, "200", "POST "+upload, complete[:strings.LastIndex(complete, "<Part>")]+"</CompleteMultipartUpload>")
}

// s3ListingOfLongLists compares two pages of 1,000 keys, one of them with 20 objects of the most pieces there can be.
func s3ListingOfLongLists(t *testing.T, s *suite.Store) {
	if !suite.IsLong() {
		s.Skip(t, "long form only: it measures time")
	}
	s = s.Another(t, func(*cluster.Config) {})
	require.NoError(t, s.Cluster.Maintenance.Stop())
	b := NewBucket(t, s)
	u := b.Owner(t, 0)
	s.AddLongestList(t, b.Name+"/longest", suite.NewBody(suite.Wide))
	for i := range 1000 {
		u.Want(t, "200", fmt.Sprintf("PUT /without/%03d", i), "body")
		if i%50 == 0 {
			u.Want(t, "200", fmt.Sprintf("PUT /with/%03d", i), "", "X-Amz-Copy-Source", b.Name+"/longest")
		} else {
			u.Want(t, "200", fmt.Sprintf("PUT /with/%03d", i), "body")
		}
	}
	took := map[string][]time.Duration{}
	for range 31 {
		for _, prefix := range []string{"with", "without"} {
			began := time.Now()
			page := u.Want(t, "200", "GET ?list-type=2&prefix="+prefix+"/", "")
			took[prefix] = append(took[prefix], time.Since(began))
			require.Equal(t, "1000", Field(page, "KeyCount"))
		}
	}
	slices.Sort(took["with"])
	slices.Sort(took["without"])
	t.Logf("medians: %v with, %v without", took["with"][15], took["without"][15])
	require.Less(t, took["with"][15], 3*took["without"][15])
}

// s3CopyWithTwoDown copies objects and completes an upload while their blobs have only four shards.
func s3CopyWithTwoDown(t *testing.T, s *suite.Store) {
	s = s.Another(t, func(*cluster.Config) {})
	s.AwaitSix(t)
	b := NewBucket(t, s)
	bodies := map[string][]byte{"tiny": suite.NewBody(10), "whole": suite.NewBody(suite.Wide), "pieces": suite.NewText(9 << 20)}
	for key, body := range bodies {
		put(t, b.Clients[0], b.Name, key, body)
	}
	parts := [][]byte{bodies["pieces"], suite.NewBody(suite.Wide)}
	complete := putParts(t, b.Clients[0], b.Name, "parts", parts...)
	s.Cluster.Data[1].Kill()
	s.Cluster.Data[4].Kill()
	complete()
	bodies["parts"] = slices.Concat(parts...)
	for key, body := range bodies {
		move(t, b.Clients[1], b.Name, key, key+" again")
		requireS3Object(t, b.Clients[0], b.Name, key+" again", body)
	}
}

// s3CopyOutlivesOriginal deletes the original of a copy. The pieces must stay as long as the copy, and no longer.
func s3CopyOutlivesOriginal(t *testing.T, s *suite.Store) {
	s = s.Collected(t)
	b := NewBucket(t, s)
	body := suite.NewText(suite.MaxPiece + 1000)
	put(t, b.Clients[0], b.Name, "original", body)
	putParts(t, b.Clients[0], b.Name, "parts", body[1:5<<20])()
	move(t, b.Clients[1], b.Name, "original", "copy")
	move(t, b.Clients[1], b.Name, "parts", "copy of parts")
	awaitCollection(t, b)
	awaitCollection(t, b)
	requireS3Object(t, b.Clients[0], b.Name, "copy", body)
	requireS3Object(t, b.Clients[0], b.Name, "copy of parts", body[1:5<<20])
	require.NoError(t, errors.Join(b.delete(t.Context(), "copy", 0), b.delete(t.Context(), "copy of parts", 0)))
	s.RequireGone(t, body[suite.MaxPiece:])
	s.RequireGone(t, body[1:5<<20])
}

// awaitCollection waits until maintenance has removed the orphans that exist now.
func awaitCollection(t *testing.T, b *Bucket) {
	body := suite.NewBody(100)
	put(t, b.Clients[0], b.Name, "orphan", body)
	require.NoError(t, b.delete(t.Context(), "orphan", 0))
	b.store.RequireGone(t, body)
	b.store.AwaitPasses(t, 1)
}

// s3CopyWaits deletes the original while the version of its copy has not reached Elasticsearch. The pieces must stay
// for ORPHAN_AGE, although no document names them.
func s3CopyWaits(t *testing.T, s *suite.Store) {
	const orphanAge = 6 * time.Second
	s, set := s.Interfere(t, "ORPHAN_AGE="+orphanAge.String())
	b := NewVersionedBucket(t, s)
	u, body := b.Owner(t, 0), suite.NewText(suite.MaxPiece+1000)
	id := put(t, b.Clients[0], b.Name, "original", body).VersionID
	s.RestartMaintenance(t, "ORPHAN_AGE=50ms") // the pause between two passes
	awaitCollection(t, NewBucket(t, s))        // from now on, only a new lease protects the pieces

	began := suite.LeaseWithoutVersion(t, set, b.Name+"/copy", func() {
		_, err := u.Do(t.Context(), http.MethodPut, "/copy", "", "X-Amz-Copy-Source", b.Name+"/original")
		require.NoError(t, err)
	})
	u.Want(t, "204", "DELETE /original?versionId="+id, "")
	s.RequireKeptUntil(t, began.Add(orphanAge), body[:suite.MaxPiece], body[suite.MaxPiece:])
}

// s3CopyWithoutClient closes the connection while a copy reads its source. The copy must add no version.
func s3CopyWithoutClient(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t)
	b := NewBucket(t, s)
	u := b.Owner(t, 0)
	u.Want(t, "200", "PUT /original", "body")
	await, release := Hold(t, set, func(r *http.Request, body string) bool {
		return strings.HasSuffix(r.URL.Path, "/_mget") && strings.Contains(body, "/original_1")
	})
	ctx, hangUp := context.WithCancel(t.Context())
	var copying sync.WaitGroup
	copying.Go(func() { _, _ = u.Do(ctx, http.MethodPut, "/copy", "", "X-Amz-Copy-Source", b.Name+"/original") })
	await()
	hangUp()
	copying.Wait()
	release()
	suite.AwaitLine(t, s.Cluster.API[0].LogFile(), "/copy status=")
	b.RequireBody(t, "copy", "")
}
