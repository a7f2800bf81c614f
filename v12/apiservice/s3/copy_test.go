package s3

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
)

// TestDatesOfSource checks that only a valid date can prevent a copy.
func TestDatesOfSource(t *testing.T) {
	const before, stored = "Sun, 01 Mar 2026 10:00:00 GMT", "Sun, 01 Mar 2026 10:00:01 GMT"
	m := es.Metadata{Hash: "hash", Headers: map[string]string{"Last-Modified": stored}}
	for condition, refused := range map[string]string{"Modified-Since": stored, "Unmodified-Since": before} {
		for _, date := range []string{before, stored, "yesterday"} {
			err := checkSourceConditions(http.Header{"X-Amz-Copy-Source-If-" + condition: {date}}, m)
			require.Equal(t, date == refused, err != nil, "%s: %s", condition, date)
		}
	}
}
