package elastic

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
)

// A web page must not reach the metadata by pointing its own name to 127.0.0.1.
func TestForeignHostIsRefused(t *testing.T) {
	server, err := Listen("127.0.0.1:0", t.TempDir())
	require.NoError(t, err)
	defer server.Close()

	for _, test := range []struct {
		host   string
		status int
	}{
		{"page.example:9200", http.StatusForbidden},
		{"localhost:9200", http.StatusOK}, // so the first request has not created the index
	} {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodPut, server.URL()+"/index", nil)
		require.NoError(t, err)
		request.Host = test.host
		request.Close = true

		response, err := http.DefaultClient.Do(request)
		require.NoError(t, err)
		require.NoError(t, response.Body.Close())
		require.Equal(t, test.status, response.StatusCode, test.host)
	}
}
