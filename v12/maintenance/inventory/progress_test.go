package inventory

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/blobs/objectstream"
)

// A slow disk must not count as down: maintenance skips its empty lines.
func TestEmptyLinesAreProgress(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = fmt.Fprintf(w, "\n\n%064x.0\n\n%064x.0\n\n", 1, 2)
	}))
	defer server.Close()

	addresses := []string{server.Listener.Addr().String()}
	lists := openLists(t.Context(), objectstream.NewClient(nil), addresses, Start)
	defer closeLists(lists)

	require.Len(t, takePage(lists, Start, End).Blobs, 2)
	require.Equal(t, io.EOF, lists[0].err)
}
