package signature

import (
	"bufio"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"hash"
	"io"
	"net/http"
	"strconv"
	"strings"
)

// Values of X-Amz-Content-Sha256 that replace the hash. A client that streams a body does not know its hash in
// advance, so it signs each chunk or relies on TLS.
const (
	unsigned        = "UNSIGNED-PAYLOAD"
	unsignedTrailer = "STREAMING-UNSIGNED-PAYLOAD-TRAILER"
	signed          = "STREAMING-AWS4-HMAC-SHA256-PAYLOAD"
	signedTrailer   = "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER"
)

const (
	maxLine     = 4 << 10 // bytes in a line between two chunks
	maxTrailers = 16      // lines after the last chunk
)

// Payload is the body of a request without its framing. Do not use the content before Read returns io.EOF: only then
// are all signatures verified.
type Payload struct {
	io.Reader
	Size    int64       // in bytes, −1 if unknown
	SHA256  []byte      // announced by the client, for the caller to verify; nil if there is none
	Trailer http.Header // complete after io.EOF
}

func payloadHash(r *http.Request) string {
	hash := r.Header.Get("X-Amz-Content-Sha256")
	switch {
	case hash != "":
		return hash
	case r.ContentLength == 0 && r.Header.Get("Authorization") != "": // some versions of curl omit the header
		return emptyHash
	}
	return unsigned
}

// Payload returns the content of r, whose signature is s. It reads from body, not from r.Body.
func (s Signature) Payload(r *http.Request, body io.Reader) (*Payload, error) {
	switch kind := payloadHash(r); kind {
	case unsigned:
		return &Payload{Reader: body, Size: r.ContentLength}, nil
	case unsignedTrailer, signed, signedTrailer:
		size, err := strconv.ParseUint(r.Header.Get("X-Amz-Decoded-Content-Length"), 10, 63)
		if err != nil {
			return nil, refuse("MissingContentLength", "X-Amz-Decoded-Content-Length must be the length of the content")
		}
		if kind != unsignedTrailer && s.key == nil {
			return nil, refuse("AccessDenied", "the chunks are signed, but the request is not")
		}
		p := &Payload{Size: int64(size), Trailer: http.Header{}}
		p.Reader = &chunks{
			lines: bufio.NewReaderSize(body, maxLine), payload: p, signature: s, previous: s.value,
			signed: kind != unsignedTrailer, left: p.Size, hash: sha256.New(),
		}
		return p, nil
	default:
		want, err := hex.DecodeString(kind)
		if err != nil || len(want) != sha256.Size {
			return nil, refuse("InvalidArgument", "X-Amz-Content-Sha256: %.80q is neither a hash nor a known kind of payload",
				kind)
		}
		return &Payload{Reader: body, Size: r.ContentLength, SHA256: want}, nil
	}
}

// chunks decodes a body in the aws-chunked format:
//
//	SIZE;chunk-signature=SIGNATURE␍␊ CONTENT ␍␊ … 0;chunk-signature=SIGNATURE␍␊ TRAILERS ␍␊
//
// Each signature covers the previous one, so nobody can drop a chunk or swap two.
type chunks struct {
	lines     *bufio.Reader
	payload   *Payload
	signature Signature
	signed    bool
	previous  string // signature of the previous chunk, or of the request

	left  int64 // bytes of content not read yet
	chunk int64 // how many of them are in this chunk
	open  bool  // the signature of this chunk is not verified yet
	hash  hash.Hash
	want  string // signature that the client sent for this chunk
	done  bool
}

func (c *chunks) Read(p []byte) (int, error) {
	for c.chunk == 0 && !c.done {
		if err := c.next(); err != nil {
			return 0, err
		}
	}
	if c.done {
		return 0, io.EOF
	}
	n, err := c.lines.Read(p[:min(int64(len(p)), c.chunk)])
	if errors.Is(err, io.EOF) {
		err = errIncomplete()
	}
	c.chunk, c.left = c.chunk-int64(n), c.left-int64(n)
	if c.signed {
		c.hash.Write(p[:n])
	}
	return n, err
}

func errIncomplete() error {
	return refuse("IncompleteBody", "the body ended before all of the content arrived")
}

// next finishes the current chunk and starts the next one. The last chunk is empty.
func (c *chunks) next() error {
	if c.open {
		if end, err := c.line("\r\n"); err != nil {
			return err
		} else if end != "" {
			return refuse("IncompleteBody", "a chunk of the body is longer than its header says")
		}
		if err := c.verify("AWS4-HMAC-SHA256-PAYLOAD", c.want, emptyHash); err != nil {
			return err
		}
	}
	header, err := c.line("\r\n")
	if err != nil {
		return err
	}
	size, extension, _ := strings.Cut(header, ";")
	length, err := strconv.ParseUint(size, 16, 63)
	if err != nil || int64(length) > c.left {
		return refuse("IncompleteBody", "the chunk size %.20q is malformed or exceeds the rest of the content", size)
	}
	_, c.want, _ = strings.Cut(extension, "chunk-signature=")
	c.chunk, c.open = int64(length), true
	if length > 0 {
		return nil
	}
	if c.left > 0 {
		return errIncomplete()
	}
	if err := c.verify("AWS4-HMAC-SHA256-PAYLOAD", c.want, emptyHash); err != nil {
		return err
	}
	c.done = true
	return c.trailers()
}

// emptyHash is the SHA-256 of an empty string. Chunks have no headers, so their signatures cover this hash instead.
const emptyHash = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"

// verify signs what was hashed since the last call, and compares the signature with want.
func (c *chunks) verify(kind, want string, between ...string) error {
	if !c.signed {
		return nil
	}
	if len(want) != hex.EncodedLen(sha256.Size) {
		return refuse("IncompleteBody", "a chunk of the body, or its trailer, has no signature")
	}
	lines := append([]string{kind, c.signature.time, c.signature.scope, c.previous}, between...)
	c.previous = sign(c.signature.key, append(lines, hex.EncodeToString(c.hash.Sum(nil)))...)
	c.hash.Reset()
	if !hmac.Equal([]byte(c.previous), []byte(want)) {
		return refuse("SignatureDoesNotMatch", "the signature of a chunk of the body is wrong")
	}
	return nil
}

// trailers reads the lines after the last chunk. The signature covers the lines before it, each followed by a line
// feed.
func (c *chunks) trailers() error {
	signed := ""
	for range maxTrailers {
		line, err := c.line("\n")
		if err != nil {
			return err
		}
		line = strings.TrimSuffix(line, "\r") // minio-go omits it
		name, value, _ := strings.Cut(line, ":")
		switch {
		case strings.EqualFold(name, "x-amz-trailer-signature"):
			signed = strings.TrimSpace(value)
		case line != "":
			c.payload.Trailer.Add(name, strings.TrimSpace(value))
			c.hash.Write([]byte(line + "\n"))
		case len(c.payload.Trailer) > 0 && c.signed && signed == "":
			// minio-go sends an empty line before the signature.
		case len(c.payload.Trailer) > 0:
			return c.verify("AWS4-HMAC-SHA256-TRAILER", signed)
		default:
			return nil
		}
	}
	return refuse("InvalidRequest", "the body has more than %d trailers", maxTrailers)
}

// line returns the next line without its ending.
func (c *chunks) line(ending string) (string, error) {
	line, err := c.lines.ReadSlice('\n')
	text, isWhole := strings.CutSuffix(string(line), ending)
	switch {
	case errors.Is(err, bufio.ErrBufferFull):
		return "", refuse("InvalidRequest", "a line between two chunks of the body is longer than %d bytes", maxLine)
	case err != nil && !errors.Is(err, io.EOF):
		return "", err
	case !isWhole:
		return "", errIncomplete()
	}
	return text, nil
}
