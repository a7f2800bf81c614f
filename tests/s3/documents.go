package s3

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"gostore/tests/suite"
)

// s3DocumentsAreBounded sends requests that grow sixfold in JSON, and the largest ordinary ones.
// Without a bound on what is stored, one client floods the index and the journal.
func s3DocumentsAreBounded(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	u := b.Owner(t, 0)
	const tooLarge = "400 InvalidRequest"

	u.Want(t, "200", "PUT ?lifecycle", longestRules("a"))
	u.Want(t, tooLarge, "PUT ?lifecycle", longestRules(">"))
	u.Want(t, "204", "DELETE ?lifecycle", "")

	padding := strings.Repeat("&", 12<<10)
	u.Want(t, "200", "PUT /key", "body", "X-Amz-Tagging", longestTags(), "X-Amz-Meta-A", padding[:2047])

	padded := []string{"X-Amz-Tagging", "a=b" + padding[:9990], "X-Amz-Meta-A", padding[:2047]}
	u.Want(t, tooLarge, "PUT /key", "body", padded...)
	u.Want(t, tooLarge, "PUT /copy", "", append(padded, "X-Amz-Copy-Source", b.Name+"/key",
		"X-Amz-Tagging-Directive", "REPLACE", "X-Amz-Metadata-Directive", "REPLACE")...)
	u.Want(t, tooLarge, "POST /key?uploads", "", padded...)
	u.Want(t, tooLarge, "POST /new?uploads", "", "If-None-Match", padding)

	// Only the last value of a key counts as user metadata, but the record has them all.
	native := b.nativeUser(t)
	tus := []string{"Tus-Resumable", "1.0.0", "Upload-Length", "0", "Upload-Metadata"}
	repeated := strings.Repeat(padding[:1024]+",", 12)
	native.Want(t, "201", "POST tus", "", append(tus, padding[:2048])...)
	native.Want(t, "400", "POST tus", "", append(tus, repeated)...)
}

// longestRules returns as many rules as S3 allows, with the longest IDs and prefixes.
func longestRules(character string) string {
	const format = "<Rule><ID>%0255d</ID><Status>Disabled</Status><Filter><Prefix>%s</Prefix></Filter>%s</Rule>"
	prefix := strings.Repeat(character, 1024)

	var rules []string
	for i := range 1000 {
		rules = append(rules, fmt.Sprintf(format, i, prefix, AfterADay))
	}
	return Configuration(rules...)
}

// longestTags returns a header with as many tags as S3 allows, with the longest keys and values.
func longestTags() string {
	tags := url.Values{}
	for i := range 10 {
		tags.Set(fmt.Sprintf("%0128d", i), strings.Repeat("é", 256))
	}
	return tags.Encode()
}
