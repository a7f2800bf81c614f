package s3

import (
	"bytes"
	"encoding/json"
	"encoding/xml"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/chapter12/tenants/buckets"
)

// FuzzXML reads a document as each kind of body. What is accepted must have the values that the
// client wrote. Otherwise the store may delete other objects than the client meant.
func FuzzXML(f *testing.F) {
	const rule = "<ID>a</ID><Status>Enabled</Status><Expiration><Days>1</Days></Expiration>"
	roots := []string{
		"VersioningConfiguration", "CreateBucketConfiguration", "Tagging", "Delete", "CompleteMultipartUpload",
		"LifecycleConfiguration",
	}

	for _, seed := range []string{
		"<Status>Enabled</Status><MfaDelete>Disabled</MfaDelete>",
		"<LocationConstraint>eu</LocationConstraint><Tags><Tag><Key>a</Key><Value>b</Value></Tag></Tags>",
		"<TagSet><Tag><Key>a</Key><Value>猫 +=</Value></Tag><Tag><Key>b</Key><Value/></Tag></TagSet>",
		"<Quiet>true</Quiet><Object><Key>a&amp;<![CDATA[<]]><!-- -->b</Key><VersionId>1</VersionId></Object>",
		"<Part><PartNumber>1</PartNumber><ETag>&#34;ab&#34;</ETag><ChecksumCRC32/></Part>",
		"<Rule>" + rule + "<Filter><Prefix>logs/</Prefix></Filter></Rule>",
		"<Rule>" + rule + "<Prefix>logs/</Prefix><NoncurrentVersionExpiration><NoncurrentDays>2</NoncurrentDays>" +
			"</NoncurrentVersionExpiration><AbortIncompleteMultipartUpload>" +
			"<DaysAfterInitiation>3</DaysAfterInitiation></AbortIncompleteMultipartUpload></Rule>",

		// xml.Unmarshal drops a part of these.
		"<Rule>" + rule + "<Filter><Prefix><Value>logs/</Value></Prefix></Filter></Rule>",
		"<Rule>" + rule + "<Filter><Prefix>logs/</Prefix></Filter><Filter><Prefix/></Filter></Rule>",
		"<Object><Key>a</Key><VersionId><ID>1</ID></VersionId></Object>",
		"<Object><Key>a</Key><Key>b</Key></Object>",
		"<Status>Suspended</Status></Body><Body><Status>Enabled</Status>",

		"<" + strings.Repeat("a", 5000) + ">", // its error quotes the name
	} {
		for _, root := range roots {
			document := `<Body xmlns="` + namespace + `">` + seed + "</Body>"
			f.Add([]byte(strings.ReplaceAll(document, "Body", root)))
		}
	}

	f.Fuzz(func(t *testing.T, content []byte) {
		requireClientError(t, tryVersioning(t, content))
		requireClientError(t, tryCreateBucket(t, content))
		requireClientError(t, tryTags(t, content))
		requireClientError(t, tryDeleteObjects(t, content))
		requireClientError(t, tryCompleteUpload(t, content))
		requireClientError(t, tryLifecycle(t, content))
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

	requireTags(t, content, "Tags", body.Tags)
	return checkTags(body.Tags, maxBucketTags)
}

func tryTags(t *testing.T, content []byte) error {
	var body tagBody
	if err := decodeXML(content, &body); err != nil {
		return err
	}
	if body.TagSet == nil {
		return nil
	}

	tags := body.TagSet.Tags
	requireTags(t, content, "TagSet", tags)
	if err := checkTags(tags, maxObjectTags); err != nil {
		return err
	}

	stored, err := parseTags(formatTags(tags))
	require.NoError(t, err, "accepted tags cannot be read back")
	require.ElementsMatch(t, tags, stored)
	return nil
}

func requireTags(t *testing.T, content []byte, parent string, tags []buckets.Tag) {
	var keys, values []string
	for _, tag := range tags {
		keys = append(keys, tag.Key)
		values = append(values, tag.Value)
	}

	requireTexts(t, content, parent+"/Tag/Key", keys...)
	requireTexts(t, content, parent+"/Tag/Value", values...)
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

func tryLifecycle(t *testing.T, content []byte) error {
	var body lifecycleBody
	if err := decodeXML(content, &body); err != nil {
		return err
	}
	if err := checkAndNameRules(body.Rules); err != nil {
		return err
	}

	// The rules are stored as JSON, and a GET returns them as XML.
	document, err := json.Marshal(body.Rules)
	require.NoError(t, err)
	var result lifecycleResult
	require.NoError(t, json.Unmarshal(document, &result.Rules))
	returned := []byte(encodeXML(result))

	for _, path := range []string{"Rule/Status", "Rule/Prefix", "Rule/Filter/Prefix"} {
		requireTexts(t, content, path, textAt(returned, path))
	}

	var again lifecycleBody
	require.NoError(t, decodeXML(returned, &again), "a client cannot PUT what a GET returns")
	require.NoError(t, checkAndNameRules(again.Rules), "a client cannot PUT what a GET returns")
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
	for _, element := range []string{"<a/>", "<a>", "<Rule/>", "<Rule>"} {
		elements := strings.Repeat(element, maxXMLSize/len(element))
		content := []byte("<LifecycleConfiguration>" + elements + "</LifecycleConfiguration>")

		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		err := decodeXML(content, &lifecycleBody{})
		runtime.ReadMemStats(&after)

		require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(memoryPerXMLByte*maxXMLSize), element)
		require.Error(t, err, element)
	}
}

func TestXMLOfManyAttributes(t *testing.T) {
	content := []byte("<Body" + strings.Repeat(` a=">"`, maxXMLSize/8) + "/>")
	require.ErrorContains(t, decodeXML(content, &lifecycleBody{}), "is longer than")
}

func TestXMLOfMisspelledTags(t *testing.T) {
	for _, tag := range []string{
		"<Tag><Key>a</Key><value>b</value></Tag>",
		"<tag><Key>a</Key><Value>b</Value></tag>",
	} {
		content := []byte("<CreateBucketConfiguration><Tags>" + tag + "</Tags></CreateBucketConfiguration>")
		require.ErrorContains(t, decodeXML(content, &createBucketBody{}), "is not supported", tag)
	}
}

func TestXMLOfParts(t *testing.T) {
	decodePart := func(extra string) error {
		part := "<Part><PartNumber>1</PartNumber><ETag>ab</ETag>" + extra + "</Part>"
		content := "<CompleteMultipartUpload>" + part + "</CompleteMultipartUpload>"
		return decodeXML([]byte(content), &completeUploadBody{})
	}

	require.NoError(t, decodePart("<ChecksumCRC32>AAAAAA==</ChecksumCRC32>"))
	require.NoError(t, decodePart("<Size>5</Size><LastModified>2026-01-01T00:00:00Z</LastModified>"))
	require.ErrorContains(t, decodePart("<checksumCRC32>AAAAAA==</checksumCRC32>"), "is not supported")
}

// TestRootsOfClients checks the roots that real clients send instead of the documented ones.
func TestRootsOfClients(t *testing.T) {
	for root, body := range map[string]xmlBody{
		"ObjectLockRetention":           &retentionBody{},
		"ObjectLockLegalHold":           &holdBody{},
		"BucketLifecycleConfiguration":  &lifecycleBody{},
		"CreateBucketConstraint":        &createBucketBody{},
		"CompletedMultipartUpload":      &completeUploadBody{},
		"MultipartUpload":               &completeUploadBody{},
		"CompleteMultipartUploadResult": &completeUploadBody{},
	} {
		require.NoError(t, decodeXML([]byte(`<?xml version="1.0"?><`+root+"/>"), body), root)
		require.NoError(t, decodeXML([]byte("<s3:"+root+` xmlns:s3="`+namespace+`"/>`), body), root)
		require.ErrorContains(t, decodeXML([]byte("<"+root+"/>"), &tagBody{}), "must be Tagging, not "+root)
	}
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

// TestXMLOfRulesAndTags checks the bodies with rules and tags. A rule without its prefix
// would expire the whole bucket.
func TestXMLOfRulesAndTags(t *testing.T) {
	const rule = `<Filter Prefix="tmp/"/><Status>Enabled</Status><Expiration><Days>1</Days></Expiration>`

	for content, body := range map[string]xmlBody{
		"<LifecycleConfiguration><Rule>" + rule + "</Rule></LifecycleConfiguration>": &lifecycleBody{},
		"<CreateBucketConfiguration><Tags>a=b</Tags></CreateBucketConfiguration>":    &createBucketBody{},
		"<Tagging><TagSet><Tag><Key>a</Key>b</Tag></TagSet></Tagging>":               &tagBody{},
		`<Retention Mode="COMPLIANCE"/>`:                                             &retentionBody{},
	} {
		err := decodeXML([]byte(content), body)
		assert.True(t, hasCode(err, "MalformedXML"), "%s: %v", content, err)
	}
}
