package s3

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"encoding/binary"
	"encoding/xml"
	"hash"
	"hash/crc32"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"gostore/chapter12/es"
	"gostore/chapter12/internal/checksums"
	"gostore/chapter12/tenants/buckets"
)

const (
	checksumPrefix     = "X-Amz-Checksum-" // followed by the algorithm, it is the name of a header
	checksumTypeHeader = "X-Amz-Checksum-Type"
	defaultAlgorithm   = "Crc64nvme" // used if the client does not choose one
)

// The types of checksums.
const (
	fullObject = "FULL_OBJECT" // the checksum of the object's bytes
	composite  = "COMPOSITE"   // the checksum of the parts' checksums, then "-" and their number
)

func isAlgorithm(name string) bool { return checksums.Algorithms[name] != nil }

// newHash starts a checksum. The algorithm must be known.
func newHash(algorithm string) hash.Hash { return checksums.Algorithms[algorithm]() }

// base64Sum returns the checksum of what was written to hasher, in base64.
func base64Sum(hasher hash.Hash) string {
	return base64.StdEncoding.EncodeToString(hasher.Sum(nil))
}

// isBase64OfSize reports whether text is the base64 of exactly size bytes.
func isBase64OfSize(text string, size int) bool {
	decoded, err := base64.StdEncoding.DecodeString(text)
	return err == nil && len(decoded) == size
}

// errNotBase64 refuses the malformed checksum in a header or a trailer. It may well come from a
// program such as md5sum.
func errNotBase64(code, name, value string) error {
	return refuse(code, "%s: %.80q is not a checksum of that kind in base64. "+
		"To convert hexadecimal digits: echo DIGITS | xxd -r -p | base64 | tr -d '\\n'", name, value)
}

// checkContentMD5 refuses a malformed header Content-MD5. There may be none.
func checkContentMD5(header http.Header) error {
	value := header.Get("Content-Md5")
	_, isPresent := header["Content-Md5"] // also true if it is empty
	if isPresent && !isBase64OfSize(value, md5.Size) {
		return errNotBase64("InvalidDigest", "Content-MD5", value)
	}
	return nil
}

// withoutPartCount removes the suffix of a composite checksum, such as "-3".
func withoutPartCount(value string) string {
	sum, _, _ := strings.Cut(value, "-")
	return sum
}

// isSameChecksum reports whether a client has sent the actual checksum. It may leave out the number
// of parts.
func isSameChecksum(sent, actual string) bool {
	return sent == actual || sent == withoutPartCount(actual)
}

// parseChecksum returns the algorithm that a client has chosen, or "". It also returns the checksum
// if that is in the header, and not in a trailer after the body.
func parseChecksum(header http.Header) (algorithm, value string, err error) {
	algorithm, value, err = findChecksumHeader(header)
	if err != nil {
		return "", "", err
	}
	inHeader := algorithm != ""

	trailerName := strings.ToLower(header.Get(trailerHeader))
	trailerAlgorithm, inTrailer := strings.CutPrefix(trailerName, strings.ToLower(checksumPrefix))
	if inHeader && inTrailer {
		return "", "", refuse("InvalidRequest", "there is a checksum in the header and one in the trailer: send one")
	}
	if inTrailer {
		algorithm = trailerAlgorithm
	}

	sdkAlgorithm := header.Get("X-Amz-Sdk-Checksum-Algorithm")
	if algorithm == "" {
		algorithm = sdkAlgorithm
	}
	if algorithm == "" {
		return "", "", nil
	}
	if sdkAlgorithm != "" && !strings.EqualFold(sdkAlgorithm, algorithm) {
		return "", "", refuse("InvalidRequest", "the checksum is %s, but X-Amz-Sdk-Checksum-Algorithm is %s",
			algorithm, sdkAlgorithm)
	}

	algorithm = http.CanonicalHeaderKey(algorithm)
	if !isAlgorithm(algorithm) {
		return "", "", refuse("InvalidRequest", "the checksum algorithm %.40q is not known: use CRC32", algorithm)
	}
	if inHeader && !isBase64OfSize(withoutPartCount(value), newHash(algorithm).Size()) {
		return "", "", errNotBase64("InvalidRequest", checksumPrefix+algorithm, value)
	}
	return algorithm, value, nil
}

// findChecksumHeader looks for a header X-Amz-Checksum-ALGORITHM. There may be one, or none.
func findChecksumHeader(header http.Header) (algorithm, value string, err error) {
	for name := range header {
		suffix, hasPrefix := strings.CutPrefix(name, checksumPrefix)
		isOption := suffix == "Type" || suffix == "Algorithm" || suffix == "Mode"
		if !hasPrefix || isOption {
			continue
		}

		if algorithm != "" {
			return "", "", refuse("InvalidRequest", "there are several checksums: send one")
		}
		algorithm = suffix
		value = header.Get(name)
	}
	return algorithm, value, nil
}

// parseChecksumChoice returns the algorithm and the type of checksum that a client has chosen for a
// multipart upload or a copy. Both are in upper case, or "".
func parseChecksumChoice(header http.Header) (algorithm, checksumType string, err error) {
	algorithm = strings.ToUpper(header.Get("X-Amz-Checksum-Algorithm"))
	checksumType = strings.ToUpper(header.Get(checksumTypeHeader))
	if algorithm == "" && checksumType == "" {
		return "", "", nil
	}
	if algorithm == "" {
		return "", "", refuse("InvalidRequest", "%s needs the header X-Amz-Checksum-Algorithm", checksumTypeHeader)
	}

	canonical := http.CanonicalHeaderKey(algorithm)
	if !isAlgorithm(canonical) {
		return "", "", refuse("InvalidRequest", "the checksum algorithm %.40q is not known: use CRC32", algorithm)
	}

	possibleTypes := checksumTypesFor(canonical)
	if checksumType == "" {
		checksumType = possibleTypes[0]
	}
	if !slices.Contains(possibleTypes, checksumType) {
		return "", "", refuse("InvalidRequest", "%s: %.40q is not possible with %s",
			checksumTypeHeader, checksumType, algorithm)
	}
	return algorithm, checksumType, nil
}

// checksumTypesFor returns the types that S3 allows with an algorithm, the default first. The
// checksum of the whole object can be computed from those of its parts only if it is a CRC.
func checksumTypesFor(algorithm string) []string {
	switch {
	case algorithm == "Crc64nvme":
		return []string{fullObject}
	case isCRC(algorithm):
		return []string{composite, fullObject}
	}
	return []string{composite}
}

// verifyObjectChecksum compares the checksum of a multipart object with the one that a client may
// send when it completes the upload.
func verifyObjectChecksum(requestHeader http.Header, versionHeaders map[string]string) error {
	wantType := requestHeader.Get(checksumTypeHeader)
	gotType := versionHeaders[checksumTypeHeader]
	if wantType != "" && !strings.EqualFold(wantType, gotType) {
		return refuse("InvalidRequest", "%s is %.40s, but the upload was created with %q",
			checksumTypeHeader, wantType, gotType)
	}

	for algorithm := range checksums.Algorithms {
		want := requestHeader.Get(checksumPrefix + algorithm)
		got := versionHeaders[checksumPrefix+algorithm]
		if want == "" || got == "" { // see verifyUnannounced
			continue
		}
		if !isSameChecksum(want, got) {
			return refuse("BadDigest", "%s%s is %s, but the parts have %s", checksumPrefix, algorithm, want, got)
		}
	}
	return nil
}

// algorithmOf returns the algorithm and the type of a version's checksum, or "".
func algorithmOf(version es.Metadata) (algorithm, checksumType string) {
	for name := range checksums.Algorithms {
		if version.Headers[checksumPrefix+name] != "" {
			return name, version.Headers[checksumTypeHeader]
		}
	}
	return "", ""
}

// fullCRCHeader has the CRC of all bytes of an object whose checksum is composite. A copy of the
// object needs it.
const fullCRCHeader = "X-Amz-Mp-Whole"

// setMultipartChecksum computes the checksum of a multipart object from those of its parts. It
// reads the algorithm and the type that the client has chosen from headers, and writes the result
// there.
func setMultipartChecksum(headers map[string]string, parts []es.Metadata) error {
	algorithm := http.CanonicalHeaderKey(headers["X-Amz-Checksum-Algorithm"])
	delete(headers, "X-Amz-Checksum-Algorithm")
	headers[buckets.PartChecksumsHeader] = algorithm
	if algorithm == "" {
		algorithm = defaultAlgorithm
		headers[checksumTypeHeader] = fullObject
	}

	checksumType := headers[checksumTypeHeader]
	value, err := combineChecksums(algorithm, checksumType, parts)
	if err != nil {
		return err
	}
	if value == "" { // a part has no checksum, so the object gets none
		delete(headers, checksumTypeHeader)
		return nil
	}
	headers[checksumPrefix+algorithm] = value

	if checksumType != fullObject && isCRC(algorithm) {
		fullCRC, err := combineChecksums(algorithm, fullObject, parts)
		if err != nil {
			return err
		}
		headers[fullCRCHeader] = fullCRC
	}
	return nil
}

// combineChecksums returns the checksum of the object that consists of these parts, or "" if a part
// has no checksum. For the type fullObject, the algorithm must be a CRC.
func combineChecksums(algorithm, checksumType string, parts []es.Metadata) (string, error) {
	sums, err := concatChecksums(algorithm, parts)
	if err != nil {
		return "", err
	}

	hasher := newHash(algorithm)
	sumSize := hasher.Size()
	if len(sums) != len(parts)*sumSize {
		return "", nil
	}

	if checksumType != fullObject {
		hasher.Write(sums)
		return base64Sum(hasher) + "-" + strconv.Itoa(len(parts)), nil
	}

	var crc uint64
	for i, part := range parts {
		partCRC := decodeCRC(sums[i*sumSize : (i+1)*sumSize])
		crc = combineCRCs(polynomials[algorithm], crc, partCRC, part.Size)
	}
	return base64.StdEncoding.EncodeToString(encodeCRC(crc, sumSize)), nil
}

// concatChecksums concatenates the raw checksums of parts. It skips parts that have none with this
// algorithm.
func concatChecksums(algorithm string, parts []es.Metadata) ([]byte, error) {
	var sums []byte
	for _, part := range parts {
		sum, err := base64.StdEncoding.DecodeString(part.Headers[checksumPrefix+algorithm])
		if err != nil {
			return nil, err
		}
		sums = append(sums, sum...)
	}
	return sums, nil
}

// maxRehashedSize limits the bytes that a request reads to compute a checksum that its client has
// not asked for. The copy of a larger object keeps the source's composite checksum.
const maxRehashedSize = 256 << 20

// setCopyChecksum gives a copy the checksum of the whole object, as S3 does. headers come with the
// source's checksum, and chosen is the algorithm that the client asks for, or "". The content is
// read only if chosen differs from the source's algorithm, or if the source has just a composite
// checksum.
func (s *Service) setCopyChecksum(
	ctx context.Context, chosen string, source es.Metadata, headers map[string]string,
) error {
	sourceAlgorithm, sourceType := algorithmOf(source)
	algorithm := sourceAlgorithm
	if chosen != "" {
		algorithm = http.CanonicalHeaderKey(chosen)
	}
	if algorithm == sourceAlgorithm && sourceType != composite {
		return nil
	}

	value := source.Headers[fullCRCHeader]
	mustRead := algorithm != sourceAlgorithm || value == ""
	if mustRead {
		if chosen == "" && source.Size > maxRehashedSize {
			return nil
		}

		computed, err := s.computeChecksum(ctx, algorithm, source)
		if err != nil {
			return err
		}
		value = computed
	}

	delete(headers, checksumPrefix+sourceAlgorithm)
	headers[checksumPrefix+algorithm] = value
	headers[checksumTypeHeader] = fullObject
	return nil
}

// computeChecksum reads the content of a version, and returns its checksum in base64.
func (s *Service) computeChecksum(ctx context.Context, algorithm string, version es.Metadata) (string, error) {
	content, err := s.Objects.OpenRange(ctx, version, 0, version.Size)
	if err != nil {
		return "", err
	}
	defer content.Close() // never fails

	hasher := newHash(algorithm)
	if _, err := io.Copy(hasher, content); err != nil {
		return "", err
	}
	return base64Sum(hasher), nil
}

// polynomials of the CRCs, in reversed notation.
//
//nolint:gochecknoglobals // never changes
var polynomials = map[string]uint64{"Crc32": 0xedb88320, "Crc32c": 0x82f63b78, "Crc64nvme": 0x9a6c9329ac4bc9b5}

func isCRC(algorithm string) bool { return polynomials[algorithm] != 0 }

// decodeCRC returns a CRC of 4 or 8 bytes as a number.
func decodeCRC(sum []byte) uint64 {
	if len(sum) == crc32.Size {
		return uint64(binary.BigEndian.Uint32(sum))
	}
	return binary.BigEndian.Uint64(sum)
}

// encodeCRC returns a CRC as size bytes, 4 or 8.
func encodeCRC(crc uint64, size int) []byte {
	if size == crc32.Size {
		return binary.BigEndian.AppendUint32(nil, uint32(crc))
	}
	return binary.BigEndian.AppendUint64(nil, crc)
}

// combineCRCs returns the CRC of two concatenated byte strings. first and second are their CRCs,
// and secondSize is in bytes.
//
// It appends as many zero bits to the first string as the second has bits, and then XORs the CRCs.
// Appending a zero bit multiplies the CRC by a matrix, and the square of a matrix appends twice as
// many. zlib's crc32_combine works the same way.
func combineCRCs(polynomial, first, second uint64, secondSize int64) uint64 {
	// One zero bit shifts the CRC to the right, and adds the polynomial if a 1 drops out.
	var appendZeros bitMatrix
	appendZeros[0] = polynomial
	for i := 1; i < len(appendZeros); i++ {
		appendZeros[i] = 1 << (i - 1)
	}

	// From round to round, the matrix appends 1, 2, 4, 8 ... bits.
	for zeros := uint64(secondSize) * 8; zeros != 0; zeros /= 2 {
		if zeros%2 == 1 {
			first = appendZeros.times(first)
		}
		appendZeros = appendZeros.squared()
	}
	return first ^ second
}

// bitMatrix is a matrix of 64 by 64 bits, in which addition is XOR. Each element is a column.
type bitMatrix [64]uint64

// times multiplies the matrix by a vector of 64 bits.
func (m *bitMatrix) times(vector uint64) uint64 {
	var product uint64
	for i := 0; vector != 0; i++ {
		if vector&1 != 0 {
			product ^= m[i]
		}
		vector >>= 1
	}
	return product
}

func (m *bitMatrix) squared() bitMatrix {
	var square bitMatrix
	for i := range square {
		square[i] = m.times(m[i])
	}
	return square
}

// checksum is the checksum of a version in XML. The element is named after the algorithm, such as
// ChecksumCRC32.
type checksum struct {
	Elements     []element `xml:",any"`
	ChecksumType string    `xml:",omitempty"`
}

// element is an XML element with any name.
type element struct {
	XMLName xml.Name
	Value   string `xml:",chardata"`
}

func newChecksum(algorithm, value string) checksum {
	name := xml.Name{Space: namespace, Local: "Checksum" + strings.ToUpper(algorithm)}
	return checksum{Elements: []element{{XMLName: name, Value: value}}}
}

// checksumOf returns the checksum of a version, or the zero value if it has none.
func checksumOf(version es.Metadata) checksum {
	algorithm, checksumType := algorithmOf(version)
	if algorithm == "" {
		return checksum{}
	}

	sum := newChecksum(algorithm, version.Headers[checksumPrefix+algorithm])
	sum.ChecksumType = checksumType
	return sum
}

// agreesWith reports whether the checksums that a client sent for a part match the stored one.
func (c checksum) agreesWith(part es.Metadata) bool {
	for _, sent := range c.Elements {
		algorithm, isChecksum := strings.CutPrefix(sent.XMLName.Local, "Checksum")
		if !isChecksum || sent.Value == "" {
			continue
		}

		stored := part.Headers[checksumPrefix+http.CanonicalHeaderKey(algorithm)]
		if sent.Value != stored {
			return false
		}
	}
	return true
}
