package app

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestOnlyAnAnswerIsYes checks that a response that ends early, or comes from another program, is a no.
func TestOnlyAnAnswerIsYes(t *testing.T) {
	const yes = "^half\nyes.*\nmind\n$"
	for response, want := range map[string]string{
		`{"progress": "half"} {"progress": "half"} {"answer": {"notes": ["mind"]}}`: yes,

		`{"answer": {"reasons": ["full"]}}`: "^no\n  - full\n$",
		`{"progress": "half"}`:              "no answer",
		`{"answer": {`:                      "no answer",
		`{}`:                                "no answer",
		``:                                  "no answer",
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_, _ = io.WriteString(w, response)
		}))
		out, err := execute("ok-to-stop", "a", "--maintenance", server.Listener.Addr().String())
		server.Close()

		require.Regexp(t, want, out)
		require.Equal(t, want == yes, err == nil, "exit code of: %s", out)
	}
}
