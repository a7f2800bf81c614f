package s3

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
)

func trailerTests() []suite.Test {
	return []suite.Test{
		{Name: "S3LockInTrailer", Run: s3LockInTrailer},
		{Name: "S3LockInHTTPTrailer", Run: s3LockInHTTPTrailer},
		{Name: "NativeLockInTrailer", Run: nativeLockInTrailer},
	}
}

const (
	holdTrailer  = "x-amz-object-lock-legal-hold:ON\r\n"
	checksumName = "x-amz-checksum-crc32"
)

// chunks encodes a body with trailers. Without signatures, aws-chunked looks like the chunks of HTTP.
func chunks(content, trailers string) string {
	if content != "" {
		content = fmt.Sprintf("%x\r\n%s\r\n", len(content), content)
	}
	return content + "0\r\n" + trailers + "\r\n"
}

// checksumTrailer returns the line with the checksum of content.
func checksumTrailer(content string) string {
	sum := binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE([]byte(content)))
	return checksumName + ":" + base64.StdEncoding.EncodeToString(sum) + "\r\n"
}

// lockableWrite is a request that would succeed without a trailer.
type lockableWrite struct {
	request string
	content string
	header  []string
}

// lockableWrites returns the requests whose sender may believe that a trailer locks something. The bucket
// has the object /source afterwards, and an upload.
func lockableWrites(t *testing.T, b *Bucket) []lockableWrite {
	u := b.Owner(t, 0)
	u.Want(t, "200", "PUT /source", "body")
	upload, completion := BeginUpload(t, u, "/key", "part")

	return []lockableWrite{
		{request: "PUT /key"},
		{request: "PUT /key", content: "body"},
		{request: "PUT /key", content: string(suite.NewBody(2 << 20))},
		{request: "PUT /key", header: []string{"X-Amz-Copy-Source", b.Name + "/source"}},
		{request: "POST /other?uploads"},
		{request: "PUT " + upload + "&partNumber=2", content: "part"},
		{request: "POST " + upload, content: completion},
		{request: "PUT /source?tagging", content: OneTag},
	}
}

// inAWSChunks returns the headers of the request for the aws-chunked format, and more.
func (w lockableWrite) inAWSChunks(more ...string) []string {
	return slices.Concat(w.header, more, []string{
		"X-Amz-Content-Sha256", "STREAMING-UNSIGNED-PAYLOAD-TRAILER",
		"Content-Encoding", "aws-chunked",
		"X-Amz-Decoded-Content-Length", strconv.Itoa(len(w.content)),
	})
}

// listEverything returns the versions and the uploads of a bucket.
func (u User) listEverything(t *testing.T) string {
	versions := u.Want(t, "200", "GET ?versions", "")
	uploads := u.Want(t, "200", "GET ?uploads", "")
	return string(versions.Body) + string(uploads.Body)
}

// s3LockInTrailer asks for a lock after a body in the aws-chunked format. If the store ignored that, the
// client would believe that nobody can delete its object.
func s3LockInTrailer(t *testing.T, s *suite.Store) {
	const malformed = "400 MalformedTrailerError"

	b := newLockingBucket(t, s)
	u := b.Owner(t, 0)
	writes := lockableWrites(t, b)
	before := u.listEverything(t)

	for _, w := range writes {
		checksum := checksumTrailer(w.content)

		for _, test := range []struct{ announced, trailers, want string }{
			{holdHeader, holdTrailer, "400 InvalidRequest"},
			{checksumName + "," + holdHeader, checksum + holdTrailer, "400 InvalidRequest"},
			{"", holdTrailer, malformed},
			{checksumName, checksum + holdTrailer, malformed},
			{checksumName, checksum + "\r\n" + holdTrailer, malformed},
		} {
			header := w.inAWSChunks("X-Amz-Trailer", test.announced)
			u.Want(t, test.want, w.request, chunks(w.content, test.trailers), header...)
		}
	}
	require.Equal(t, before, u.listEverything(t))

	for _, w := range writes {
		header := w.inAWSChunks("X-Amz-Trailer", checksumName)
		u.Want(t, "200", w.request, chunks(w.content, checksumTrailer(w.content)), header...)
	}
}

// s3LockInHTTPTrailer is like s3LockInTrailer, for the trailers of HTTP itself.
func s3LockInHTTPTrailer(t *testing.T, s *suite.Store) {
	b := newLockingBucket(t, s)
	u := b.Owner(t, 0)
	writes := lockableWrites(t, b)
	before := u.listEverything(t)

	for _, w := range writes {
		for _, announced := range []string{"", holdHeader} {
			twice := chunks(chunks(w.content, ""), holdTrailer)
			got := u.sendChunked(t, w.request, twice, announced, w.inAWSChunks()...)
			require.Equal(t, "400 InvalidRequest", outcome(got), "%s: %s", w.request, got.Body)

			// A PUT of content is refused anyway, because it has no length.
			got = u.sendChunked(t, w.request, chunks(w.content, holdTrailer), announced, w.header...)
			require.Contains(t, []string{"400 InvalidRequest", "411 MissingContentLength"}, outcome(got), w.request)
		}
	}
	require.Equal(t, before, u.listEverything(t))

	for _, w := range writes {
		got := u.sendChunked(t, w.request, chunks(chunks(w.content, ""), ""), "", w.inAWSChunks()...)
		require.Equal(t, "200", outcome(got), "%s: %s", w.request, got.Body)
	}
}

// nativeLockInTrailer does the same through the native API, where only uploads may have a chunked body.
func nativeLockInTrailer(t *testing.T, s *suite.Store) {
	b := newLockingBucket(t, s)
	native := b.nativeUser(t)
	uploads := native
	uploads.URL = s.API[0]

	for _, announced := range []string{"", holdHeader} {
		refuse := func(want int, u User, request, content string, header ...string) {
			got := u.sendChunked(t, request, chunks(content, holdTrailer), announced, header...)
			suite.RequireStatus(t, want, got, fmt.Sprintf("%s with %d bytes", request, len(content)))
		}
		refuse(http.StatusLengthRequired, native, "PUT key", "body")

		for _, size := range []int{0, 100, 2 << 20} {
			content := string(suite.NewBody(size))
			creation := []string{"Tus-Resumable", "1.0.0", "Upload-Length", strconv.Itoa(size)}
			patch := slices.Concat(creation, []string{"Upload-Offset", "0", "Content-Type", tusContent})

			refuse(http.StatusBadRequest, native, "POST key", "", creation...)
			refuse(http.StatusBadRequest, native, "POST key", content, patch...)
			if size == 0 {
				continue
			}

			upload := native.Want(t, "201", "POST key", "", creation...).Header.Get("Location")
			refuse(http.StatusBadRequest, uploads, "PATCH "+upload, content[:size/2], patch...)
			refuse(http.StatusBadRequest, uploads, "PATCH "+upload, content, patch...)
			require.Equal(t, "0", uploads.Want(t, "200", "HEAD "+upload, "", creation...).Header.Get("Upload-Offset"))
		}
	}

	b.Owner(t, 0).Want(t, "404", "HEAD /key", "")
}

const tusContent = "application/offset+octet-stream"

// sendChunked sends a body that is in the chunks of HTTP already. The header Trailer is announced, unless
// that is "". Go's client would announce every trailer.
func (u User) sendChunked(t *testing.T, request, body, announced string, header ...string) suite.Answer {
	t.Helper()

	method, path, _ := strings.Cut(request, " ")
	r := u.request(t.Context(), method, path, nil, header...)
	r.Header.Set("Host", r.URL.Host)
	r.Header.Set("Transfer-Encoding", "chunked")
	if announced != "" {
		r.Header.Set("Trailer", announced)
	}

	var text strings.Builder
	fmt.Fprintf(&text, "%s %s HTTP/1.1\r\n", method, r.URL.RequestURI())
	require.NoError(t, r.Header.Write(&text))
	text.WriteString("\r\n" + body)

	return u.Store.SendRaw(t, u.URL, text.String())
}
