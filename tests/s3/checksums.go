package s3

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/xml"
	"fmt"
	"hash"
	"hash/crc32"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
)

// s3UnannouncedChecksum completes uploads with a checksum whose algorithm they have not announced. A wrong one must add
// no version, and a right one of either type must be accepted, whether or not the parts came with such checksums.
func s3UnannouncedChecksum(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	u := b.Owner(t, 0)
	parts := []string{string(suite.NewBody(5 << 20)), "end"}
	encode := func(sum string) string { return base64.StdEncoding.EncodeToString([]byte(sum)) }

	for header, hasher := range map[string]hash.Hash{
		"X-Amz-Checksum-Crc32": crc32.NewIEEE(), "X-Amz-Checksum-Sha256": sha256.New(),
	} {
		sum := func(text string) string {
			hasher.Reset()
			hasher.Write([]byte(text))
			return string(hasher.Sum(nil))
		}
		full, composite := encode(sum(parts[0]+parts[1])), encode(sum(sum(parts[0])+sum(parts[1])))

		for i, test := range []struct {
			partsHaveIt bool
			right       string
		}{{false, full}, {false, composite + "-2"}, {true, full}, {true, composite}} {
			key := fmt.Sprint(header, i)
			upload, list := BeginUpload(t, u, "/"+key, parts...)
			for number, part := range parts {
				if test.partsHaveIt {
					u.Want(t, "200", fmt.Sprint("PUT ", upload, "&partNumber=", number+1), part, header, encode(sum(part)))
				}
			}

			wrongSums := []string{encode(sum("other")), encode(sum("other")) + "-2", composite + "-3"}
			for _, wrong := range wrongSums {
				u.Want(t, "400 BadDigest", "POST "+upload, list, header, wrong)
			}
			b.RequireBody(t, key, "")
			u.Want(t, "200", "POST "+upload, list, header, test.right)
			u.Want(t, "200", "POST "+upload, list, header, test.right)
			for _, wrong := range wrongSums { // also after the upload has ended
				u.Want(t, "400 BadDigest", "POST "+upload, list, header, wrong)
			}
			u.Want(t, "400 InvalidRequest", "POST "+upload, list, "X-Amz-Mp-Object-Size", "1")
		}
	}

	upload, list := BeginUpload(t, u, "/empty", "")
	u.Want(t, "400 BadDigest", "POST "+upload, list, "X-Amz-Checksum-Crc32", "AAAAAQ==")
	u.Want(t, "200", "POST "+upload, list, "X-Amz-Checksum-Crc32", "AAAAAA==")
	u.Want(t, "400 BadDigest", "POST "+upload, list, "X-Amz-Checksum-Crc64nvme", "AAAAAAAAAAE=")
}

const crcHeader = "X-Amz-Checksum-Crc32"

// beginLongUpload begins an upload of 14 MiB for each pair of parts, without checksums. It returns its path, the body
// that completes it, and the CRC of the object.
func beginLongUpload(t *testing.T, u User, pairs int) (upload, list, crc string) {
	parts := []string{string(suite.NewText(5 << 20)), string(suite.NewText(9 << 20))}
	upload, _ = BeginUpload(t, u, "/key", parts...)
	list = repeatParts(t, u.Store, strings.TrimPrefix(upload, "/key?uploadId="), 2*pairs)

	hasher := crc32.NewIEEE()
	both := []byte(parts[0] + parts[1])
	for range pairs {
		hasher.Write(both)
	}
	return upload, list, base64.StdEncoding.EncodeToString(hasher.Sum(nil))
}

// s3LargeUnannouncedChecksum checks that no object is too large to be verified. The status of the error depends on how
// long that takes.
func s3LargeUnannouncedChecksum(t *testing.T, s *suite.Store) {
	s = s.Quiet(t)
	b := NewBucket(t, s)
	u := b.Owner(t, 0)
	upload, list, crc := beginLongUpload(t, u, 19)

	got, err := u.Do(t.Context(), http.MethodPost, upload, list, crcHeader, "AAAAAA==")
	require.NoError(t, err)
	require.Equal(t, "BadDigest", Field(got, "Code"))
	u.Want(t, "404", "HEAD /key", "")

	u.Want(t, "200", "POST "+upload, list, crcHeader, crc)
	u.Want(t, "200", "HEAD /key", "")
}

// s3SlowUnannouncedChecksum verifies a checksum for longer than a client would wait in silence. The response must begin
// meanwhile, and end with the error or the result.
func s3SlowUnannouncedChecksum(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t)
	b := NewBucket(t, s)
	u := b.Owner(t, 0)
	upload, list, crc := beginLongUpload(t, u, 6)

	set(func(r *http.Request, _ string) (int, string) {
		if isForClient(r) {
			time.Sleep(2 * time.Second) // a slow index, which has the list of pieces of each large part
		}
		return 0, ""
	})

	got := u.Want(t, "200 BadDigest", "POST "+upload, list, crcHeader, "AAAAAA==")
	require.Regexp(t, `^<\?xml [^>]*>\n +<Error>`, string(got.Body))
	u.Want(t, "404", "HEAD /key", "")

	got = u.Want(t, "200", "POST "+upload, list, crcHeader, crc)
	require.Regexp(t, `^<\?xml [^>]*>\n +<CompleteMultipartUploadResult`, string(got.Body))

	var result struct{ ETag string }
	require.NoError(t, xml.Unmarshal(got.Body, &result))
	require.Equal(t, result.ETag, u.Want(t, "200", "HEAD /key", "").Header.Get("ETag"))
}

// s3AbortDuringChecksum aborts an upload while its completion reads the parts. That must add no version.
func s3AbortDuringChecksum(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t)
	b := NewBucket(t, s)
	u := b.Owner(t, 0)
	upload, list, crc := beginLongUpload(t, u, 1)

	var isHeld atomic.Bool
	await, release := Hold(t, set, func(r *http.Request, body string) bool {
		readsPart := isForClient(r) && strings.Contains(r.URL.Path+body, "/00002")
		return readsPart && !isHeld.Swap(true)
	})
	finish := u.begin(t, "POST "+upload, list, crcHeader, crc)
	answered := make(chan suite.Answer, 1)
	go func() { answered <- finish() }()

	await()
	b.Owner(t, 1).Want(t, "204", "DELETE "+upload, "")
	release()

	require.Equal(t, "NoSuchUpload", Field(<-answered, "Code"))
	u.Want(t, "404", "HEAD /key", "")
}
