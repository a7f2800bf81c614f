package protocol

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
)

// TestDateConditions checks that a date counts only if it is valid, and if the request has no ETag to compare instead.
func TestDateConditions(t *testing.T) {
	const before, modified = "Mon, 02 Jan 2006 15:04:04 GMT", "Mon, 02 Jan 2006 15:04:05 GMT"
	m := es.Metadata{Hash: "hash", Headers: map[string]string{"Last-Modified": modified}}
	for _, test := range []struct {
		header http.Header
		want   error
	}{
		{http.Header{"If-Modified-Since": {before}}, nil},
		{http.Header{"If-Modified-Since": {modified}}, errNotModified},
		{http.Header{"If-Modified-Since": {"yesterday"}}, nil},
		{http.Header{"If-Modified-Since": {modified}, "If-None-Match": {`"other"`}}, nil},
		{http.Header{"If-Unmodified-Since": {before}}, errModified},
		{http.Header{"If-Unmodified-Since": {modified}}, nil},
		{http.Header{"If-Unmodified-Since": {"yesterday"}}, nil},
		{http.Header{"If-Unmodified-Since": {before}, "If-Match": {`"hash"`}}, nil},
	} {
		require.Equal(t, test.want, CheckConditions(test.header, m), test.header)
	}
}
