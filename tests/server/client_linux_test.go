package server

import (
	"bytes"
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/lifecycle"
	"github.com/stretchr/testify/require"
)

const bucket = "photos"

// client is an S3 client that repeats no request.
type client struct {
	minio.Core
	t *testing.T
}

// clientOf returns a client with an account. secure is nil for plain HTTP.
func (s *store) clientOf(key, secret string, secure *tls.Config) client {
	core, err := minio.NewCore(s.address, &minio.Options{
		Creds:      credentials.NewStaticV4(key, secret, ""),
		Region:     "us-east-1",
		Secure:     secure != nil,
		MaxRetries: 1,
		Transport:  newTransport(secure),
	})
	require.NoError(s.t, err)
	return client{*core, s.t}
}

// transport asks before it sends a large body, as the AWS CLI does. Otherwise it would see a broken
// connection instead of an early refusal.
type transport struct{ inner *http.Transport }

func newTransport(secure *tls.Config) transport {
	return transport{&http.Transport{
		TLSClientConfig:       secure,
		DisableKeepAlives:     true,
		ExpectContinueTimeout: timeout,
		ResponseHeaderTimeout: timeout,
	}}
}

func (t transport) RoundTrip(request *http.Request) (*http.Response, error) {
	if request.ContentLength > 100_000 {
		request = request.Clone(request.Context())
		request.Header.Set("Expect", "100-continue")
	}
	return t.inner.RoundTrip(request)
}

// credential returns a variable that a shell gets from the file credentials.
func (s *store) credential(name string) string {
	value, err := exec.Command("sh", "-c", `. "$0" && printenv "$1"`, s.path("credentials"), name).Output()
	require.NoError(s.t, err)
	return strings.TrimSpace(string(value))
}

func (s *store) secret() string { return s.credential("AWS_SECRET_ACCESS_KEY") }

// client returns a client with the first account.
func (s *store) client() client {
	return s.clientOf(s.credential("AWS_ACCESS_KEY_ID"), s.secret(), nil)
}

// startFilled starts a new store, and gives it the bucket with some objects.
func (s *store) startFilled() client {
	s.t.Helper()
	s.start()
	c := s.client()
	c.fill()
	return c
}

// sizes has an object of each kind: empty, three copies, one stripe, and several.
func sizes() []int { return []int{0, 100, 50_000, 1_200_000} }

func (c client) fill() {
	c.t.Helper()
	require.NoError(c.t, c.MakeBucket(c.t.Context(), bucket, minio.MakeBucketOptions{}))
	for _, size := range sizes() {
		c.mustPut(fmt.Sprint("size-", size), size)
	}
}

func (c client) requireFilled() {
	c.t.Helper()
	for _, size := range sizes() {
		c.requireObject(fmt.Sprint("size-", size), size)
	}
}

// content returns bytes that follow from a text, and do not compress.
func content(text string, size int) []byte {
	data := make([]byte, size)
	_, _ = rand.NewChaCha8(sha256.Sum256([]byte(text))).Read(data) // never fails
	return data
}

func (c client) put(key string, data []byte) error {
	options := minio.PutObjectOptions{DisableContentSha256: true}
	_, err := c.PutObject(c.t.Context(), bucket, key, bytes.NewReader(data), int64(len(data)), "", "", options)
	return err
}

func (c client) get(key string) ([]byte, error) {
	body, _, _, err := c.GetObject(c.t.Context(), bucket, key, minio.GetObjectOptions{})
	if err != nil {
		return nil, err
	}
	return readAndClose(body)
}

func (c client) remove(key string) error {
	return c.RemoveObject(c.t.Context(), bucket, key, minio.RemoveObjectOptions{})
}

// mustPut stores the content that follows from a key.
func (c client) mustPut(key string, size int) {
	c.t.Helper()
	require.NoError(c.t, c.put(key, content(key, size)), key)
}

func (c client) requireObject(key string, size int) {
	c.t.Helper()
	data, err := c.get(key)
	require.NoError(c.t, err, key)
	require.True(c.t, bytes.Equal(content(key, size), data), "%s has other bytes", key)
}

// versions returns the keys, IDs, ETags and times of all versions in the bucket.
func (c client) versions() (list []string) {
	c.t.Helper()
	options := minio.ListObjectsOptions{WithVersions: true, Recursive: true}
	for object := range c.ListObjectsIter(c.t.Context(), bucket, options) {
		require.NoError(c.t, object.Err)
		list = append(list, fmt.Sprint(object.Key, " ", object.VersionID, " ", object.ETag, " ", object.LastModified.UnixMilli()))
	}
	return list
}

func (c client) expireAfterADay(prefix string) {
	c.t.Helper()
	rule := lifecycle.Rule{Status: "Enabled", RuleFilter: lifecycle.Filter{Prefix: prefix}}
	rule.Expiration.Days = 1
	require.NoError(c.t, c.SetBucketLifecycle(c.t.Context(), bucket, &lifecycle.Configuration{Rules: []lifecycle.Rule{rule}}))
}

// statusOf returns the HTTP status in an error, or 0.
func statusOf(err error) int { return minio.ToErrorResponse(err).StatusCode }
