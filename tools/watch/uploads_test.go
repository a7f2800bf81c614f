package watch

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestUploads finds the upload in progress among records in any order.
func TestUploads(t *testing.T) {
	var records []record
	require.NoError(t, json.Unmarshal([]byte(`[
		{"upload": "bb", "number": 2, "object": {"name": "complete", "size": 5, "version": 1}},
		{"upload": "cc", "number": 1, "ended": true},
		{"upload": "aa", "number": 2, "offset": 0, "blob": "ab:500"},
		{"upload": "aa", "number": 1, "offset": 0, "blob": "ab:300"},
		{"upload": "dd", "number": 7, "offset": 60, "blob": "ab:10"},
		{"upload": "bb", "number": 1, "offset": 0, "blob": "ab:5"},
		{"upload": "cc", "number": 0, "object": {"name": "ended", "size": 5}},
		{"upload": "bb", "number": 0, "object": {"name": "complete", "size": 5}},
		{"upload": "aa", "number": 0, "object": {"name": "film", "size": 900}}
	]`), &records))
	require.Equal(t, []upload{{ID: "aa", Name: "film", Size: 900, Offset: 500}}, underWay(records))
	require.Equal(t, []upload{}, underWay(nil))
}
