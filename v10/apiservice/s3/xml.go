package s3

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"io"
	"strings"
)

// xmlBody is a pointer to a struct that embeds unknownXML.
type xmlBody interface {
	refuseUnknown() error
}

// decodeXML decodes a client's document into target.
func decodeXML(document []byte, target xmlBody) error {
	content, err := decodeText(document)
	if err != nil {
		return errMalformedXML(err)
	}

	if err := checkXML(content); err != nil {
		return err
	}
	if err := checkKeysInXML(content); err != nil {
		return err
	}
	if err := newXMLDecoder(content).Decode(target); err != nil {
		return errMalformedXML(err)
	}
	return target.refuseUnknown()
}

const (
	// textlessElements have only elements in them, but no struct that collects text.
	textlessElements = "Part"

	// repeatedElements may occur more than once in their parent.
	repeatedElements = "Object Part"

	// A tiny element or attribute needs far more memory than bytes. These limits are well above any
	// valid body.
	maxXMLDepth    = 8
	maxXMLChildren = 2 * maxParts
	maxXMLTagSize  = 64 << 10 // bytes, including the text after the tag
)

// checkXML refuses what xml.Unmarshal would silently drop: a second root, all but the last of a
// repeated element, an element where it expects text, and all that checkToken refuses.
// A deletion that lost its version ID in this way would delete the object instead.
func checkXML(content []byte) error {
	// The decoder collects all attributes of a tag before it returns.
	for tag := range bytes.SplitSeq(content, []byte("<")) {
		if len(tag) > maxXMLTagSize {
			return refuse("MalformedXML", "an element is longer than %d bytes", maxXMLTagSize)
		}
	}

	decoder := newXMLDecoder(content)
	return checkChildren(decoder, "", 0)
}

// checkChildren reads to the end of the element parent. The document has depth 0, and its root 1.
func checkChildren(decoder *xml.Decoder, parent string, depth int) error {
	seen := map[string]bool{}
	for count := 1; ; count++ {
		name, err := nextChild(decoder, parent)
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return errMalformedXML(err)
		}

		switch {
		case depth == 0 && count > 1:
			return refuse("MalformedXML", "there is a second root element, %.80s", name)
		case depth >= maxXMLDepth || count > maxXMLChildren:
			return refuse("MalformedXML", "%.80s has too many elements, or is nested too deeply", parent)
		case name == "Tags": // of a new bucket
			return errOnlyInChapter12("tags")
		case depth > 1 && !mayContain(parent, name):
			return refuse("NotImplemented", "the element %.80s is not supported with %.80s in it", parent, name)
		case seen[name] && !listHas(repeatedElements, name):
			return refuse("MalformedXML", "the element %.80s is repeated", name)
		}
		seen[name] = true

		if err := checkChildren(decoder, name, depth+1); err != nil {
			return err
		}
	}
}

// mayContain reports whether an element below the root may have this child.
func mayContain(parent, child string) bool {
	switch parent {
	case "Object":
		return true // its struct collects unknown elements, like that of the root
	case "Part":
		// A client that resumes an upload may copy whole entries from the list of its parts.
		return listHas("PartNumber ETag Size LastModified", child) || strings.HasPrefix(child, "Checksum")
	default:
		return false
	}
}

// nextChild reads the next start tag in the element parent, and returns its name. It returns io.EOF
// at the end of parent. The document itself is the parent "".
func nextChild(decoder *xml.Decoder, parent string) (string, error) {
	for {
		token, err := decoder.Token()
		if err != nil {
			return "", err
		}
		if err := checkToken(token, parent); err != nil {
			return "", err
		}

		switch tag := token.(type) {
		case xml.StartElement:
			return tag.Name.Local, nil
		case xml.EndElement:
			return "", io.EOF
		}
	}
}

// checkToken returns an error if a token in parent says something that no field would receive.
func checkToken(token xml.Token, parent string) error {
	switch token := token.(type) {
	case xml.StartElement:
		for _, attribute := range token.Attr {
			if !isAboutSchema(attribute.Name) {
				return fmt.Errorf("%.40s has the attribute %.40s: write an element instead",
					token.Name.Local, attribute.Name.Local)
			}
		}
	case xml.CharData:
		text := bytes.Trim(token, " \t\r\n")
		if len(text) == 0 {
			return nil
		}
		if parent == "" || listHas(textlessElements, parent) {
			return fmt.Errorf("%.80q is not inside an element that takes text", text)
		}
	case xml.ProcInst:
		if token.Target != "xml" || parent != "" {
			return fmt.Errorf("<?%.40s?> is not supported", token.Target)
		}
	case xml.Directive:
		return fmt.Errorf("<!%.40s> is not supported", token)
	}
	return nil
}

// isAboutSchema reports whether an attribute is one that XML libraries add by themselves. For
// example, minio-dotnet marks an element without a value as xsi:nil.
func isAboutSchema(attribute xml.Name) bool {
	switch attribute.Space {
	case "":
		return attribute.Local == "xmlns"
	case "xmlns":
		return true
	case "http://www.w3.org/2001/XMLSchema-instance":
		return listHas("nil type schemaLocation noNamespaceSchemaLocation", attribute.Local)
	}
	return false
}

func errMalformedXML(err error) error {
	if err == io.EOF {
		return refuse("MalformedXML", "the body is empty, or has no XML element")
	}
	if strings.Contains(err.Error(), "illegal character code") {
		return refuse("MalformedXML", "%.200v: delete a key with such a character by a DELETE of its own", err)
	}
	return refuse("MalformedXML", "this is not the XML that is expected: %.200v", err)
}
