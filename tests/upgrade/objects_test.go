package upgrade

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/minio/minio-go/v7/pkg/signer"
	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tests/suite"
)

// pieceSize is where the store cuts a long body. Our uploads are cut there too, so that filesOf
// knows their blobs.
const pieceSize = 8 << 20

// errUnavailable is a failure after which a client tries again.
var errUnavailable = errors.New("unavailable")

// route says whose API service begins an upload, and whose finishes it.
type route struct{ first, last *machine }

// way is one way to upload an object.
type way struct {
	name          string
	announcesHash bool
	upload        func(*store, route, object) error
}

func ways() []way {
	return []way{
		{"rest-hash", true, (*store).putREST}, // this API requires the hash
		{"tus-hash", true, (*store).uploadTus},
		{"tus", false, (*store).uploadTus},
		{"s3-hash", true, (*store).putS3},
		{"s3", false, (*store).putS3},
		{"parts-hash", true, (*store).uploadParts},
		{"parts", false, (*store).uploadParts},
	}
}

// sizes returns those of a tiny object, a small one, one piece, and two pieces.
func sizes() []int { return []int{100, 100 << 10, 3 << 20, pieceSize + 600<<10} }

// object describes an object. Its bytes are computed from the seed, so they take no memory.
type object struct {
	key  string
	way  way
	size int
	seed [32]byte
}

func newObject(w way, size int) object {
	key := fmt.Sprintf("%s-%d-%x", w.name, size, rand.Uint64())
	return object{key: key, way: w, size: size, seed: [32]byte(suite.NewBody(32))}
}

// body returns random bytes, which make the largest shards. Only the end can be compressed.
func (o object) body() []byte {
	body := make([]byte, o.size)
	_, _ = rand.NewChaCha8(o.seed).Read(body[:o.size-o.size/20]) // never fails
	return body
}

func (o object) restURL(m *machine) string { return suite.ObjectURL(m.api.URL(), bucket+"/"+o.key) }
func (o object) s3URL(m *machine) string   { return bucketURL(m) + "/" + o.key }

func bucketURL(m *machine) string { return s3URL(m) + "/" + bucket }
func s3URL(m *machine) string     { return strings.Replace(m.api.URL(), m.api.Address, m.api.S3, 1) }

// writeEveryKind writes each size in each way, and then the same bytes on the opposite route.
// That must add no file.
func (s *store) writeEveryKind(r route) (originals []object) {
	for _, w := range ways() {
		for _, size := range sizes() {
			o := newObject(w, size)
			require.NoError(s.t, s.write(r, o))
			originals = append(originals, o)
			files := s.filesOf(o)

			o.key += "-again"
			require.NoError(s.t, s.write(route{r.last, r.first}, o))
			require.ElementsMatch(s.t, files, s.filesOf(o), "%s: one of the writes has missed a home", o.key)
		}
	}
	return originals
}

// write uploads an object, and records it if the store has acknowledged it.
func (s *store) write(r route, o object) error {
	if err := o.way.upload(s, r, o); err != nil {
		return fmt.Errorf("write %s through %s and %s: %w", o.key, r.first.name, r.last.name, err)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.objects = append(s.objects, o)
	return nil
}

func (s *store) acknowledged() []object {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.objects)
}

func (s *store) requireObjects(m *machine) {
	objects := s.acknowledged()
	for _, o := range objects {
		require.NoError(s.t, s.read(m, o))
	}
	s.t.Logf("%s returns all %d objects", m.name, len(objects))
}

// read gets an object from either API, and compares its bytes.
func (s *store) read(m *machine, o object) error {
	url := pick([]string{o.restURL(m), o.s3URL(m)})
	got, err := s.send(http.MethodGet, url, nil, nil)
	if err != nil {
		return err
	}
	if !bytes.Equal(got.Body, o.body()) {
		return fmt.Errorf("GET %s on %s returns other bytes than were written", url, m.name)
	}
	return nil
}

func (s *store) putREST(r route, o object) error {
	body := o.body()
	_, err := s.send(http.MethodPut, o.restURL(r.first), o.way.restHeader(body), body)
	return err
}

func (s *store) putS3(r route, o object) error {
	body := o.body()
	_, err := s.send(http.MethodPut, o.s3URL(r.first), o.way.s3Header(body), body)
	return err
}

func (s *store) uploadTus(r route, o object) error {
	body := o.body()
	header := o.way.restHeader(body)
	header.Set("Tus-Resumable", "1.0.0")
	header.Set("Upload-Length", strconv.Itoa(o.size))
	begun, err := s.send(http.MethodPost, o.restURL(r.first), header, nil)
	if err != nil {
		return err
	}

	for i, p := range r.split(body) {
		url := p.through.api.URL() + begun.Header.Get("Location")
		if _, err := s.send(http.MethodPatch, url, suite.PatchHeader(i*pieceSize), p.body); err != nil {
			return err
		}
	}
	return nil
}

func (s *store) uploadParts(r route, o object) error {
	begun, err := s.send(http.MethodPost, o.s3URL(r.first)+"?uploads", nil, nil)
	if err != nil {
		return err
	}
	var upload struct {
		ID string `xml:"UploadId"`
	}
	if err := xml.Unmarshal(begun.Body, &upload); err != nil {
		return err
	}

	list := "<CompleteMultipartUpload>"
	for i, p := range r.split(o.body()) {
		url := fmt.Sprintf("%s?uploadId=%s&partNumber=%d", o.s3URL(p.through), upload.ID, i+1)
		got, err := s.send(http.MethodPut, url, o.way.s3Header(p.body), p.body)
		if err != nil {
			return err
		}
		list += fmt.Sprintf("<Part><PartNumber>%d</PartNumber><ETag>%s</ETag></Part>", i+1, got.Header.Get("ETag"))
	}
	list += "</CompleteMultipartUpload>"

	got, err := s.send(http.MethodPost, o.s3URL(r.last)+"?uploadId="+upload.ID, nil, []byte(list))
	if err != nil {
		return err
	}
	if bytes.Contains(got.Body, []byte("<Error")) { // S3 may report that after a 200
		return fmt.Errorf("%w: %s", errUnavailable, got.Body)
	}
	return nil
}

// part is what one request of an upload sends.
type part struct {
	through *machine
	body    []byte
}

// split cuts a body into parts. Only the last one goes through r.last.
func (r route) split(body []byte) []part {
	var parts []part
	for piece := range slices.Chunk(body, pieceSize) {
		parts = append(parts, part{through: r.first, body: piece})
	}
	parts[len(parts)-1].through = r.last
	return parts
}

func (w way) restHeader(body []byte) http.Header {
	if !w.announcesHash {
		return http.Header{}
	}
	return http.Header{"Digest": {"SHA-256=" + hash.Of(body).String()}}
}

func (w way) s3Header(body []byte) http.Header {
	if !w.announcesHash {
		return http.Header{}
	}
	return http.Header{"X-Amz-Content-Sha256": {hash.Of(body).Hex()}}
}

// send signs a request and sends it. Any status but 2xx is an error.
func (s *store) send(method, url string, header http.Header, body []byte) (suite.Answer, error) {
	request, err := http.NewRequest(method, url, nil)
	if err != nil {
		return suite.Answer{}, err
	}
	request.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
	maps.Copy(request.Header, header)
	signed := signer.SignV4(*request, rootKey, rootSecret, "", "us-east-1")

	got, err := s.DoWith(s.t.Context(), method, url, signed.Header, body)
	switch {
	case err != nil:
		return got, fmt.Errorf("%w: %w", errUnavailable, err)
	case got.Status == http.StatusServiceUnavailable:
		return got, fmt.Errorf("%w: %s %s: %s", errUnavailable, method, url, got.Excerpt())
	case got.Status >= http.StatusMultipleChoices:
		return got, fmt.Errorf("%s %s: %d %s", method, url, got.Status, got.Excerpt())
	}
	return got, nil
}
