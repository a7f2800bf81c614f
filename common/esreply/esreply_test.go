package esreply_test

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"

	"gostore/common/esreply"
)

// server sends the same response to every request.
type server struct {
	status int
	body   io.Reader
}

func (s server) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: s.status, Body: io.NopCloser(s.body)}, nil
}

type reply struct {
	status int
	body   string
}

func TestOwnResponsesPass(t *testing.T) {
	for _, r := range []reply{
		{200, `{}`},
		{201, `{"_index":"metadata","_id":"x_1","result":"created"}`},
		{404, `{"_index":"metadata","_id":"x_1","found":false}`},
		{404, `{"error":{"type":"index_not_found_exception"},"status":404}`},
		{404, `{"succeeded":true,"num_freed":0}`},
		{409, `{"error":{"type":"version_conflict_engine_exception"},"status":409}`},
		{401, "Unauthorized"},
		{413, ""},
	} {
		response, err := esreply.RoundTrip(server{r.status, strings.NewReader(r.body)}, nil)
		require.NoError(t, err, r)

		body, err := io.ReadAll(response.Body)
		require.NoError(t, err)
		require.Equal(t, r.body, string(body))
		require.NoError(t, response.Body.Close())
	}
}

func TestForeignResponsesFail(t *testing.T) {
	for _, r := range []reply{
		{200, "<html>Sign in</html>"},
		{200, "OK"},
		{204, ""},
		{301, ""},
		{302, `{"found":false}`},
		{404, ""},
		{404, "404 page not found\n"},
		{404, "<html>404 Not Found</html>"},
		{404, `{"message":"no Route matched with those values"}`},
		{404, `{"status":404,"error":"Not Found"}`},
		{404, `{"error":{"code":404,"type":"not_found"}}`},
		{404, `null`},
		{409, `{"message":"conflict"}`},
	} {
		_, err := esreply.RoundTrip(server{r.status, strings.NewReader(r.body)}, nil)
		require.ErrorIs(t, err, esreply.ErrForeign, r)
	}
}

// TestBrokenBody checks that a broken connection is not blamed on a proxy.
func TestBrokenBody(t *testing.T) {
	for _, status := range []int{200, 404} {
		_, err := esreply.RoundTrip(server{status, iotest.ErrReader(io.ErrUnexpectedEOF)}, nil)
		require.ErrorIs(t, err, io.ErrUnexpectedEOF)
	}
}
