package s3

import (
	"bytes"
	"encoding/xml"
	"errors"
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// decodeText returns a client's document in UTF-8 and without a byte order mark. Programs on
// Windows write that mark, before UTF-8 or UTF-16.
func decodeText(document []byte) ([]byte, error) {
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), document)
	return text, err
}

// newXMLDecoder returns a decoder for the result of decodeText. The document may declare any
// encoding that makes no difference, such as us-ascii. No other is converted, because declarations
// are often wrong, and a key that is converted by mistake names another object.
func newXMLDecoder(text []byte) *xml.Decoder {
	isASCII := !bytes.ContainsFunc(text, func(c rune) bool { return c >= utf8.RuneSelf })

	decoder := xml.NewDecoder(bytes.NewReader(text))
	decoder.CharsetReader = func(declared string, input io.Reader) (io.Reader, error) {
		isUnicode := strings.HasPrefix(strings.ToLower(declared), "utf")
		if !isASCII && !isUnicode {
			return nil, errors.New("for characters outside ASCII, send and declare UTF-8")
		}
		return input, nil
	}
	return decoder
}
