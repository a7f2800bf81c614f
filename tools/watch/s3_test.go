package watch

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestMultipart checks that the page shows only the uploads that have not ended.
func TestMultipart(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = fmt.Fprint(w, `{"hits": {"hits": [
			{"_source": {"name": "\u0000uploads/b/ended\u0000\u0000x", "version": 2}},
			{"_source": {"name": "\u0000uploads/b/ended\u0000\u0000x", "version": 1}},
			{"_source": {"name": "\u0000uploads/b/key\u0000\u0000y", "version": 1}}]}}`)
	}))
	defer server.Close()
	require.Equal(t, []string{"b/key"}, multipart(t.Context(), server.Client(), server.URL))
}
