package s3

import (
	"cmp"
	"context"
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/binary"
	"encoding/xml"
	"hash"
	"hash/crc32"
	"io"
	"math/big"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"
	"github.com/minio/crc64nvme"
	"github.com/zeebo/xxh3"

	"gostore/chapter12/es"
)

// checksums that clients may send, by the last part of the header's name.
//
//nolint:gochecknoglobals // never changes
var checksums = map[string]func() hash.Hash{
	"Crc32":     func() hash.Hash { return crc32.NewIEEE() },
	"Crc32c":    func() hash.Hash { return crc32.New(crc32.MakeTable(crc32.Castagnoli)) },
	"Crc64nvme": func() hash.Hash { return crc64nvme.New() },
	"Md5":       md5.New,
	"Sha1":      sha1.New,
	"Sha256":    sha256.New,
	"Sha512":    sha512.New,
	"Xxhash64":  func() hash.Hash { return xxhash.New() },
	"Xxhash3":   func() hash.Hash { return xxh3.New() },
	"Xxhash128": func() hash.Hash { return xxh3.New128() },
}

const (
	checksumHeader     = "X-Amz-Checksum-" // followed by the algorithm
	checksumTypeHeader = "X-Amz-Checksum-Type"
	defaultChecksum    = "Crc64nvme" // used if the client does not choose one
)

// checksumIn returns the algorithm that a client has chosen, or "", and the checksum if it is in the header.
func checksumIn(header http.Header) (algorithm, value string, err error) {
	for name := range header {
		found, is := strings.CutPrefix(name, checksumHeader)
		if is && found != "Type" && found != "Algorithm" && found != "Mode" {
			if algorithm != "" {
				return "", "", refuse("InvalidRequest", "there are several checksums: send one")
			}
			algorithm, value = found, header.Get(name)
		}
	}
	inHeader := algorithm != ""
	announced := strings.ToLower(header.Get("X-Amz-Trailer"))
	if trailer, is := strings.CutPrefix(announced, strings.ToLower(checksumHeader)); is {
		if inHeader {
			return "", "", refuse("InvalidRequest", "there is a checksum in the header and one in the trailer: send one")
		}
		algorithm = trailer
	}
	wanted := header.Get("X-Amz-Sdk-Checksum-Algorithm")
	if algorithm == "" {
		algorithm = wanted
	}
	if algorithm == "" {
		return "", "", nil
	}
	if wanted != "" && !strings.EqualFold(wanted, algorithm) {
		return "", "", refuse("InvalidRequest", "the checksum is %s, but X-Amz-Sdk-Checksum-Algorithm is %s", algorithm,
			wanted)
	}
	algorithm = http.CanonicalHeaderKey(algorithm)
	newHash, known := checksums[algorithm]
	if !known {
		return "", "", refuse("InvalidRequest", "the checksum algorithm %.40q is not known", algorithm)
	}
	plain, _, _ := strings.Cut(value, "-") // the checksum of a multipart upload ends with the number of parts
	if sum, err := base64.StdEncoding.DecodeString(plain); inHeader && (err != nil || len(sum) != newHash().Size()) {
		return "", "", refuse("InvalidRequest", "%s%s is not a checksum of that kind in base64", checksumHeader, algorithm)
	}
	return algorithm, value, nil
}

// uploadChecksum returns the algorithm and type of checksum that a client has chosen for a multipart upload, or "".
// The checksum of the whole object can only be computed from those of its parts if it is a CRC.
func uploadChecksum(header http.Header) (algorithm, kind string, err error) {
	algorithm = strings.ToUpper(header.Get("X-Amz-Checksum-Algorithm"))
	kind = strings.ToUpper(header.Get(checksumTypeHeader))
	if algorithm == "" {
		if kind != "" {
			err = refuse("InvalidRequest", "%s needs the header X-Amz-Checksum-Algorithm", checksumTypeHeader)
		}
		return "", "", err
	}
	name := http.CanonicalHeaderKey(algorithm)
	_, known := checksums[name]
	_, isCRC := polynomials[name]
	onlyWhole := name == "Crc64nvme"
	switch {
	case !known:
		return "", "", refuse("InvalidRequest", "the checksum algorithm %.40q is not known", algorithm)
	case kind == "" && onlyWhole:
		kind = "FULL_OBJECT"
	case kind == "":
		kind = "COMPOSITE"
	case kind != "COMPOSITE" && kind != "FULL_OBJECT", kind == "FULL_OBJECT" && !isCRC, kind == "COMPOSITE" && onlyWhole:
		return "", "", refuse("InvalidRequest", "%s: %.40q is not possible with %s", checksumTypeHeader, kind, algorithm)
	}
	return algorithm, kind, nil
}

// checkWhole verifies the checksum of the whole object that a client may send when it completes an upload.
func checkWhole(header http.Header, headers map[string]string) error {
	if kind := header.Get(checksumTypeHeader); kind != "" && !strings.EqualFold(kind, headers[checksumTypeHeader]) {
		return refuse("InvalidRequest", "%s is %.40s, but the upload was created with %q", checksumTypeHeader, kind,
			headers[checksumTypeHeader])
	}
	for name := range checksums {
		want, _, _ := strings.Cut(header.Get(checksumHeader+name), "-")
		got, _, _ := strings.Cut(headers[checksumHeader+name], "-")
		if want != "" && got != "" && want != got {
			return refuse("BadDigest", "%s%s is %s, but the parts have %s", checksumHeader, name, want, got)
		}
	}
	return nil
}

// algorithmOf returns the algorithm and type of a version's checksum, or "".
func algorithmOf(m es.Metadata) (algorithm, kind string) {
	for name := range checksums {
		if m.Headers[checksumHeader+name] != "" {
			return name, m.Headers[checksumTypeHeader]
		}
	}
	return "", ""
}

// wholeHeader has the CRC of an object whose checksum is COMPOSITE, for its copies.
const wholeHeader = "X-Amz-Mp-Whole"

// sumParts sets the checksum and the sizes of the parts in the headers of a multipart object.
func sumParts(headers map[string]string, parts []es.Metadata) error {
	headers[partsHeader] = formatSizes(parts)
	name := http.CanonicalHeaderKey(headers["X-Amz-Checksum-Algorithm"])
	delete(headers, "X-Amz-Checksum-Algorithm")
	if headers[partSumsHeader] = name; name == "" {
		name, headers[checksumTypeHeader] = defaultChecksum, "FULL_OBJECT"
	}
	isFull := headers[checksumTypeHeader] == "FULL_OBJECT"
	value, err := sumChecksums(name, isFull, parts)
	if value == "" {
		delete(headers, checksumTypeHeader)
		return err
	}
	if headers[checksumHeader+name] = value; !isFull && polynomials[name] != 0 {
		headers[wholeHeader], err = sumChecksums(name, true, parts)
	}
	return err
}

// sumChecksums returns the checksum of the whole object if full is set, otherwise the checksum of the parts' checksums.
// It returns "" if a part has none.
func sumChecksums(name string, full bool, parts []es.Metadata) (string, error) {
	sums, err := joinChecksums(name, parts)
	all := checksums[name]()
	if err != nil || len(sums) != len(parts)*all.Size() {
		return "", err
	}
	if !full {
		all.Write(sums)
		return base64.StdEncoding.EncodeToString(all.Sum(nil)) + "-" + strconv.Itoa(len(parts)), nil
	}
	var whole uint64
	for i, p := range parts {
		crc := new(big.Int).SetBytes(sums[i*all.Size():][:all.Size()])
		whole = combine(polynomials[name], whole, crc.Uint64(), p.Size)
	}
	return base64.StdEncoding.EncodeToString(binary.BigEndian.AppendUint64(nil, whole)[8-all.Size():]), nil
}

// joinChecksums concatenates the checksums of parts. It skips parts that have none with this algorithm.
func joinChecksums(name string, parts []es.Metadata) (sums []byte, err error) {
	for _, p := range parts {
		if sums, err = base64.StdEncoding.AppendDecode(sums, []byte(p.Headers[checksumHeader+name])); err != nil {
			return nil, err
		}
	}
	return sums, nil
}

// maxRehashed is the size of the largest object that a copy reads although its client has not asked for a checksum.
const maxRehashed = 256 << 20

// sumCopy gives a copy the checksum of the whole object, as S3 does. It reads the content only if the client asks for
// another algorithm, or if the source has just a hash of its parts' hashes.
func (s *Service) sumCopy(ctx context.Context, algorithm string, source es.Metadata, headers map[string]string) error {
	own, kind := algorithmOf(source)
	name, value := cmp.Or(http.CanonicalHeaderKey(algorithm), own), source.Headers[wholeHeader]
	if name == own && kind != "COMPOSITE" || algorithm == "" && value == "" && source.Size > maxRehashed {
		return nil
	}
	if name != own || value == "" {
		content, err := s.Objects.Read(ctx, source, 0, source.Size)
		if err != nil {
			return err
		}
		defer content.Close() // never fails
		sum := checksums[name]()
		if _, err := io.Copy(sum, content); err != nil {
			return err
		}
		value = base64.StdEncoding.EncodeToString(sum.Sum(nil))
	}
	delete(headers, checksumHeader+own)
	headers[checksumHeader+name], headers[checksumTypeHeader] = value, "FULL_OBJECT"
	return nil
}

// polynomials of the CRCs, in reversed notation.
//
//nolint:gochecknoglobals // never changes
var polynomials = map[string]uint64{"Crc32": 0xedb88320, "Crc32c": 0x82f63b78, "Crc64nvme": 0x9a6c9329ac4bc9b5}

// combine returns the CRC of two concatenated byte strings. first and second are their CRCs, length is the size of the
// second in bytes. Appending a zero bit applies a linear map to the CRC. The square of this map appends twice as many
// bits. zlib's crc32_combine works the same way.
func combine(polynomial, first, second uint64, length int64) uint64 {
	var bit [64]uint64 // the images of single bits
	bit[0] = polynomial
	for i := 1; i < 64; i++ {
		bit[i] = 1 << (i - 1)
	}
	apply := func(m *[64]uint64, v uint64) (image uint64) {
		for i := 0; v != 0; i, v = i+1, v>>1 {
			if v&1 != 0 {
				image ^= m[i]
			}
		}
		return image
	}
	for zeros := uint64(length) * 8; zeros != 0; zeros >>= 1 {
		if zeros&1 != 0 {
			first = apply(&bit, first)
		}
		var twice [64]uint64
		for i := range twice {
			twice[i] = apply(&bit, bit[i])
		}
		bit = twice
	}
	return first ^ second
}

// checksum is the checksum of a version in XML. The element is named after the algorithm, such as ChecksumCRC32.
type checksum struct {
	Sum          []element `xml:",any"`
	ChecksumType string    `xml:",omitempty"`
}

// element is an XML element with any name.
type element struct {
	XMLName xml.Name
	Value   string `xml:",chardata"`
}

func newChecksum(algorithm, value string) checksum {
	return checksum{Sum: []element{{xml.Name{Space: namespace, Local: "Checksum" + strings.ToUpper(algorithm)}, value}}}
}

func checksumOf(m es.Metadata) (c checksum) {
	if algorithm, kind := algorithmOf(m); algorithm != "" {
		c = newChecksum(algorithm, m.Headers[checksumHeader+algorithm])
		c.ChecksumType = kind
	}
	return c
}

// agreesWith reports whether the checksums that a client sent for a part match the stored one.
func (c checksum) agreesWith(part es.Metadata) bool {
	return !slices.ContainsFunc(c.Sum, func(sum element) bool {
		algorithm, is := strings.CutPrefix(sum.XMLName.Local, "Checksum")
		return is && sum.Value != "" && sum.Value != part.Headers[checksumHeader+http.CanonicalHeaderKey(algorithm)]
	})
}
