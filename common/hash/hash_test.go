package hash

import (
	"bytes"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
)

// helloHash is the SHA-256 of "hello, world" with a newline, from: openssl dgst -sha256 -binary |
// base64.
const helloHash = "hT/5N2Kgbdv3IsTr6d3WbY9j3a6pf1IcPswg2nyXYCA="

func mustParse(t *testing.T, s string) Hash {
	h, err := Parse(s)
	require.NoError(t, err)
	return h
}

func TestForms(t *testing.T) {
	sum := Of(nil)

	require.Equal(t, "47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU=", sum.String())
	require.Equal(t, sum, mustParse(t, sum.String()))

	require.Equal(t, "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855", sum.Hex())
	parsed, err := ParseHex(sum.Hex())
	require.NoError(t, err)
	require.Equal(t, sum, parsed)
}

func TestParseRefuses(t *testing.T) {
	base64Hash := Of(nil).String()
	hexHash := Of(nil).Hex()

	badBase64 := []string{
		"",
		"=",
		base64Hash[:43],
		base64Hash + "=",
		" " + base64Hash,
		base64Hash + " ",
		base64Hash[:20] + "\n" + base64Hash[20:],
		strings.ReplaceAll(base64Hash, "+", "-"), // the alphabet for URLs
		"!" + base64Hash[1:],
		base64Hash[:42] + "V=", // the unused bits at the end are not zero
		hexHash,
		strings.Repeat("A", 44), // 33 bytes
		strings.Repeat("A", 10_000),
	}
	for _, text := range badBase64 {
		_, err := Parse(text)
		require.ErrorIs(t, err, ErrInvalid, "%q", text)
		require.Less(t, len(err.Error()), 300, "the error quotes too much of the input")
	}

	badHex := []string{"", hexHash[1:], hexHash + "0", strings.ToUpper(hexHash), strings.Repeat("g", 64), base64Hash}
	for _, text := range badHex {
		_, err := ParseHex(text)
		require.ErrorIs(t, err, ErrInvalid, "%q", text)
	}
}

func TestFromHeader(t *testing.T) {
	for _, header := range []http.Header{
		{"Digest": {"SHA-256=" + helloHash}},
		{"Digest": {"sha-256=" + helloHash}},
		{"Digest": {"MD5=HUXZLQLMuI/KZ5KDcJPcOA==, SHA-256=" + helloHash}},
		{"Digest": {"MD5=HUXZLQLMuI/KZ5KDcJPcOA==", "SHA-256=" + helloHash}},
		{"Repr-Digest": {"sha-256=:" + helloHash + ":"}},
		{"Repr-Digest": {"sha-512=:AA==:,sha-256=:" + helloHash + ":"}},
		{"Digest": {"SHA-256=" + helloHash}, "Repr-Digest": {"sha-256=:" + helloHash + ":"}},
	} {
		h, err := FromHeader(header)
		require.NoError(t, err, "%v", header)
		require.Equal(t, mustParse(t, helloHash), h)
	}
}

func TestFromBadHeader(t *testing.T) {
	for _, header := range []http.Header{
		{},
		{"Digest": {""}},
		{"Digest": {"MD5=HUXZLQLMuI/KZ5KDcJPcOA=="}},
		{"Digest": {helloHash}},
		{"Digest": {"SHA-256"}},
		{"Digest": {"SHA-256=" + helloHash[1:]}},
		{"Digest": {"SHA-256=:" + helloHash + ":"}},
		{"Repr-Digest": {"sha-256=" + helloHash}},
		{"Repr-Digest": {"sha-256=:" + helloHash}},
		{"Repr-Digest": {"sha-256=:"}},
		{"Digest": {"SHA-256=" + helloHash}, "Repr-Digest": {"sha-256=:" + Of(nil).String() + ":"}},
		{"Digest": {"SHA-256=" + helloHash, "SHA-256=" + Of(nil).String()}},
	} {
		_, err := FromHeader(header)
		require.ErrorIs(t, err, ErrInvalid, "%v", header)
	}
}

// TestDigestAsTyped has digests as a beginner makes them. The error must say how to make one.
func TestDigestAsTyped(t *testing.T) {
	sum := Of([]byte("hello"))

	for _, digest := range []string{
		"SHA-256=" + sum.Hex(),
		"SHA-256=" + sum.Hex() + "  hello.txt",
		"SHA-256= " + sum.String(),
		"SHA256=" + sum.String(),
		sum.Hex(),
	} {
		for _, name := range []string{"Digest", "Repr-Digest"} {
			_, err := FromHeader(http.Header{name: {digest}})
			require.ErrorContains(t, err, "openssl dgst -sha256 -binary FILE | base64", "%s: %s", name, digest)
		}
	}
}

func TestSetHeader(t *testing.T) {
	header := http.Header{}
	SetHeader(header, mustParse(t, helloHash))

	announced, err := FromHeader(header)
	require.NoError(t, err)
	require.Equal(t, helloHash, announced.String())
	require.Equal(t, "SHA-256="+helloHash, header.Get("Digest"))
}

// readByteByByte reads content through a Reader whose source returns one byte at a time.
func readByteByByte(content []byte, want Hash, size int64) ([]byte, error) {
	source := iotest.OneByteReader(bytes.NewReader(content))
	return io.ReadAll(NewReader(source, want, size))
}

// TestReader reads content that has the right hash. All bytes must arrive.
func TestReader(t *testing.T) {
	for _, content := range [][]byte{nil, {1}, bytes.Repeat([]byte("abc"), 100_000)} {
		r := NewReader(bytes.NewReader(content), Of(content), int64(len(content)))

		got, err := io.ReadAll(r)
		require.NoError(t, err)
		require.True(t, bytes.Equal(content, got),
			"%d bytes arrive, which differ from the %d of the source", len(got), len(content))
	}
}

// TestReaderHoldsBackTheLastBytesOfWrongContent checks that content with a wrong hash never arrives
// in full, and that empty content is checked too.
func TestReaderHoldsBackTheLastBytesOfWrongContent(t *testing.T) {
	content := []byte("0123456789")

	got, err := readByteByByte(content, Of(nil), 10)
	require.ErrorIs(t, err, ErrMismatch, "a wrong hash is not reported as ErrMismatch")
	require.Less(t, len(got), 10, "Read returns the last bytes although the hash is wrong")

	_, err = readByteByByte(nil, Of(content), 0)
	require.ErrorIs(t, err, ErrMismatch, "the hash of empty content is not checked")
}

// TestReaderOfWrongLength reads content that is shorter than announced, and content that is longer.
func TestReaderOfWrongLength(t *testing.T) {
	content := []byte("0123456789")

	_, err := readByteByByte(content, Of(content), 11)
	require.ErrorIs(t, err, io.ErrUnexpectedEOF, "a source that ends too early is not reported as io.ErrUnexpectedEOF")

	_, err = readByteByByte(content, Of(content), 9)
	require.ErrorIs(t, err, ErrMismatch, "the hash is not checked after size bytes")

	r := NewReader(bytes.NewReader(content), Of(content[:9]), 9)
	got, _ := io.ReadAll(r) // only the length matters
	require.Len(t, got, 9, "Read does not stop after size bytes")
}

// TestReaderErr checks that an error of the source is returned and remembered, but io.EOF is not.
func TestReaderErr(t *testing.T) {
	failing := NewReader(iotest.ErrReader(io.ErrClosedPipe), Of(nil), 1)
	require.NoError(t, failing.Err())
	_, err := io.ReadAll(failing)
	require.ErrorIs(t, err, io.ErrClosedPipe, "Read does not return the error of its source")
	require.ErrorIs(t, failing.Err(), io.ErrClosedPipe, "the error of the source is not kept in r.err")

	empty := NewReader(strings.NewReader(""), Of(nil), 0)
	_, err = io.ReadAll(empty)
	require.NoError(t, err)
	require.NoError(t, empty.Err())
}

func FuzzParse(f *testing.F) {
	f.Add(helloHash)
	f.Add(Of(nil).Hex())
	f.Fuzz(func(t *testing.T, s string) {
		if h, err := Parse(s); err == nil {
			require.Equal(t, s, h.String())
		}
		if h, err := ParseHex(s); err == nil {
			require.Equal(t, s, h.Hex())
		}
	})
}
