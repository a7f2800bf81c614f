package s3

import (
	"bytes"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"hash"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"gostore/chapter12/tenants/signature"
	"gostore/common/httpd"
)

// verifyingBody reads the content that a client sends. Read returns the last bytes only after it
// has verified the length, the signatures and the checksums.
type verifyingBody struct {
	*signature.Payload
	remaining   int64 // bytes
	sizeIsLimit bool  // the content is the file in a form, and Size is that of the whole form

	// What the client has announced in its headers, or "".
	wantMD5      string
	wantChecksum string
	trailerName  string // a trailer is a header that comes after the body

	md5       hash.Hash
	algorithm string // of the checksum
	checksum  hash.Hash

	lastCheck      func() error      // called after the verification; may still refuse the body
	versionHeaders map[string]string // get the ETag and the checksum once all checks have passed
}

// stallTimeout is how long a client may pause while it sends a body. It is longer than in the native
// API, because S3 clients often stream from a slow source, and cannot resume a request.
const stallTimeout = time.Minute

// newBody returns the body of the request, unverified.
func (r *request) newBody(w http.ResponseWriter) *httpd.Body {
	return httpd.NewBodyWithin(w, r.Request, stallTimeout)
}

// maxPutSize is the largest body of one request, in bytes. Larger objects need a multipart upload.
const maxPutSize = 5 << 30

// newVerifyingBody returns the content of a PUT, or the file of a form. Reading it to the end adds
// its ETag and its checksum to versionHeaders.
func (r *request) newVerifyingBody(source io.Reader, versionHeaders map[string]string) (*verifyingBody, error) {
	if r.form != nil {
		source = r.form
	}
	payload, err := r.signature.Payload(r.Request, source)
	if err != nil {
		return nil, err
	}

	if payload.Size < 0 {
		return nil, refuse("MissingContentLength", "the request must say how long its body is")
	}
	if payload.Size > maxPutSize {
		return nil, refuse("EntityTooLarge", "the body has %d bytes, at most %d are allowed: use a multipart upload",
			payload.Size, int64(maxPutSize))
	}

	if err := checkContentMD5(r.Header); err != nil {
		return nil, err
	}

	body := &verifyingBody{
		Payload:        payload,
		sizeIsLimit:    r.form != nil,
		wantMD5:        r.Header.Get("Content-Md5"),
		trailerName:    r.Header.Get(trailerHeader),
		versionHeaders: versionHeaders,
	}
	if err := body.start(r.Header); err != nil {
		return nil, err
	}
	return body, nil
}

// start sets up the MD5, and the checksum that the request's header asks for. Call it before the
// first Read.
func (b *verifyingBody) start(header http.Header) error {
	algorithm, wantChecksum, err := parseChecksum(header)
	if err != nil {
		return err
	}
	if algorithm == "" {
		algorithm = defaultAlgorithm
	}

	b.remaining = b.Size
	b.md5 = md5.New()
	b.algorithm = algorithm
	b.checksum = newHash(algorithm)
	if algorithm == "Md5" {
		b.checksum = b.md5
	}
	b.wantChecksum = wantChecksum
	return nil
}

// Read implements io.Reader. It returns io.EOF only if the whole content has passed all checks.
func (b *verifyingBody) Read(p []byte) (int, error) {
	limit := min(int64(len(p)), b.remaining, maxReadSize)
	n, err := b.readAndSum(p[:limit])
	b.remaining -= int64(n)

	atEOF := err == io.EOF
	if err != nil && !atEOF {
		return 0, err
	}

	if atEOF && b.sizeIsLimit {
		b.remaining = 0
	}
	if atEOF && b.remaining > 0 {
		return 0, refuse("IncompleteBody", "the body ended %d bytes too early", b.remaining)
	}
	if b.remaining > 0 {
		return n, nil
	}

	if err := b.verify(atEOF); err != nil {
		return 0, err
	}
	return n, io.EOF
}

const (
	// maxReadSize limits the bytes that one Read waits for.
	maxReadSize = 1 << 20
	// sumStep is how many bytes go to the hashes at a time.
	sumStep = 128 << 10
)

// readAndSum fills p, unless the payload ends or fails. It hashes each step of p while the next one
// arrives, and returns when all are hashed.
func (b *verifyingBody) readAndSum(p []byte) (size int, err error) {
	var summing sync.WaitGroup
	summed := 0
	for size < len(p) && err == nil {
		if size-summed >= sumStep {
			step := p[summed:size]
			summed = size

			summing.Wait()
			summing.Go(func() { b.sum(step) })
		}

		var n int
		end := min(summed+sumStep, len(p))
		n, err = b.Payload.Read(p[size:end])
		size += n
	}

	summing.Wait()
	b.sum(p[summed:size])
	return size, err
}

// sum adds the next bytes to the MD5 and the checksum.
func (b *verifyingBody) sum(p []byte) {
	b.md5.Write(p)
	if b.checksum != b.md5 {
		b.checksum.Write(p)
	}
}

// verify compares the content with what the client has announced. If everything matches, it fills
// in versionHeaders. atEOF says whether the payload has already returned io.EOF.
func (b *verifyingBody) verify(atEOF bool) error {
	if b.isVerified() {
		return nil
	}

	if !atEOF {
		if err := b.expectEOF(); err != nil {
			return err
		}
	}
	if err := checkTrailers(b.Payload, b.trailerName); err != nil {
		return err
	}
	if b.trailerName != "" && b.Trailer.Get(b.trailerName) == "" {
		return refuse("MalformedTrailerError", "%s announces %.80q, but it is missing", trailerHeader, b.trailerName)
	}

	md5Sum := b.md5.Sum(nil)
	gotMD5 := base64.StdEncoding.EncodeToString(md5Sum)
	if b.wantMD5 != "" && gotMD5 != b.wantMD5 {
		return refuse("BadDigest", "Content-MD5 is %s, but the content has %s", b.wantMD5, gotMD5)
	}

	checksumHeader := checksumPrefix + b.algorithm
	gotChecksum := base64Sum(b.checksum)
	if err := b.compareChecksum(checksumHeader, gotChecksum); err != nil {
		return err
	}

	if err := b.lastCheck(); err != nil {
		return err
	}

	b.versionHeaders[checksumHeader] = gotChecksum
	b.versionHeaders[checksumTypeHeader] = fullObject
	b.versionHeaders["Etag"] = `"` + hex.EncodeToString(md5Sum) + `"`
	return nil
}

func (b *verifyingBody) isVerified() bool { return b.versionHeaders["Etag"] != "" }

// expectEOF returns an error unless the payload ends here. Reading its end also reads the trailer.
func (b *verifyingBody) expectEOF() error {
	for {
		n, err := b.Payload.Read(make([]byte, 1))
		if n > 0 {
			return refuse("IncompleteBody", "the body is longer than it says")
		}
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// compareChecksum compares got with what the client has sent in the header or trailer of this name.
func (b *verifyingBody) compareChecksum(name, got string) error {
	want := b.wantChecksum
	if want == "" {
		want = b.Trailer.Get(name)
	}

	switch {
	case want == "":
		return nil // a checksum is optional
	case len(want) != len(got):
		return errNotBase64("InvalidRequest", name, want)
	case want != got:
		return refuse("BadDigest", "%s is %s, but the content has %s", name, want, got)
	}
	return nil
}

// maxXMLSize is the largest XML body, in bytes. That is enough for 10,000 parts with checksums.
const maxXMLSize = 4 << 20

// readXML verifies the body of a request, and decodes it into target. Then it authorizes the
// request again, because the body may have taken long to arrive.
func (s *Service) readXML(w http.ResponseWriter, r *request, target xmlBody) error {
	content, err := r.readSmallBody(w, maxXMLSize)
	if err != nil {
		return err
	}

	if err := decodeXML(content, target); err != nil {
		return err
	}

	return s.reauthorize(r)
}

// readSmallBody returns a verified body of at most limit bytes.
func (r *request) readSmallBody(w http.ResponseWriter, limit int) ([]byte, error) {
	payload, err := r.signature.Payload(r.Request, r.newBody(w))
	if err != nil {
		return nil, err
	}

	content, err := io.ReadAll(io.LimitReader(payload, int64(limit)+1))
	if err != nil {
		return nil, err
	}
	if len(content) > limit {
		return nil, httpd.Errorf(http.StatusBadRequest, "the body is longer than %d bytes", limit)
	}

	if err := checkTrailers(payload, r.Header.Get(trailerHeader)); err != nil {
		return nil, err
	}
	if err := r.verifySmallBody(payload, content); err != nil {
		return nil, err
	}
	return content, nil
}

// verifySmallBody compares the content of a payload with the hash and the checksums that the client
// has sent.
func (r *request) verifySmallBody(payload *signature.Payload, content []byte) error {
	sum := sha256.Sum256(content)
	if payload.SHA256 != nil && !bytes.Equal(sum[:], payload.SHA256) {
		return errHashMismatch()
	}

	algorithm, want, err := parseChecksum(r.Header)
	if err != nil {
		return err
	}
	// When a client completes an upload, the header has the checksum of the object, not of the
	// body.
	if want == "" || r.query.Has("uploadId") {
		want = payload.Trailer.Get(checksumPrefix + algorithm)
	}

	if err := checkContentMD5(r.Header); err != nil {
		return err
	}
	if err := verifyChecksum("Md5", r.Header.Get("Content-Md5"), content); err != nil {
		return err
	}
	return verifyChecksum(algorithm, want, content)
}

// verifyChecksum compares content with a checksum in base64, unless want or algorithm is empty.
func verifyChecksum(algorithm, want string, content []byte) error {
	if want == "" || algorithm == "" {
		return nil
	}

	hasher := newHash(algorithm)
	hasher.Write(content)
	if got := base64Sum(hasher); got != want {
		return refuse("BadDigest", "the body has the %s %s, not %.100s", strings.ToUpper(algorithm), got, want)
	}
	return nil
}

// continueIfEmpty answers "Expect: 100-continue" for an empty body, which net/http does not.
// Without that answer, aws-cli and boto3 misread the next response on the connection, and wait a
// minute for its end.
func continueIfEmpty(w http.ResponseWriter, r *http.Request) {
	expectsContinue := r.ProtoAtLeast(1, 1) && strings.EqualFold(r.Header.Get("Expect"), "100-continue")
	if expectsContinue && r.ContentLength == 0 {
		w.WriteHeader(http.StatusContinue)
	}
}
