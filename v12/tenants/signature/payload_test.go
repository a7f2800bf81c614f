package signature

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
)

// FuzzSignedChunks signs any content in chunks of any size, and reads it back. Then it plays a proxy
// that replaces some bytes of the body. That must end in an error, or change nothing that was signed.
func FuzzSignedChunks(f *testing.F) {
	const chunk = 90 // bytes for four bytes of content
	content := []byte("meowpurr")

	f.Add([]byte{}, uint8(0), false, uint16(0), uint16(0), []byte("0"))
	f.Add(content, uint8(3), false, uint16(0), uint16(chunk), []byte{})          // drops a chunk
	f.Add(content, uint8(3), false, uint16(chunk-6), uint16(4), []byte("woof"))  // changes one
	f.Add(content, uint8(3), false, uint16(2*chunk), uint16(chunk), []byte{})    // drops the end
	f.Add(content, uint8(3), true, uint16(3*chunk+16), uint16(1), []byte("B"))   // changes the trailer
	f.Add(content, uint8(3), false, uint16(3*chunk-6), uint16(0), []byte("a:b")) // adds one

	f.Fuzz(func(t *testing.T, content []byte, size uint8, hasTrailer bool, at, cut uint16, inserted []byte) {
		body := signChunks(content, int(size)+1, hasTrailer)
		original := chunksOf(t, iotest.OneByteReader(bytes.NewReader(body)), len(content), hasTrailer)
		got, err := io.ReadAll(original)
		require.NoError(t, err, "a signed body is refused")
		require.Equal(t, string(content), string(got))
		require.Equal(t, hasTrailer, original.Trailer.Get("X-Amz-Checksum-Crc32") == "AAAAAA==")

		start := int(at) % len(body)
		end := min(start+int(cut), len(body))
		body = slices.Concat(body[:start], inserted, body[end:])

		changed := chunksOf(t, bytes.NewReader(body), len(content), hasTrailer)
		got, err = io.ReadAll(changed)
		require.LessOrEqual(t, len(got), len(content), "the content is longer than the request says")
		if err != nil {
			require.NotEmpty(t, code(err), "the client gets no error code for %v", err)
			_, err = io.ReadAll(changed)
			require.Error(t, err, "a caller that reads again after an error gets a clean end")
			return
		}

		require.Equal(t, string(content), string(got), "changed content is accepted")
		if len(changed.Trailer) > 0 { // only the caller knows whether it needs one
			require.Equal(t, original.Trailer, changed.Trailer, "a changed trailer is accepted")
		}
	})
}

func requestSignature() Signature {
	return Signature{
		value: emptyHash,
		time:  "20261218T120000Z",
		scope: "20261218/us-east-1/s3/aws4_request",
		key:   []byte(secretKey),
	}
}

// signChunks returns a body in signed chunks of a size. Those of minio-go always have 64 KiB.
func signChunks(content []byte, size int, hasTrailer bool) []byte {
	s := requestSignature()
	signNext := func(kind, hashes string) string {
		s.value = sign(s.key, algorithm+kind, s.time, s.scope, s.value, hashes)
		return s.value
	}

	var body []byte
	for chunk := range slices.Chunk(content, size) {
		signature := signNext("-PAYLOAD", fmt.Sprintf("%s\n%x", emptyHash, sha256.Sum256(chunk)))
		body = fmt.Appendf(body, "%x;chunk-signature=%s\r\n%s\r\n", len(chunk), signature, chunk)
	}
	body = fmt.Appendf(body, "0;chunk-signature=%s\r\n", signNext("-PAYLOAD", emptyHash+"\n"+emptyHash))

	if hasTrailer {
		const trailer = "x-amz-checksum-crc32:AAAAAA=="
		signature := signNext("-TRAILER", fmt.Sprintf("%x", sha256.Sum256([]byte(trailer+"\n"))))
		body = fmt.Appendf(body, "%s\r\nx-amz-trailer-signature:%s\r\n", trailer, signature)
	}
	return append(body, "\r\n"...)
}

// chunksOf returns the payload of a request that announces size bytes in signed chunks.
func chunksOf(t *testing.T, body io.Reader, size int, hasTrailer bool) *Payload {
	r := &http.Request{Header: http.Header{}}
	r.Header.Set("X-Amz-Decoded-Content-Length", strconv.Itoa(size))
	r.Header.Set("X-Amz-Content-Sha256", signedChunks)
	if hasTrailer {
		r.Header.Set("X-Amz-Content-Sha256", signedTrailer)
	}

	payload, err := requestSignature().Payload(r, body)
	require.NoError(t, err)
	return payload
}
