package signature

import (
	"bufio"
	"bytes"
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

// Values of X-Amz-Content-Sha256 that replace the hash. A client that streams a body does not know
// its hash in advance, so it signs each chunk or relies on TLS.
const (
	unsigned        = "UNSIGNED-PAYLOAD"
	unsignedTrailer = "STREAMING-UNSIGNED-PAYLOAD-TRAILER"
	signedChunks    = "STREAMING-AWS4-HMAC-SHA256-PAYLOAD"
	signedTrailer   = "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER"
)

// emptyHash is the SHA-256 of an empty string.
const emptyHash = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"

const (
	maxLine     = 4 << 10 // bytes in a line between two chunks
	maxTrailers = 16      // lines after the last chunk
)

// Payload is the body of a request without the sizes and signatures of its chunks, if it has any.
// Do not use the content before Read returns io.EOF: only then are all signatures verified.
type Payload struct {
	io.Reader
	Size    int64       // in bytes, −1 if unknown
	SHA256  []byte      // announced by the client, for the caller to verify; nil if there is none
	Trailer http.Header // complete after io.EOF; nil unless the body comes in chunks
}

// Payload returns the content of r, whose signature is s. It reads from body, not from r.Body.
func (s Signature) Payload(r *http.Request, body io.Reader) (*Payload, error) {
	announced := payloadHash(r)
	switch announced {
	case unsigned:
		return &Payload{Reader: body, Size: r.ContentLength}, nil
	case unsignedTrailer, signedChunks, signedTrailer:
		isSigned := announced != unsignedTrailer
		return s.chunkedPayload(r, body, isSigned)
	}

	wantHash, err := hex.DecodeString(announced)
	if err != nil || len(wantHash) != sha256.Size {
		return nil, refuse("InvalidArgument",
			"X-Amz-Content-Sha256: %.80q is neither a hash nor a known kind of payload", announced)
	}
	return &Payload{Reader: body, Size: r.ContentLength, SHA256: wantHash}, nil
}

// payloadHash returns what stands for the body in the signature of a request: its SHA-256 in
// hexadecimal, or a word such as UNSIGNED-PAYLOAD.
func payloadHash(r *http.Request) string {
	if announced := r.Header.Get("X-Amz-Content-Sha256"); announced != "" {
		return announced
	}

	// Some versions of curl sign the hash of an empty body, but omit the header.
	if r.ContentLength == 0 && r.Header.Get("Authorization") != "" {
		return emptyHash
	}
	return unsigned
}

// chunkedPayload returns the content of a body in chunks. isSigned says whether they have
// signatures.
func (s Signature) chunkedPayload(r *http.Request, body io.Reader, isSigned bool) (*Payload, error) {
	size, err := strconv.ParseUint(r.Header.Get("X-Amz-Decoded-Content-Length"), 10, 63) // fits into an int64
	if err != nil {
		return nil, refuse("MissingContentLength", "X-Amz-Decoded-Content-Length must be the length of the content")
	}
	if isSigned && s.key == nil {
		return nil, refuse("AccessDenied", "the chunks are signed, but the request is not")
	}

	payload := &Payload{Size: int64(size), Trailer: http.Header{}}
	payload.Reader = &chunkReader{
		body:        bufio.NewReaderSize(body, maxLine),
		payload:     payload,
		signature:   s,
		isSigned:    isSigned,
		previous:    s.value,
		hash:        sha256.New(),
		contentLeft: payload.Size,
	}
	return payload, nil
}

// chunkReader decodes a body in the aws-chunked format:
//
//	SIZE;chunk-signature=SIGNATURE␍␊ CONTENT ␍␊ … 0;chunk-signature=SIGNATURE␍␊ TRAILERS ␍␊
//
// Each signature covers the previous one, so a proxy cannot drop a chunk or swap two.
type chunkReader struct {
	body    *bufio.Reader
	payload *Payload // receives the trailers

	signature      Signature // of the request
	isSigned       bool      // the chunks have signatures too
	previous       string    // signature of the previous chunk, or of the request
	chunkSignature string    // what the client has sent for the current chunk
	hash           hash.Hash // of the current chunk, as far as it has been read

	contentLeft int64 // bytes of content not read yet
	chunkLeft   int64 // how many of them are in the current chunk
	started     bool  // the first chunk has begun
	err         error // from nextChunk; every later Read returns it too
}

// Read returns bytes of the current chunk. A later call verifies them, when it starts the next
// chunk.
func (c *chunkReader) Read(p []byte) (int, error) {
	if c.chunkLeft == 0 && c.err == nil {
		c.err = c.nextChunk()
	}
	if c.err != nil {
		return 0, c.err
	}

	limit := min(int64(len(p)), c.chunkLeft)
	n, err := c.body.Read(p[:limit])
	c.chunkLeft -= int64(n)
	c.contentLeft -= int64(n)
	if c.isSigned {
		c.hash.Write(p[:n])
	}

	if err == io.EOF {
		return n, incompleteError()
	}
	return n, err
}

func incompleteError() error {
	return refuse("IncompleteBody", "the body ended before all of the content arrived")
}

// nextChunk finishes the current chunk and starts the next one. If that is the last one, nextChunk
// also verifies the rest of the body, and returns io.EOF.
func (c *chunkReader) nextChunk() error {
	if c.started {
		if err := c.finishChunk(); err != nil {
			return err
		}
	}

	if err := c.readChunkHeader(); err != nil {
		return err
	}
	c.started = true
	if c.chunkLeft > 0 {
		return nil
	}

	// An empty chunk is the last one.
	if c.contentLeft > 0 {
		return incompleteError()
	}
	if err := c.verifyChunk(); err != nil {
		return err
	}
	if err := c.readTrailers(); err != nil {
		return err
	}
	if err := c.readEnd(); err != nil {
		return err
	}
	return io.EOF
}

// readEnd reads what follows the trailers. Clients may send another empty line. Anything else would
// be ignored, and so would an error at the very end of the body.
func (c *chunkReader) readEnd() error {
	rest, err := io.ReadAll(io.LimitReader(c.body, maxLine))
	if err != nil {
		return err
	}

	if len(rest) == maxLine || len(bytes.TrimSpace(rest)) > 0 {
		return refuse("MalformedTrailerError", "the body goes on after the empty line that ends its trailers")
	}
	return nil
}

// readChunkHeader reads the line with the size and the signature of a chunk.
func (c *chunkReader) readChunkHeader() error {
	line, err := c.readLine("\r\n")
	if err != nil {
		return err
	}

	hexSize, extension, _ := strings.Cut(line, ";")
	size, err := strconv.ParseUint(hexSize, 16, 63) // 63 bits fit into an int64
	if err != nil || int64(size) > c.contentLeft {
		return refuse("IncompleteBody", "the chunk size %.20q is malformed or exceeds the rest of the content", hexSize)
	}

	c.chunkLeft = int64(size)
	_, c.chunkSignature, _ = strings.Cut(extension, "chunk-signature=")
	return nil
}

// finishChunk reads the line ending after the content of a chunk, and verifies the chunk.
func (c *chunkReader) finishChunk() error {
	extra, err := c.readLine("\r\n")
	if err != nil {
		return err
	}
	if extra != "" {
		return refuse("IncompleteBody", "a chunk of the body is longer than its header says")
	}

	return c.verifyChunk()
}

// verifyChunk checks the signature of the chunk that has just been read. A chunk has no headers, so
// its signature covers emptyHash instead of their hash.
func (c *chunkReader) verifyChunk() error {
	return c.verify("AWS4-HMAC-SHA256-PAYLOAD", c.chunkSignature, emptyHash)
}

// verify signs what was hashed since the last call, and compares the signature with want. The
// signed text begins with kind, and ends with extraLines and the hash. verify does nothing if the
// chunks are not signed.
func (c *chunkReader) verify(kind, want string, extraLines ...string) error {
	if !c.isSigned {
		return nil
	}
	if len(want) != hex.EncodedLen(sha256.Size) {
		return refuse("IncompleteBody", "a chunk of the body, or its trailer, has no signature")
	}

	lines := []string{kind, c.signature.time, c.signature.scope, c.previous}
	lines = append(lines, extraLines...)
	lines = append(lines, hex.EncodeToString(c.hash.Sum(nil)))
	computed := sign(c.signature.key, lines...)

	c.previous = computed
	c.hash.Reset()

	if !hmac.Equal([]byte(computed), []byte(want)) {
		return refuse("SignatureDoesNotMatch", "the signature of a chunk of the body is wrong")
	}
	return nil
}

// readTrailers reads and verifies the headers after the last chunk. Their signature covers the
// lines before it, each followed by a line feed.
func (c *chunkReader) readTrailers() error {
	trailerSignature := ""
	for range maxTrailers {
		line, err := c.readLine("\n")
		if err != nil {
			return err
		}
		line = strings.TrimSuffix(line, "\r") // minio-go omits it

		name, value, _ := strings.Cut(line, ":")
		if strings.EqualFold(name, "x-amz-trailer-signature") {
			trailerSignature = strings.TrimSpace(value)
			continue
		}
		if line != "" {
			c.payload.Trailer.Add(name, strings.TrimSpace(value))
			c.hash.Write([]byte(line + "\n"))
			continue
		}

		// An empty line ends the trailers.
		if len(c.payload.Trailer) == 0 {
			return nil
		}
		if c.isSigned && trailerSignature == "" {
			continue // minio-go sends another empty line before the signature
		}
		return c.verify("AWS4-HMAC-SHA256-TRAILER", trailerSignature)
	}

	return refuse("InvalidRequest", "the body has more than %d trailers", maxTrailers)
}

// readLine returns the next line without its ending.
func (c *chunkReader) readLine(ending string) (string, error) {
	line, err := c.body.ReadSlice('\n')
	if errors.Is(err, bufio.ErrBufferFull) {
		return "", refuse("InvalidRequest", "a line between two chunks of the body is longer than %d bytes", maxLine)
	}
	if err != nil && err != io.EOF {
		return "", err
	}

	text, hasEnding := strings.CutSuffix(string(line), ending)
	if !hasEnding {
		return "", incompleteError()
	}
	return text, nil
}
