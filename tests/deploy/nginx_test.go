package deploy

import (
	"bytes"
	"compress/gzip"
	"crypto/rand"
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
)

const (
	cacheSettings = "proxy_cache_path cache keys_zone=all:1m; proxy_cache all; proxy_cache_valid any 1h;"
	page          = `<html><!--# echo var="remote_addr" --> is no command, but a part of this object</html>`
)

// TestNginx puts the real nginx with deploy/nginx.conf in front of a store. The http block around
// that file has settings for other sites, and none of them may reach the store's clients.
func TestNginx(t *testing.T) {
	ci.Only(t)
	b := newBackend(t)

	for _, c := range []struct {
		name      string
		httpBlock string
		run       func(*testing.T, *nginx)
	}{
		{"PrivateStaysPrivate", cacheSettings, privateStaysPrivate},
		{"HeadAndRange", cacheSettings, headAndRange},
		{"Gzip", "gzip on; gzip_min_length 1;", sameResponse},
		{"Gunzip", "gunzip on;", compressedObject},
		{"Charset", "charset utf-8;", sameResponse},
		{"Includes", "ssi on;", sameResponse},
		{"Expires", "expires 1h;", sameResponse},
		{"AddedHeader", "add_header Cache-Control public;", sameResponse},
		{"HiddenHeader", "proxy_hide_header Cache-Control;", sameResponse},
		{"Copies", "proxy_store on; root copies;", noCopies},
		{"ErrorPages", "proxy_intercept_errors on; error_page 404 https://localhost/sorry;", errorsOfTheStore},
		{"Slashes", "merge_slashes on;", slashesInKeys},
		{"SlowDownload", "proxy_buffering on;", slowDownload},
		{"StalledDownload", "send_timeout 1ms;", slowDownload},
		{"LargeUpload", "proxy_request_buffering on; client_max_body_size 1k;", largeUpload},
	} {
		t.Run(c.name, func(t *testing.T) { c.run(t, b.startNginx(t, c.httpBlock, b.files.CA)) })
	}

	t.Run("OtherCA", func(t *testing.T) {
		stranger := issueCertificate(t)
		n := b.startNginx(t, "proxy_ssl_verify off;", stranger.CA)

		got := n.get(t, n.url("key"), nil)
		require.Equal(t, http.StatusBadGateway, got.status, "nginx trusts a certificate from any CA")
		require.Contains(t, n.log(t), "upstream SSL certificate verify error")
	})
}

// privateStaysPrivate asks for an object without a key, after its owner has read it.
func privateStaysPrivate(t *testing.T, n *nginx) {
	n.put(t, "private", []byte(page), minio.PutObjectOptions{})
	require.Equal(t, page, n.read(t, "private", minio.GetObjectOptions{}))

	got := n.get(t, n.url("private"), nil)
	require.Equal(t, http.StatusForbidden, got.status)
}

// headAndRange sends the requests that a cache turns into a plain GET, which breaks their signature.
func headAndRange(t *testing.T, n *nginx) {
	n.put(t, "ranges", []byte(page), minio.PutObjectOptions{})

	_, err := n.s3.StatObject(t.Context(), bucket, "ranges", minio.StatObjectOptions{})
	require.NoError(t, err)

	var options minio.GetObjectOptions
	require.NoError(t, options.SetRange(1, 4))
	require.Equal(t, "html", n.read(t, "ranges", options))
}

// sameResponse checks that a page arrives with the bytes and headers that it was stored with.
func sameResponse(t *testing.T, n *nginx) {
	options := minio.PutObjectOptions{ContentType: "text/html", CacheControl: "private"}
	stored := n.put(t, "page", []byte(page), options)

	got := n.get(t, n.link(t, "page"), http.Header{"Accept-Encoding": {"gzip"}})
	assert.Equal(t, page, got.body)
	assert.Equal(t, `"`+stored.ETag+`"`, got.header.Get("ETag"), "If-Match would fail")
	assert.Equal(t, "text/html", got.header.Get("Content-Type"))
	assert.Equal(t, []string{"private"}, got.header.Values("Cache-Control"))
}

// compressedObject checks that an object which its owner has compressed stays compressed.
func compressedObject(t *testing.T, n *nginx) {
	var compressed bytes.Buffer
	compressor := gzip.NewWriter(&compressed)
	_, err := io.WriteString(compressor, page)
	require.NoError(t, err)
	require.NoError(t, compressor.Close())

	n.put(t, "compressed", compressed.Bytes(), minio.PutObjectOptions{ContentEncoding: "gzip"})
	require.Equal(t, compressed.String(), n.read(t, "compressed", minio.GetObjectOptions{}))
}

// noCopies checks that nginx does not save objects where another site could serve them.
func noCopies(t *testing.T, n *nginx) {
	n.put(t, "copied", []byte(page), minio.PutObjectOptions{})
	require.Equal(t, page, n.read(t, "copied", minio.GetObjectOptions{}))

	n.get(t, n.url("copied"), nil) // by now nginx has finished the first GET
	require.NoDirExists(t, n.dir+"/copies")
}

func errorsOfTheStore(t *testing.T, n *nginx) {
	got := n.get(t, n.link(t, "missing"), nil)
	require.Equal(t, http.StatusNotFound, got.status)
	require.Contains(t, got.body, "NoSuchKey")
}

// slashesInKeys stores keys that differ only in slashes. Without them, the last one would be a path
// outside the root, which nginx refuses.
func slashesInKeys(t *testing.T, n *nginx) {
	keys := []string{"a/b", "a//b", "a////../../../b"}
	for _, key := range keys {
		n.put(t, key, []byte(key), minio.PutObjectOptions{})
	}
	for _, key := range keys {
		require.Equal(t, key, n.read(t, key, minio.GetObjectOptions{}))
	}
}

// slowDownload lets one client wait while another downloads the whole object. nginx must not run
// ahead of the first. It would spool 1 GiB, and then stop reading until the client has taken all of
// that. Below 3.5 MB/s, the store gives up meanwhile.
func slowDownload(t *testing.T, n *nginx) {
	content := largeContent()
	n.put(t, "film", content, minio.PutObjectOptions{})

	slow := n.open(t, n.link(t, "film"), nil)
	defer slow.Body.Close() // it has been read by then

	fast := n.get(t, n.link(t, "film"), nil)
	slowBody, err := io.ReadAll(slow.Body)
	require.NoError(t, err)

	require.True(t, fast.body == string(content), "the fast client gets other bytes")
	require.True(t, bytes.Equal(slowBody, content), "the slow client gets other bytes")
	require.NotContains(t, n.log(t), "buffered to a temporary file")
}

func largeUpload(t *testing.T, n *nginx) {
	n.put(t, "upload", largeContent(), minio.PutObjectOptions{DisableMultipart: true})
	require.NotContains(t, n.log(t), "buffered to a temporary file")
}

// largeContent returns more bytes than the sockets between the store and a client can hold.
func largeContent() []byte {
	content := make([]byte, 32<<20)
	rand.Read(content) // never fails
	return content
}

func (n *nginx) put(t *testing.T, key string, content []byte, options minio.PutObjectOptions) minio.UploadInfo {
	stored, err := n.s3.PutObject(t.Context(), bucket, key, bytes.NewReader(content), int64(len(content)), options)
	require.NoError(t, err, key)
	return stored
}

// read sends a GET with a signature in its headers.
func (n *nginx) read(t *testing.T, key string, options minio.GetObjectOptions) string {
	body, _, _, err := minio.Core{Client: n.s3}.GetObject(t.Context(), bucket, key, options)
	require.NoError(t, err, key)
	defer body.Close() // it has been read by then

	content, err := io.ReadAll(body)
	require.NoError(t, err, key)
	return string(content)
}

// url returns the URL of an object, without a signature.
func (n *nginx) url(key string) string {
	return n.s3.EndpointURL().JoinPath(bucket, key).String()
}

// link returns a presigned URL.
func (n *nginx) link(t *testing.T, key string) string {
	link, err := n.s3.PresignedGetObject(t.Context(), bucket, key, time.Hour, nil)
	require.NoError(t, err)
	return link.String()
}

// open sends a GET, and follows no redirect. The caller closes the body.
func (n *nginx) open(t *testing.T, url string, header http.Header) *http.Response {
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	require.NoError(t, err)
	if header != nil {
		request.Header = header
	}

	response, err := n.transport.RoundTrip(request)
	require.NoError(t, err)
	return response
}

// answer is a response whose body has been read.
type answer struct {
	status int
	header http.Header
	body   string
}

func (n *nginx) get(t *testing.T, url string, header http.Header) answer {
	response := n.open(t, url, header)
	defer response.Body.Close() // it has been read by then

	body, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	return answer{status: response.StatusCode, header: response.Header, body: string(body)}
}
