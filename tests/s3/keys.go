package s3

import (
	"encoding/xml"
	"fmt"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
)

func keyTests() []suite.Test {
	return []suite.Test{
		{Name: "S3ListingKeepsKeys", Run: s3ListingKeepsKeys},
		{Name: "S3OddMarkers", Run: s3OddMarkers},
		{Name: "S3OddKeysStayParsable", Run: s3OddKeysStayParsable},
		{Name: "S3DeletesOnlyNamedKeys", Run: s3DeletesOnlyNamedKeys},
	}
}

// oddKeys returns sorted keys, most with a character that XML forbids or changes.
func oddKeys() []string {
	return []string{
		"x\x01<&>\r\n\t/y", "x\x01y", "x\x02y", "x\ry", "x\x1f/y", "x&#x1;", "xa", "xb", "xé", "x\uFFFDy", "x\uFFFE",
		"x\uFFFF/y", "x🐈",
	}
}

func pathOf(key string) string { return "/" + strings.ReplaceAll(url.PathEscape(key), "%2F", "/") }

// laxTexts returns the texts that follow a pattern for start tags. Unlike package xml, it accepts references such as &#x1;.
func laxTexts(got suite.Answer, tags string) (texts []string) {
	reference := regexp.MustCompile(`&#x[0-9a-fA-F]+;|&amp;`)
	for _, found := range regexp.MustCompile(tags+"([^<]*)").FindAllSubmatch(got.Body, -1) {
		texts = append(texts, reference.ReplaceAllStringFunc(string(found[1]), func(text string) string {
			c, err := strconv.ParseInt(strings.Trim(text, "&#x;"), 16, 32)
			if err != nil {
				return "&"
			}
			return string(rune(c))
		}))
	}
	return texts
}

// s3ListingKeepsKeys follows each kind of listing, one key at a time and without an encoding. If a name came back changed,
// the next page would begin at the wrong key, and a restore would miss files.
func s3ListingKeepsKeys(t *testing.T, s *suite.Store) {
	u := NewVersionedBucket(t, s).Owner(t, 0)
	var folded []string
	for _, key := range oddKeys() {
		u.Want(t, "200", "PUT "+pathOf(key), "body")
		u.Want(t, "200", "POST "+pathOf(key)+"?uploads", "")
		folded = append(folded, strings.SplitAfter(key, "/")[0])
	}

	for _, listing := range []struct{ query, next, parameter string }{
		{"max-keys=1", "NextMarker", "marker"},
		{"max-keys=1&list-type=2", "NextContinuationToken", "continuation-token"},
		{"max-keys=1&versions", "NextKeyMarker", "key-marker"},
		{"max-uploads=1&uploads", "NextKeyMarker", "key-marker"},
	} {
		for delimiter, want := range map[string][]string{"": oddKeys(), "/": folded} {
			var listed []string
			for marker := []string{""}; len(marker) > 0 && len(listed) <= len(want); {
				page := u.Want(t, "200", fmt.Sprintf("GET ?%s&delimiter=%s&%s=%s",
					listing.query, delimiter, listing.parameter, url.QueryEscape(marker[0])), "")
				listed = append(listed, laxTexts(page, "(?:<Key>|<CommonPrefixes><Prefix>)")...)
				marker = laxTexts(page, "<"+listing.next+">")
			}
			require.Equal(t, want, listed, "%s with the delimiter %q", listing.query, delimiter)
		}
	}

	u.Want(t, "204", "DELETE /x%02y", "")
	page := u.Want(t, "200", "GET ?versions&prefix=x%02&delimiter=%03&key-marker=x%01", "")
	for _, element := range []string{"<Prefix>x&#x2;<", "<Delimiter>&#x3;<", "<KeyMarker>x&#x1;<"} {
		require.Contains(t, string(page.Body), element)
	}
	require.Equal(t, []string{"x\x02y", "x\x02y"}, laxTexts(page, "<Key>"), "a delete marker and a version")
}

// s3OddMarkers lists from markers that are not UTF-8. The keys whose bytes sort after the marker must follow.
func s3OddMarkers(t *testing.T, s *suite.Store) {
	u := NewBucket(t, s).Owner(t, 0)
	keys := []string{"xa", "xé", "x猫", "x\uE000", "x\uFFFD", "x🐈", "y"}
	for _, key := range keys {
		u.Want(t, "200", "PUT "+pathOf(key), "body")
	}

	for _, marker := range []string{"x\x80", "x\xc3", "x\xe7\x8c", "x\xed\xa0\x80", "x\xf0", "x\xff", "xé\xff", "\xff"} {
		var want []string
		for _, key := range keys {
			if key > marker {
				want = append(want, key)
			}
		}
		page := u.Want(t, "200", "GET ?marker="+url.QueryEscape(marker), "")
		require.Equal(t, want, laxTexts(page, "<Key>"), "%q", marker)
	}
}

// s3OddKeysStayParsable uploads a key that XML forbids. A client cannot ask for these responses in another encoding, so
// they must be valid XML, and must not name another key.
func s3OddKeysStayParsable(t *testing.T, s *suite.Store) {
	u := NewBucket(t, s).Owner(t, 0)
	upload, parts := BeginUpload(t, u, "/x%01y", "body")
	for _, got := range []suite.Answer{
		u.Want(t, "404 NoSuchKey", "GET /x%01y", ""),
		u.Want(t, "200", "POST /x%01y?uploads", ""),
		u.Want(t, "200", "GET "+upload, ""),
		u.Want(t, "200", "POST "+upload, parts),
	} {
		var parsed struct{ Key *string }
		require.NoError(t, xml.Unmarshal(got.Body, &parsed), "%s", got.Body)
		require.Nil(t, parsed.Key, "%s", got.Body)
	}
	require.Equal(t, "x&#xD;y", Field(u.Want(t, "200", "POST /x%0Dy?uploads", ""), "Key"))
}

// s3DeletesOnlyNamedKeys sends keys to DeleteObjects that a parser of XML turns into other keys. Those must stay.
func s3DeletesOnlyNamedKeys(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	u := b.Owner(t, 0)
	deleteKey := func(want, key string) {
		u.Want(t, want, "POST ?delete", "<Delete>\r\n<Object><Key>"+key+"</Key>\r\n</Object></Delete>")
	}
	for _, key := range []string{"x\ny", "x\ry", "x\uFFFDy"} {
		u.Want(t, "200", "PUT "+pathOf(key), "body")
	}

	for _, key := range []string{
		"x\ry", "x\r\ny", "<![CDATA[x\ry]]>", "x&#xD800;y", "x&#57343;y", "x&#x1;y", "x\x01y", "x\xffy", "x\uFFFFy",
	} {
		deleteKey("400 MalformedXML", key)
	}
	deleteKey("200", "x&#13;y")
	b.RequireBody(t, "x\ry", "")
	b.RequireBody(t, "x\ny", "body")
	b.RequireBody(t, "x\uFFFDy", "body")

	for _, key := range []string{"x\uFFFDy", "x&#xfffd;y", "x&#65533;y"} {
		deleteKey("200", key)
	}
	b.RequireBody(t, "x\uFFFDy", "")
}
