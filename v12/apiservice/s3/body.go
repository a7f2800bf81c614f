package s3

import (
	"bytes"
	"cmp"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/xml"
	"errors"
	"hash"
	"io"
	"net/http"
	"strings"
	"sync"

	"gostore/chapter12/apiservice/signature"
	"gostore/common/httpd"
)

// body reads the content that a client sends. Read returns the last bytes only after it has verified the length, the
// signatures and the checksums. Then it also adds the ETag and the checksum to headers.
type body struct {
	*signature.Payload
	headers map[string]string
	want    string       // Content-MD5
	trailer string       // name of the announced trailer
	atEnd   func() error // called after the verification; may still refuse the body
	isOpen  bool         // Size is only an upper limit: that of a whole form

	left      int64
	md5       hash.Hash
	algorithm string // of the checksum
	checksum  hash.Hash
	expected  string
	summing   sync.WaitGroup // see sum
	copied    []byte
}

// maxPut is the largest body of one request, in bytes. Larger objects need a multipart upload.
const maxPut = 5 << 30

// newBody returns the content of a PUT, or the file of a form. See body for headers.
func (r *request) newBody(from io.Reader, headers map[string]string) (*body, error) {
	if r.form != nil {
		from = r.form
	}
	payload, err := r.signature.Payload(r.Request, from)
	if err != nil {
		return nil, err
	}
	if payload.Size < 0 {
		return nil, refuse("MissingContentLength", "the request must say how long its body is")
	}
	if payload.Size > maxPut {
		return nil, refuse("EntityTooLarge", "the body has %d bytes, at most %d are allowed: use a multipart upload",
			payload.Size, int64(maxPut))
	}
	b := &body{
		Payload: payload, headers: headers, trailer: r.Header.Get("X-Amz-Trailer"), want: r.Header.Get("Content-Md5"),
		isOpen: r.form != nil,
	}
	_, isSent := r.Header["Content-Md5"]
	if sum, err := base64.StdEncoding.DecodeString(b.want); err != nil || isSent && len(sum) != md5.Size {
		return nil, refuse("InvalidDigest", "Content-MD5: %.80q is not an MD5 in base64", b.want)
	}
	return b, b.begin(r.Header)
}

// begin starts the checksums. Call it before the first Read.
func (b *body) begin(header http.Header) (err error) {
	b.left, b.md5 = b.Size, md5.New()
	if b.algorithm, b.expected, err = checksumIn(header); err != nil {
		return err
	}
	b.algorithm = cmp.Or(b.algorithm, defaultChecksum)
	b.checksum = checksums[b.algorithm]()
	return nil
}

func (b *body) Read(p []byte) (int, error) {
	n, err := b.Payload.Read(p[:min(int64(len(p)), b.left, maxRead)])
	b.sum(p[:n])
	b.left -= int64(n)
	if errors.Is(err, io.EOF) && b.isOpen {
		b.left = 0
	}
	if errors.Is(err, io.EOF) && b.left > 0 {
		err = refuse("IncompleteBody", "the body ended %d bytes too early", b.left)
	}
	if b.left == 0 && (err == nil || errors.Is(err, io.EOF)) {
		err = b.verify(err)
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return 0, err
	}
	return n, err
}

// maxRead limits the memory for the copy in sum, in bytes.
const maxRead = 256 << 10

// sum adds p to the MD5 and the checksum in the background, while the caller computes the SHA-256. For a single client
// that is a quarter faster. The caller may overwrite p, so sum works on a copy.
func (b *body) sum(p []byte) {
	b.summing.Wait()
	b.copied = append(b.copied[:0], p...)
	b.summing.Go(func() {
		b.md5.Write(b.copied)
		b.checksum.Write(b.copied)
	})
}

// verify compares the content with what the client has announced, and returns io.EOF if everything matches. ended is
// the error of the last read.
func (b *body) verify(ended error) error {
	if b.isVerified() {
		return io.EOF
	}
	for ended == nil {
		var n int
		if n, ended = b.Payload.Read(make([]byte, 1)); n > 0 {
			return refuse("IncompleteBody", "the body is longer than it says")
		}
	}
	if !errors.Is(ended, io.EOF) {
		return ended
	}
	if b.trailer != "" && b.Trailer.Get(b.trailer) == "" || b.trailer == "" && len(b.Trailer) > 0 {
		return refuse("MalformedTrailerError", "X-Amz-Trailer announces %.80q, but there are %d trailers", b.trailer,
			len(b.Trailer))
	}
	b.summing.Wait()
	sum := b.md5.Sum(nil)
	if got := base64.StdEncoding.EncodeToString(sum); b.want != "" && got != b.want {
		return refuse("BadDigest", "Content-MD5 is %s, but the content has %s", b.want, got)
	}
	name, got := checksumHeader+b.algorithm, base64.StdEncoding.EncodeToString(b.checksum.Sum(nil))
	switch want := cmp.Or(b.expected, b.Trailer.Get(name)); {
	case want != "" && len(want) != len(got):
		return refuse("InvalidRequest", "%s: %.80q is not a checksum of that kind in base64", name, want)
	case want != "" && want != got:
		return refuse("BadDigest", "%s is %s, but the content has %s", name, want, got)
	}
	if err := b.atEnd(); err != nil {
		return err
	}
	b.headers[name], b.headers[checksumTypeHeader] = got, "FULL_OBJECT"
	b.headers["Etag"] = `"` + hex.EncodeToString(sum) + `"`
	return io.EOF
}

func (b *body) isVerified() bool { return b.headers["Etag"] != "" }

// maxXML is the largest XML body, in bytes. That is enough for 10,000 parts with checksums.
const maxXML = 4 << 20

// decode verifies the body of a request, decodes its XML into v, and authorizes the request again. v embeds unknown.
func (s *Service) decode(w http.ResponseWriter, r *request, v interface{ check() error }) error {
	content, err := r.readAll(w, maxXML)
	if err != nil {
		return err
	}
	if err := xml.Unmarshal(content, v); err != nil {
		return refuse("MalformedXML", "the body is not the XML that is expected: %v", err)
	}
	return cmp.Or(v.check(), s.reauthorize(r))
}

// readAll returns a verified body of at most limit bytes.
func (r *request) readAll(w http.ResponseWriter, limit int) ([]byte, error) {
	payload, err := r.signature.Payload(r.Request, httpd.NewBody(w, r.Request))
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
	return content, r.verifyAll(payload, content)
}

// verifyAll compares the content of a payload with the hash and the checksums that the client has sent.
func (r *request) verifyAll(payload *signature.Payload, content []byte) error {
	if sum := sha256.Sum256(content); payload.SHA256 != nil && !bytes.Equal(sum[:], payload.SHA256) {
		return errOtherHash()
	}
	algorithm, want, err := checksumIn(r.Header)
	if err != nil {
		return err
	}
	if r.query.Has("uploadId") { // the header is about the object
		want = ""
	}
	want = cmp.Or(want, payload.Trailer.Get(checksumHeader+algorithm))
	return cmp.Or(checkSum("Md5", r.Header.Get("Content-Md5"), content), checkSum(algorithm, want, content))
}

// checkSum compares content with a checksum in base64, unless that is empty.
func checkSum(algorithm, want string, content []byte) error {
	if want == "" || algorithm == "" {
		return nil
	}
	sum := checksums[algorithm]()
	sum.Write(content)
	if got := base64.StdEncoding.EncodeToString(sum.Sum(nil)); got != want {
		return refuse("BadDigest", "the body has the %s %s, not %.100s", strings.ToUpper(algorithm), got, want)
	}
	return nil
}

// continueEmpty answers "Expect: 100-continue" for an empty body, which net/http does not. Without it aws-cli and boto3
// misread the next response on the connection, and wait a minute for its end.
func continueEmpty(w http.ResponseWriter, r *http.Request) {
	if r.ContentLength == 0 && r.ProtoAtLeast(1, 1) && strings.EqualFold(r.Header.Get("Expect"), "100-continue") {
		w.WriteHeader(http.StatusContinue)
	}
}
