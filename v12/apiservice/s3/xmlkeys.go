package s3

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"
)

// A key may have characters that XML does not allow, such as U+0001. Package xml writes U+FFFD
// instead, and that is another key. A client that continues a listing there skips the keys in
// between. So no key is ever changed, neither in a response nor in a request.

// listedKey is a key in a listing, or a part of one. As in S3, a character that XML does not allow
// becomes a reference such as &#x1;. A strict parser fails there, and its client asks again with
// encoding-type=url.
type listedKey string

// MarshalXML implements xml.Marshaler.
func (k listedKey) MarshalXML(encoder *xml.Encoder, start xml.StartElement) error {
	if isXMLText(string(k)) {
		return encoder.EncodeElement(string(k), start)
	}

	var escaped strings.Builder
	for _, c := range k {
		if isForbiddenInXML(c) || strings.ContainsRune("<>&\t\n\r", c) {
			fmt.Fprintf(&escaped, "&#x%x;", c)
		} else {
			escaped.WriteRune(c)
		}
	}

	content := struct {
		XML string `xml:",innerxml"`
	}{escaped.String()}
	return encoder.EncodeElement(content, start)
}

// echoedKey is the key or prefix of a request, repeated in its response. It is left out if XML does
// not allow it: the client knows it anyway, and could not ask for another encoding.
type echoedKey string

// MarshalXML implements xml.Marshaler.
func (k echoedKey) MarshalXML(encoder *xml.Encoder, start xml.StartElement) error {
	if !isXMLText(string(k)) {
		return nil
	}
	return encoder.EncodeElement(string(k), start)
}

// isXMLText reports whether XML 1.0 allows all characters of a text.
func isXMLText(text string) bool { return !strings.ContainsFunc(text, isForbiddenInXML) }

func isForbiddenInXML(c rune) bool {
	if c < ' ' {
		return !strings.ContainsRune("\t\n\r", c)
	}
	return c == '\uFFFE' || c == '\uFFFF'
}

// checkKeysInXML refuses a well-formed document if xml.Unmarshal would change a key or a prefix in
// it. The store would otherwise delete other objects than the client means.
func checkKeysInXML(content []byte) error {
	decoder := newXMLDecoder(content)
	inKey := false
	for {
		start := decoder.InputOffset()
		token, err := decoder.RawToken()
		if err != nil {
			return nil // the end of the document
		}

		switch token := token.(type) {
		case xml.StartElement:
			inKey = token.Name.Local == "Key" || token.Name.Local == "Prefix"
		case xml.EndElement:
			inKey = false
		case xml.CharData:
			if !inKey {
				continue
			}
			if err := checkDecodedKey(content[start:decoder.InputOffset()], token); err != nil {
				return err
			}
		}
	}
}

// replacementCharacter matches the ways to write U+FFFD in XML.
var replacementCharacter = regexp.MustCompile(`(?i)\x{FFFD}|&#x0*FFFD;|&#0*65533;`)

// checkDecodedKey returns an error if decoding has changed the text that a client has sent.
func checkDecodedKey(sent, decoded []byte) error {
	if bytes.ContainsRune(sent, '\r') {
		return refuse("MalformedXML", "XML turns the carriage return in %.200q into a line feed: write &#13;", sent)
	}

	// The decoder turns a reference to half of a surrogate pair into U+FFFD.
	count := bytes.Count(decoded, []byte(string(utf8.RuneError)))
	if count > 0 && count > len(replacementCharacter.FindAllIndex(sent, count)) {
		return refuse("MalformedXML", "%.200q refers to a surrogate: write the character in UTF-8", sent)
	}
	return nil
}
