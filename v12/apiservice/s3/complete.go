package s3

import (
	"cmp"
	"context"
	"crypto/md5"
	"encoding/hex"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"strconv"
	"strings"

	"gostore/chapter12/apiservice/objects"
	"gostore/chapter12/buckets"
	"gostore/chapter12/es"
	"gostore/common/hash"
)

// completed is a part in the client's request to complete an upload.
type completed struct {
	PartNumber int
	ETag       string
	checksum
}

// completeUpload adds the version of an upload. A client that gets no response in time repeats the request, perhaps
// while the first one is still running. It gets the first result, as long as that version exists.
func (s *Service) completeUpload(w http.ResponseWriter, r *request) error {
	var body struct {
		Parts []completed `xml:"Part"`
		unknown
	}
	if err := cmp.Or(s.decode(w, r, &body), checkPromises(r.Header)); err != nil {
		return err
	}
	var m es.Metadata
	upload, _, err := s.upload(r)
	isOpen := err == nil
	if isOpen {
		m, err = s.assemble(r, upload, body.Parts)
	}
	if err != nil {
		first, unknown := s.result(r)
		if errors.Is(unknown, es.ErrNotFound) || unknown == nil && etag(first) != etagOfParts(body.Parts) {
			return err
		}
		m, err = first, unknown
	}
	if err == nil && isOpen {
		if err = s.confirm(r, m); err == nil {
			err = s.buckets.EndUpload(r.Context(), upload.Name)
		}
	}
	if err != nil {
		return err
	}
	return r.sendCompleted(w, m)
}

// assemble adds a version that lists the pieces of the named parts, unless the upload has already added one.
func (s *Service) assemble(r *request, upload es.Metadata, named []completed) (m es.Metadata, err error) {
	ctx, id := r.Context(), r.query.Get("uploadId")
	stored, err := s.parts(ctx, id)
	if err != nil {
		return m, err
	}
	parts, err := selectParts(named, stored)
	if err != nil {
		return m, err
	}
	m = es.Metadata{Name: r.name(), Size: sizeOf(parts), Headers: maps.Clone(upload.Headers), Meta: upload.Meta}
	m.Headers[idHeader] = id
	delete(m.Headers, buckets.MarkerHeader)
	delete(m.Headers, buckets.VersionHeader)
	for name, value := range m.Headers {
		if strings.HasPrefix(name, "If-") { // see createUpload
			r.Header.Set(name, cmp.Or(r.Header.Get(name), value))
			delete(m.Headers, name)
		}
	}
	m.Headers["Etag"] = etagOfParts(named)
	if err := cmp.Or(sumParts(m.Headers, parts), checkWhole(r.Header, m.Headers)); err != nil {
		return m, err
	}
	if want := r.Header.Get("X-Amz-Mp-Object-Size"); want != "" && want != strconv.FormatInt(m.Size, 10) {
		return m, refuse("InvalidRequest", "the parts have %d bytes, not %s", m.Size, want)
	}
	if err := s.listPieces(ctx, &m, parts); err != nil {
		return m, err
	}
	if err := s.beforeAdding(r, m.Headers); err != nil {
		return m, err
	}
	m.Version, err = s.Leases.AddCopy(ctx, m, s.condition(r).And(func(es.Metadata) error {
		if _, err := s.result(r); !errors.Is(err, es.ErrNotFound) {
			return cmp.Or(err, refuse("NoSuchUpload", "another request has completed the upload"))
		}
		return nil
	}))
	return m, err
}

// listPieces gives m the pieces of all parts, in order. The hash of the whole object is unknown, so m gets the hash of
// that list, unless there is only one piece.
func (s *Service) listPieces(ctx context.Context, m *es.Metadata, parts []es.Metadata) (err error) {
	n := 0
	for _, p := range parts {
		if _, err := p.Blob(); err != nil { // it would be missing from the list
			return err
		}
		n += max(p.Pieces, 1)
	}
	if m.Headers[partSumsHeader] != "" {
		n++
	}
	if n > objects.MaxPieces {
		return refuse("EntityTooLarge", "an object has at most %d pieces, but this one would have %d: "+
			"each part takes one for every 8 MiB or less, and their checksums another", objects.MaxPieces, n)
	}
	if m.Blobs, err = s.Metadata.JoinBlobs(ctx, parts); err == nil {
		m.Blobs, err = s.addPartSums(ctx, *m, parts, m.Blobs)
	}
	if m.Hash = parts[0].Hash; len(m.Blobs) > 1 {
		list, _ := json.Marshal(m.Blobs) // never fails
		m.Hash, m.Pieces, m.Assembled = hash.Of(list).String(), len(m.Blobs), true
	}
	return err
}

// result returns the version that the request's upload has added, or es.ErrNotFound. It reads only the versions that
// were added since the upload began.
func (s *Service) result(r *request) (es.Metadata, error) {
	id := r.query.Get("uploadId")
	_, number, _ := strings.Cut(id, ".")
	before, _ := strconv.ParseInt(number, 10, 64) // if it is malformed, read all versions
	isResult := func(m es.Metadata) bool { return id != "" && m.Headers[idHeader] == id }
	m, _, err := s.Metadata.NewestFunc(r.Context(), r.name(), func(m es.Metadata) bool {
		return isResult(m) || m.Version <= before
	})
	if err == nil && !isResult(m) {
		err = es.ErrNotFound
	}
	return m, err
}

func (r *request) sendCompleted(w http.ResponseWriter, m es.Metadata) error {
	r.setAddedHeader(w, m)
	return send(w, struct {
		XMLName                     xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ CompleteMultipartUploadResult"`
		Location, Bucket, Key, ETag string
		checksum
	}{Location: r.location(), Bucket: r.bucket, Key: r.key, ETag: etag(m), checksum: checksumOf(m)})
}

// selectParts returns the stored parts that a client has listed.
func selectParts(named []completed, stored map[int]es.Metadata) (parts []es.Metadata, err error) {
	if len(named) == 0 {
		return nil, refuse("MalformedXML", "there is no part")
	}
	for i, p := range named {
		m, found := stored[p.PartNumber]
		switch {
		case p.PartNumber == 0 || p.ETag == "":
			return nil, refuse("MalformedXML", "every part needs a PartNumber and an ETag")
		case p.PartNumber < 0 || p.PartNumber > maxParts:
			return nil, refuse("InvalidArgument", "PartNumber %d is not from 1 to %d", p.PartNumber, maxParts)
		case i > 0 && p.PartNumber <= named[i-1].PartNumber:
			return nil, refuse("InvalidPartOrder", "part %d comes after part %d", p.PartNumber, named[i-1].PartNumber)
		case !found, strings.Trim(p.ETag, `"`) != strings.Trim(etag(m), `"`):
			return nil, refuse("InvalidPart", "there is no part %d with the ETag %.80s", p.PartNumber, p.ETag)
		case !p.agreesWith(m):
			return nil, refuse("InvalidPart", "part %d has another checksum", p.PartNumber)
		case i < len(named)-1 && m.Size < minPart:
			return nil, refuse("EntityTooSmall", "part %d has %d bytes: all but the last need %d", p.PartNumber, m.Size, minPart)
		}
		parts = append(parts, m)
	}
	return parts, nil
}

// etagOfParts returns the MD5 of the parts' MD5s, followed by their number.
func etagOfParts(parts []completed) string {
	sums := md5.New()
	for _, p := range parts {
		sum, _ := hex.DecodeString(strings.Trim(p.ETag, `"`)) // if it is malformed, the result matches nothing
		sums.Write(sum)
	}
	return fmt.Sprintf(`"%x-%d"`, sums.Sum(nil), len(parts))
}

func sizeOf(parts []es.Metadata) (size int64) {
	for _, p := range parts {
		size += p.Size
	}
	return size
}
