package s3

import (
	"bytes"
	"encoding/xml"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/chapter11/es"
)

// FuzzXML reads a document as each kind of body. What is accepted must have the values that the
// client wrote. Otherwise the store may delete other objects than the client meant.
func FuzzXML(f *testing.F) {
	for _, seed := range []string{
		"<Status>Enabled</Status><MfaDelete>Disabled</MfaDelete>",
		"<LocationConstraint>eu</LocationConstraint>",
		"<Quiet>true</Quiet><Object><Key>a&amp;<![CDATA[<]]><!-- -->b</Key><VersionId>1</VersionId></Object>",
		"<Part><PartNumber>1</PartNumber><ETag>&#34;ab&#34;</ETag><ChecksumCRC32/></Part>",

		// xml.Unmarshal drops a part of these.
		"<Object><Key>a</Key><VersionId><ID>1</ID></VersionId></Object>",
		"<Object><Key>a</Key><Key>b</Key></Object>",
		"<Status>Suspended</Status></Body><Body><Status>Enabled</Status>",

		"<" + strings.Repeat("a", 5000) + ">", // its error quotes the name
	} {
		f.Add([]byte(`<Body xmlns="` + namespace + `">` + seed + "</Body>"))
	}

	f.Fuzz(func(t *testing.T, content []byte) {
		requireClientError(t, tryVersioning(t, content))
		requireClientError(t, tryCreateBucket(t, content))
		requireClientError(t, tryDeleteObjects(t, content))
		requireClientError(t, tryCompleteUpload(t, content))
	})
}

// requireClientError requires that err is nil, or blames the request in a message that fits a log.
func requireClientError(t *testing.T, err error) {
	if err == nil {
		return
	}

	s3Err, status := toS3Error(err)
	require.True(t, status < 500 || status == http.StatusNotImplemented, "status %d for %v", status, err)
	require.Less(t, len(s3Err.Message), 5000, "the error quotes its input without a limit")
}

func tryVersioning(t *testing.T, content []byte) error {
	var body versioningBody
	if err := decodeXML(content, &body); err != nil {
		return err
	}

	requireTexts(t, content, "Status", body.Status)
	requireTexts(t, content, "MfaDelete", body.MfaDelete)
	return nil
}

func tryCreateBucket(t *testing.T, content []byte) error {
	var body createBucketBody
	if err := decodeXML(content, &body); err != nil {
		return err
	}

	requireTexts(t, content, "LocationConstraint", body.LocationConstraint)
	return nil
}

func tryDeleteObjects(t *testing.T, content []byte) error {
	var body deleteObjectsBody
	if err := decodeXML(content, &body); err != nil {
		return err
	}

	var keys, versions []string
	for _, object := range body.Objects {
		keys = append(keys, object.Key)
		versions = append(versions, object.VersionId)
	}

	requireTexts(t, content, "Object/Key", keys...)
	requireTexts(t, content, "Object/VersionId", versions...)
	return nil
}

func tryCompleteUpload(t *testing.T, content []byte) error {
	var body completeUploadBody
	if err := decodeXML(content, &body); err != nil {
		return err
	}

	var etags []string
	for _, part := range body.Parts {
		etags = append(etags, part.ETag)
	}
	requireTexts(t, content, "Part/ETag", etags...)

	stored := es.Metadata{Size: minPartSize, Headers: map[string]string{"Etag": `"ab"`}}
	parts, err := selectParts(body.Parts, map[int]es.Metadata{1: stored})
	if err != nil {
		return err
	}
	require.Equal(t, []es.Metadata{stored}, parts, "the upload has only one part")
	return nil
}

// requireTexts requires that the decoded values are all the text that the document has at a path.
func requireTexts(t *testing.T, content []byte, path string, decoded ...string) {
	require.Equal(t, textAt(content, path), strings.Join(decoded, ""), "%s is not what the client wrote", path)
}

// textAt joins all text in and below the elements at a path, which begins below the root.
func textAt(content []byte, path string) string {
	want := strings.Split(path, "/")
	decoder := xml.NewDecoder(bytes.NewReader(content))

	var open []string
	var text strings.Builder
	for {
		token, err := decoder.Token()
		if err != nil {
			return text.String()
		}

		switch token := token.(type) {
		case xml.StartElement:
			open = append(open, token.Name.Local)
		case xml.EndElement:
			open = open[:len(open)-1]
		case xml.CharData:
			if len(open) > len(want) && slices.Equal(open[1:1+len(want)], want) {
				text.Write(token)
			}
		}
	}
}

// TestXMLOfTinyElements checks that such a body needs no more memory than its request has taken from
// the budget. The fuzzer makes no inputs of this size.
func TestXMLOfTinyElements(t *testing.T) {
	for _, element := range []string{"<a/>", "<a>", "<Object/>", "<Object>"} {
		content := []byte("<Body>" + strings.Repeat(element, maxXMLSize/len(element)) + "</Body>")

		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		err := decodeXML(content, &deleteObjectsBody{})
		runtime.ReadMemStats(&after)

		require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(memoryPerXMLByte*maxXMLSize), element)
		require.Error(t, err, element)
	}
}

func TestXMLOfManyAttributes(t *testing.T) {
	content := []byte("<Body" + strings.Repeat(` a=">"`, maxXMLSize/8) + "/>")
	require.ErrorContains(t, decodeXML(content, &deleteObjectsBody{}), "is longer than")
}

func TestXMLOfParts(t *testing.T) {
	decodePart := func(extra string) error {
		content := "<Body><Part><PartNumber>1</PartNumber><ETag>ab</ETag>" + extra + "</Part></Body>"
		return decodeXML([]byte(content), &completeUploadBody{})
	}

	require.NoError(t, decodePart("<ChecksumCRC32>AAAAAA==</ChecksumCRC32>"))
	require.NoError(t, decodePart("<Size>5</Size><LastModified>2026-01-01T00:00:00Z</LastModified>"))
	require.ErrorContains(t, decodePart("<checksumCRC32>AAAAAA==</checksumCRC32>"), "is not supported")
}

// TestXMLDropsNothing puts a version ID where xml.Unmarshal does not look. If that is accepted, the
// store deletes the object instead of the version.
func TestXMLDropsNothing(t *testing.T) {
	const (
		object = "<Object><Key>a</Key></Object>"
		xsi    = `xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"`
	)

	for _, content := range []string{
		`<Delete><Object VersionId="1"><Key>a</Key></Object></Delete>`,
		`<Delete><Object><Key VersionId="1">a</Key></Object></Delete>`,
		`<Delete VersionId="1">` + object + "</Delete>",
		`<Delete xmlns:s3="` + namespace + `" s3:VersionId="1">` + object + "</Delete>",
		"<Delete " + xsi + ` xsi:VersionId="1">` + object + "</Delete>",
		`<Delete type="1">` + object + "</Delete>",
		"<Delete><Object><Key>a</Key><?VersionId 1?></Object></Delete>",
		"<Delete><Object><Key>a</Key><!VersionId 1></Object></Delete>",
		`<!DOCTYPE Delete [<!ATTLIST Object VersionId CDATA "1">]><Delete>` + object + "</Delete>",
		"VersionId=1<Delete>" + object + "</Delete>",
		"<Delete>" + object + "</Delete>VersionId=1",
	} {
		err := decodeXML([]byte(content), &deleteObjectsBody{})
		assert.True(t, hasCode(err, "MalformedXML"), "%s: %v", content, err)
	}

	parts := "<CompleteMultipartUpload><Part>AAAAAA==<ETag>ab</ETag></Part></CompleteMultipartUpload>"
	assert.True(t, hasCode(decodeXML([]byte(parts), &completeUploadBody{}), "MalformedXML"))

	for _, content := range []string{
		"\uFEFF" + xml.Header + "<Delete>\r\n\t<!-- a comment -->" + object + "</Delete>\n",
		`<Delete xmlns="` + namespace + `"><Object xmlns=""><Key>a</Key></Object></Delete>`,
		"<Delete " + xsi + `><Object><Key>a</Key><VersionId xsi:nil="true"/></Object></Delete>`,
	} {
		assert.NoError(t, decodeXML([]byte(content), &deleteObjectsBody{}), content)
	}
}
