package s3

import (
	"mime"
	"net/http"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"gostore/chapter12/apiservice/protocol"
)

const metaPrefix = "X-Amz-Meta-"

// maxMetaSize is the largest size of an object's user metadata, names and values, in bytes.
const maxMetaSize = 2 << 10

// net/http checks real headers for these, but metadata can also come from a presigned URL.
var (
	validHeaderName = regexp.MustCompile("^[\\w!#$%&'*+.^`|~-]+$")
	asciiControl    = regexp.MustCompile(`[\x00-\x08\x0a-\x1f\x7f]`) // all but the tab
)

// parseUserMeta returns the headers X-Amz-Meta-*, which the store's own API calls X-Object-Meta-*.
func parseUserMeta(header http.Header) (map[string]string, error) {
	meta := map[string]string{}
	size := 0
	for name, values := range header {
		key, isMeta := strings.CutPrefix(name, metaPrefix)
		if !isMeta || key == "" {
			continue
		}

		value := strings.Join(values, ",")
		if !validHeaderName.MatchString(key) || !utf8.ValidString(value) || asciiControl.MatchString(value) {
			return nil, refuse("InvalidArgument",
				"header %.80q: it must have a valid name, and a value in UTF-8 without control characters", name)
		}

		meta[key] = decodeMetaValue(value)
		size += len(key) + len(meta[key])
	}

	if size > maxMetaSize || len(meta) > protocol.MaxMetaHeaders {
		return nil, refuse("MetadataTooLarge",
			"%d headers %s* with %d bytes: at most %d headers with %d bytes are allowed",
			len(meta), metaPrefix, size, protocol.MaxMetaHeaders, maxMetaSize)
	}
	return meta, nil
}

// encodeMetaValue encodes a value by RFC 2047, unless it is ASCII: 猫 becomes =?UTF-8?b?54yr?=.
// Clients read other bytes in a header as Latin-1, or fail.
func encodeMetaValue(value string) string {
	return mime.BEncoding.Encode("UTF-8", value)
}

// decodeMetaValue reverses encodeMetaValue, so a client can send back what it has received. If
// decoding would lose anything, it returns the value unchanged.
func decodeMetaValue(value string) string {
	var decoder mime.WordDecoder
	decoded, err := decoder.DecodeHeader(value)
	if err != nil {
		return value // an unknown character set
	}

	isGarbled := strings.ContainsRune(decoded, utf8.RuneError) || asciiControl.MatchString(decoded)
	willBeEncoded := strings.ContainsFunc(decoded, func(c rune) bool { return c > unicode.MaxASCII })
	if isGarbled || !willBeEncoded {
		return value
	}
	return decoded
}
