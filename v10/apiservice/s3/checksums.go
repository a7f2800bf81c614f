package s3

import (
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"hash"
	"hash/crc32"
	"net/http"
	"strconv"
	"strings"

	"github.com/minio/crc64nvme"

	"gostore/chapter10/es"
)

// checksums that clients may send, by the last part of the header's name.
//
//nolint:gochecknoglobals // never changes
var checksums = map[string]func() hash.Hash{
	"Crc32":     func() hash.Hash { return crc32.NewIEEE() },
	"Crc32c":    func() hash.Hash { return crc32.New(crc32.MakeTable(crc32.Castagnoli)) },
	"Crc64nvme": func() hash.Hash { return crc64nvme.New() },
	"Sha1":      sha1.New,
	"Sha256":    sha256.New,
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

// checksumOf returns the algorithm and type of a version's checksum, or "".
func checksumOf(m es.Metadata) (algorithm, kind string) {
	for name := range checksums {
		if m.Headers[checksumHeader+name] != "" {
			return strings.ToUpper(name), m.Headers[checksumTypeHeader]
		}
	}
	return "", ""
}

// sumParts sets the ETag, the checksum and the sizes of the parts in the headers of a multipart object. The ETag is the
// MD5 of the MD5s of all parts.
func sumParts(headers map[string]string, parts []es.Metadata) error {
	sums := md5.New()
	var sizes []int64
	for _, p := range parts {
		sum, err := hex.DecodeString(strings.Trim(etag(p), `"`))
		if err != nil {
			return err
		}
		sums.Write(sum)
		sizes = append(sizes, p.Size)
	}
	headers["Etag"] = fmt.Sprintf(`"%x-%d"`, sums.Sum(nil), len(parts))
	headers[partsHeader] = formatSizes(sizes)
	algorithm := headers["X-Amz-Checksum-Algorithm"]
	delete(headers, "X-Amz-Checksum-Algorithm")
	if algorithm == "" {
		algorithm, headers[checksumTypeHeader] = defaultChecksum, "FULL_OBJECT"
	}
	name := http.CanonicalHeaderKey(algorithm)
	value, err := sumChecksums(name, headers[checksumTypeHeader] == "FULL_OBJECT", parts)
	if value == "" {
		delete(headers, checksumTypeHeader)
		return err
	}
	headers[checksumHeader+name] = value
	return err
}

// sumChecksums returns the checksum of the whole object if full is set, otherwise the checksum of the parts' checksums.
// It returns "" if a part has none.
func sumChecksums(name string, full bool, parts []es.Metadata) (string, error) {
	all := checksums[name]()
	var whole uint64
	for _, p := range parts {
		sum, err := base64.StdEncoding.DecodeString(p.Headers[checksumHeader+name])
		if err != nil || len(sum) == 0 {
			return "", err
		}
		all.Write(sum)
		var number uint64
		for _, b := range sum {
			number = number<<8 | uint64(b)
		}
		whole = combine(polynomials[name], whole, number, p.Size)
	}
	if !full {
		return base64.StdEncoding.EncodeToString(all.Sum(nil)) + "-" + strconv.Itoa(len(parts)), nil
	}
	sum := make([]byte, 8)
	for i := range sum {
		sum[i] = byte(whole >> (56 - 8*i))
	}
	return base64.StdEncoding.EncodeToString(sum[8-all.Size():]), nil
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

// completedChecksums has the checksums of a version, as S3's XML contains them.
type completedChecksums struct {
	ChecksumCRC32     string `xml:",omitempty"`
	ChecksumCRC32C    string `xml:",omitempty"`
	ChecksumCRC64NVME string `xml:",omitempty"`
	ChecksumSHA1      string `xml:",omitempty"`
	ChecksumSHA256    string `xml:",omitempty"`
	ChecksumType      string `xml:",omitempty"`
}

func checksumsOf(m es.Metadata) completedChecksums {
	h := m.Headers
	return completedChecksums{h[checksumHeader+"Crc32"], h[checksumHeader+"Crc32c"], h[checksumHeader+"Crc64nvme"],
		h[checksumHeader+"Sha1"], h[checksumHeader+"Sha256"], h[checksumTypeHeader]}
}

// agreesWith reports whether the checksums that a client sent for a part match the stored ones.
func (c completedChecksums) agreesWith(part completedChecksums) bool {
	agree := func(named, stored string) bool { return named == "" || named == stored }
	return agree(c.ChecksumCRC32, part.ChecksumCRC32) && agree(c.ChecksumCRC32C, part.ChecksumCRC32C) &&
		agree(c.ChecksumCRC64NVME, part.ChecksumCRC64NVME) && agree(c.ChecksumSHA1, part.ChecksumSHA1) &&
		agree(c.ChecksumSHA256, part.ChecksumSHA256)
}
