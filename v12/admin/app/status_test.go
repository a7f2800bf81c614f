package app

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
)

// serve serves a report with these fields. Its clock is years behind ours. serve returns the flag with its address.
func serve(t *testing.T, fields string) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = fmt.Fprintf(w, `{"time": "2020-01-01T12:00:00Z", "counted": "2020-01-01T11:59:00Z",
			"dataServices": {"a": {"state": "up", "free": 1024, "used": 2048}}, %s}`, fields)
	}))
	t.Cleanup(server.Close)
	return "--maintenance=" + server.Listener.Addr().String()
}

// TestDoubts checks that no command says yes on the strength of a report that proves nothing.
func TestDoubts(t *testing.T) {
	for fields, want := range map[string]string{
		`"checks": [{"name": "redundancy", "result": "ok"}]`:                          `"ok":true`,
		`"checks": [{"name": "redundancy", "result": "unknown", "reasons": ["old"]}]`: `"ok":false,"reasons":["old"]`,
		`"checks": [{"name": "journal", "result": "failed", "reasons": ["late"]}]`:    `"ok":false,"reasons":["late"]`,
		`"redundant": true`: "has no checks",
		`broken`:            `"name":"writes","result":"unknown","reasons":["no report`,
	} {
		for _, command := range []string{"status", "at-risk"} {
			out, err := execute(command, "--json", serve(t, fields))
			require.Contains(t, out, want, command)
			require.Equal(t, want == `"ok":true`, err == nil, "exit code of %s: %s", command, out)
		}
	}
}

// TestTimeLeft checks the ages and estimates with which an operator plans.
func TestTimeLeft(t *testing.T) {
	out, err := execute("status", serve(t, `"moving": 7, "moveSeconds": 90, "pauseSeconds": 60,
		"checks": [{"name": "scan", "result": "ok", "observed": "2020-01-01T11:00:00Z", "detail": "ended"}]`))
	require.NoError(t, err)
	require.Regexp(t, `(?s)scan +ok +1h0m0s +ended.*2.0 KiB +1.0 KiB.*another 1m0s.*move: 7.*at least 1m30s`, out)
}
