package signature

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"hash"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/minio/minio-go/v7/pkg/signer"
	"github.com/stretchr/testify/require"
)

const (
	accessKey = "alice"
	secretKey = "open sesame"
	region    = "us-east-1"
	target    = "http://localhost:9000/photos/a%20cat+dog%2Fé.jpg?partNumber=1&uploadId=a%2Bb&x"
)

func secrets(key string) (string, bool) { return secretKey, key == accessKey }

// received returns a request as the server sees it.
func received(t *testing.T, sent *http.Request) *http.Request {
	t.Helper()
	var wire bytes.Buffer
	require.NoError(t, sent.Write(&wire))
	r, err := http.ReadRequest(bufio.NewReader(&wire))
	require.NoError(t, err)
	return r
}

func newRequest(t *testing.T, method, body string) *http.Request {
	t.Helper()
	r, err := http.NewRequest(method, target, strings.NewReader(body))
	require.NoError(t, err)
	return r
}

// code returns the S3 error code of err, or "".
func code(err error) string {
	var refusal *Error
	errors.As(err, &refusal)
	if refusal == nil {
		return ""
	}
	return refusal.Code
}

// read verifies a request and returns its content.
func read(t *testing.T, r *http.Request) (content string, payload *Payload, err error) {
	t.Helper()
	s, err := Verify(r, secrets, time.Now())
	require.NoError(t, err)
	require.Equal(t, accessKey, s.AccessKey)
	payload, err = s.Payload(r, iotest.OneByteReader(r.Body))
	if err != nil {
		return "", nil, err
	}
	all, err := io.ReadAll(payload)
	return string(all), payload, err
}

type hasher struct{ hash.Hash }

func (hasher) Close() {}

// signedRequests returns one request for each way in which clients send a body.
func signedRequests(t *testing.T, content string) map[string]*http.Request {
	t.Helper()
	sum := sha256.Sum256([]byte(content))
	announced := newRequest(t, http.MethodPut, content)
	announced.Header.Set("X-Amz-Content-Sha256", hex.EncodeToString(sum[:]))
	plain := newRequest(t, http.MethodPut, content)
	plain.Header.Set("X-Amz-Content-Sha256", unsigned)
	trailing := newRequest(t, http.MethodPut, content)
	trailing.Header.Set("X-Amz-Content-Sha256", unsignedTrailer)
	trailer := http.Header{"x-amz-checksum-crc32": {"AAAAAA=="}}
	chunked := func(trailer http.Header) *http.Request {
		r := newRequest(t, http.MethodPut, content)
		r.Trailer = trailer
		return signer.StreamingSignV4(r, accessKey, secretKey, "", region, int64(len(content)), time.Now().UTC(), hasher{sha256.New()})
	}
	return map[string]*http.Request{
		"Announced":       signer.SignV4(*announced, accessKey, secretKey, "", region),
		"Unsigned":        signer.SignV4(*plain, accessKey, secretKey, "", region),
		"Chunked":         chunked(nil),
		"ChunkedTrailer":  chunked(trailer.Clone()),
		"UnsignedTrailer": signer.SignV4Trailer(*trailing, accessKey, secretKey, "", region, trailer.Clone()),
	}
}

// TestPayload reads bodies that minio-go has signed. If it fails, some clients cannot store anything.
func TestPayload(t *testing.T) {
	for _, size := range []int{1, 64 << 10, 200_000} {
		content := strings.Repeat("x", size)
		for name, sent := range signedRequests(t, content) {
			t.Run(name, func(t *testing.T) {
				got, payload, err := read(t, received(t, sent))
				require.NoError(t, err, "a body that minio-go has signed is refused")
				require.True(t, got == content, "the content of a signed body is changed")
				require.EqualValues(t, size, payload.Size)
				require.Equal(t, name == "Announced", payload.SHA256 != nil)
				if strings.HasSuffix(name, "Trailer") {
					require.Equal(t, "AAAAAA==", payload.Trailer.Get("X-Amz-Checksum-Crc32"))
				}
			})
		}
	}
}

// TestChangedByte changes a signed request, one byte at a time. If a change is accepted, a proxy can replace the
// content or store it under another name.
func TestChangedByte(t *testing.T) {
	for name, sent := range signedRequests(t, strings.Repeat("content ", 20)) {
		if strings.HasPrefix(name, "Unsigned") {
			continue // only TLS protects their bodies
		}
		t.Run(name, func(t *testing.T) {
			var wire bytes.Buffer
			require.NoError(t, sent.Write(&wire))
			for i := range wire.Bytes() {
				changed := bytes.Clone(wire.Bytes())
				changed[i] ^= 1
				require.NotPanics(t, func() { requireRefusedOrEqual(t, wire.Bytes(), changed) })
			}
		})
	}
}

// requireRefusedOrEqual requires that a changed request is refused. It allows changes without an effect, such as to the
// case of a header's name.
func requireRefusedOrEqual(t *testing.T, original, changed []byte) {
	t.Helper()
	want, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(original)))
	require.NoError(t, err)
	r, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(changed)))
	if err != nil {
		return
	}
	s, err := Verify(r, secrets, time.Now())
	if err != nil || s.AccessKey == "" {
		return // an anonymous request cannot store anything
	}
	payload, err := s.Payload(r, r.Body)
	if err != nil {
		return
	}
	content, err := io.ReadAll(payload)
	if sum := sha256.Sum256(content); err != nil || payload.SHA256 != nil && !bytes.Equal(payload.SHA256, sum[:]) {
		return
	}
	require.Equal(t, want.URL.Path, r.URL.Path, "a changed path is accepted")
	require.Equal(t, want.Method, r.Method, "a changed method is accepted")
	require.Equal(t, want.Host, r.Host, "a changed host is accepted")
	require.Equal(t, strings.Repeat("content ", 20), string(content), "a changed body is accepted:\n%s", changed)
}

// TestTime sends requests whose time is too far from the server's. If they are accepted, anyone who copied a request
// can repeat it forever.
func TestTime(t *testing.T) {
	r := received(t, signedRequests(t, "x")["Announced"])
	for _, skew := range []time.Duration{-maxSkew - time.Minute, maxSkew + time.Minute} {
		_, err := Verify(r, secrets, time.Now().Add(skew))
		require.Equal(t, "RequestTimeTooSkewed", code(err))
	}
	for sent, verify := range map[*http.Request]func(*http.Request, Secrets, time.Time) (Signature, error){
		signer.PreSignV4(*newRequest(t, http.MethodGet, ""), accessKey, secretKey, "", region, 60): Verify,
		signer.PreSignV2(*newRequest(t, http.MethodGet, ""), accessKey, secretKey, 60, false):      verifyV2,
	} {
		r := received(t, sent)
		s, err := verify(r, secrets, time.Now().Add(50*time.Second))
		require.NoError(t, err)
		require.Equal(t, accessKey, s.AccessKey)
		_, err = verify(r, secrets, time.Now().Add(61*time.Second))
		require.Equal(t, "AccessDenied", code(err))
		_, err = verify(r, secrets, time.Now().Add(-maxExpiry))
		require.Equal(t, "AccessDenied", code(err), "the URL is valid for more than seven days")
		r.Method = http.MethodDelete
		_, err = verify(r, secrets, time.Now())
		require.Equal(t, "SignatureDoesNotMatch", code(err))
	}
}

func verifyV2(r *http.Request, secrets Secrets, now time.Time) (Signature, error) {
	bucket, key, _ := strings.Cut(r.URL.Path[1:], "/")
	return VerifyV2(r, bucket, key, secrets, now)
}

// TestOrderOfNames signs names of which one begins with the other. Both versions sort by name, not by the whole line.
func TestOrderOfNames(t *testing.T) {
	r := newRequest(t, http.MethodPut, "")
	r.URL.RawQuery = "x-amz-meta-user-id=1&x-amz-meta-user=alice"
	_, err := Verify(received(t, signer.PreSignV4(*r, accessKey, secretKey, "", region, 60)), secrets, time.Now())
	require.NoError(t, err)

	r = newRequest(t, http.MethodPut, "")
	r.Header = http.Header{"X-Amz-Meta-User-Id": {"1"}, "X-Amz-Meta-User": {"alice"}}
	_, err = verifyV2(received(t, signer.PreSignV2(*r, accessKey, secretKey, 60, false)), secrets, time.Now())
	require.NoError(t, err)
}

// TestRefused sends requests with a wrong key, a wrong secret, an unsigned header and malformed signatures.
func TestRefused(t *testing.T) {
	for name, want := range map[string]string{
		"bob": "InvalidAccessKeyId", "alice/x": "InvalidAccessKeyId",
	} {
		r := newRequest(t, http.MethodGet, "")
		_, err := Verify(received(t, signer.SignV4(*r, name, secretKey, "", region)), secrets, time.Now())
		require.Equal(t, want, code(err))
	}
	other := signer.SignV4(*newRequest(t, http.MethodGet, ""), accessKey, "guess", "", region)
	_, err := Verify(received(t, other), secrets, time.Now())
	require.Equal(t, "SignatureDoesNotMatch", code(err))

	added := received(t, signedRequests(t, "x")["Announced"])
	added.Header.Set("X-Amz-Acl", "public-read-write")
	_, err = Verify(added, secrets, time.Now())
	require.Equal(t, "AccessDenied", code(err))

	for _, header := range []string{
		"", "Basic YTpi", "AWS alice:YTpi", algorithm, algorithm + " Credential=a", algorithm + " Credential=////, Signature",
	} {
		r := httptest.NewRequest(http.MethodGet, "/", nil)
		r.Header.Set("Authorization", header)
		s, err := Verify(r, secrets, time.Now())
		require.Equal(t, header == "", err == nil)
		require.Empty(t, s.AccessKey)
	}
}

// TestUnknownPayload sends a kind of framing that the server does not know. It must not be stored as content.
func TestUnknownPayload(t *testing.T) {
	r := newRequest(t, http.MethodPut, "5\r\nhello\r\n")
	r.Header.Set("X-Amz-Content-Sha256", "STREAMING-AWS5")
	_, _, err := read(t, received(t, signer.SignV4(*r, accessKey, secretKey, "", region)))
	require.Equal(t, "InvalidArgument", code(err))
}

// TestMalformedChunks sends bodies whose framing is broken. If they are accepted, framing may be stored as content.
func TestMalformedChunks(t *testing.T) {
	for _, body := range []string{
		"5\nhello\r\n0\r\n\r\n", "5\r\nhello0\r\n\r\n", "5\r\nhello\r\n0\r\n",
		"5\r\nhello\r\n0\r\nx-amz-checksum-crc32:NhCmhg==\r\n",
		"4\r\nhello\r\n0\r\n\r\n", "6\r\nhello\r\n0\r\n\r\n", "five\r\nhello\r\n0\r\n\r\n",
	} {
		r := newRequest(t, http.MethodPut, body)
		r.Header.Set("X-Amz-Content-Sha256", unsignedTrailer)
		r.Header.Set("X-Amz-Decoded-Content-Length", "5")
		_, _, err := read(t, received(t, signer.SignV4(*r, accessKey, secretKey, "", region)))
		require.Equal(t, "IncompleteBody", code(err), "%q", body)
	}
}

// TestCutBody cuts bodies short. If that goes unnoticed, a broken connection leaves half an object.
func TestCutBody(t *testing.T) {
	content := strings.Repeat("x", 100_000)
	for name, sent := range signedRequests(t, content) {
		t.Run(name, func(t *testing.T) {
			body, err := io.ReadAll(sent.Body)
			require.NoError(t, err)
			for _, size := range []int{0, 10, 90, 70_000, len(body) / 2, 100_000} {
				sent.Body = io.NopCloser(bytes.NewReader(body))
				r := received(t, sent)
				s, err := Verify(r, secrets, time.Now())
				require.NoError(t, err)
				payload, err := s.Payload(r, io.LimitReader(r.Body, int64(min(size, len(body)-1))))
				require.NoError(t, err)
				got, err := io.ReadAll(payload)
				if payload.Size != int64(len(got)) { // the caller notices that by itself
					continue
				}
				require.Error(t, err, "%d of %d bytes", size, len(body))
			}
		})
	}
}

func FuzzVerify(f *testing.F) {
	f.Add("AWS4-HMAC-SHA256 Credential=a/20261218/r/s3/aws4_request, SignedHeaders=host, Signature=x", "X-Amz-Signature=1", "1\r\nx")
	f.Fuzz(func(t *testing.T, authorization, query, body string) {
		r := httptest.NewRequest(http.MethodPut, "/", strings.NewReader(body))
		r.URL.RawQuery = query
		r.Header.Set("Authorization", authorization)
		r.Header.Set("X-Amz-Date", time.Now().UTC().Format(timeFormat))
		s, err := Verify(r, secrets, time.Now())
		require.True(t, err != nil || s.AccessKey == "")
		r.Header.Set("X-Amz-Content-Sha256", unsignedTrailer)
		r.Header.Set("X-Amz-Decoded-Content-Length", "1")
		if payload, err := s.Payload(r, r.Body); err == nil {
			content, err := io.ReadAll(payload)
			require.True(t, err != nil || len(content) == 1)
		}
	})
}
