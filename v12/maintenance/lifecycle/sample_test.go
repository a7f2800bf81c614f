package lifecycle

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/tenants/buckets"
	"gostore/tools/gate"
)

// TestUploadBehindEmptyPages pretends that the index is large, and that its sample has uploads
// that no longer exist. If an empty page ended the list of uploads, an open one would lose its
// parts.
func TestUploadBehindEmptyPages(t *testing.T) {
	const largeIndex = `{"indices":{"metadata":{"shards":{"0":[{"routing":{"primary":true},
		"seq_no":{"max_seq_no":100000},"commit":{"user_data":{"history_uuid":"any"}}}]}}}}`
	var hits []string
	for i := range 6 {
		hits = append(hits, fmt.Sprintf(`{"sort":["\u0000uploads/ended/%d",1]}`, i))
	}

	var sampled atomic.Bool
	proxyURL, setFault := gate.HTTP(t, startIndex(t))
	setFault(func(r *http.Request, body string) (int, string) {
		if strings.Contains(r.URL.Path, "/_stats") {
			return http.StatusOK, largeIndex
		}
		if strings.Contains(body, `"terms":{"_seq_no"`) {
			sampled.Store(true)
			return http.StatusOK, `{"hits":{"hits":[` + strings.Join(hits, ",") + `]}}`
		}
		return 0, ""
	})

	sw := newTestSweeperAt(t, proxyURL)
	sw.add(buckets.UploadsPrefix+"photos/film"+buckets.IDSeparator+"id", "null:1")
	sw.add(buckets.PartName("id", 1), "null:1")

	require.NoError(t, sw.Sweep(t.Context()))
	require.True(t, sampled.Load())
	require.Equal(t, "null", sw.historyOf(buckets.PartName("id", 1)))
}
