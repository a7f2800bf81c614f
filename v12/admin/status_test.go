package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
)

// serve serves the report of a healthy store, in which fields are replaced. Its clock is years behind ours. serve
// returns the flag with its address.
func serve(t *testing.T, fields string) string {
	const up = `{"state": "up", "free": 1024, "used": 2048, "canStop": true}`
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Date", "Wed, 01 Jan 2020 12:00:00 GMT")
		_, _ = fmt.Fprintf(w, `{"redundant": true, "mayFail": 2, "counted": "2020-01-01T11:59:00Z",
			"journal": {"complete": "2020-01-01T11:59:58Z"},
			"dataServices": {"a": %s, "b": %[1]s, "c": %[1]s, "d": %[1]s, "e": %[1]s}, %s}`, up, fields)
	}))
	t.Cleanup(server.Close)
	return "--maintenance=" + server.Listener.Addr().String()
}

// TestDoubts checks that no command says yes on the strength of a report that proves nothing.
func TestDoubts(t *testing.T) {
	for fields, want := range map[string]string{
		`"stale": false`:                                  `"ok":true`,
		`"stale": true`:                                   "no valid count",
		`"counted": "0001-01-01T00:00:00Z"`:               "no valid count",
		`"rolledBack": "gone back"`:                       "gone back",
		`"journal": {"stopped": "no space"}`:              "no space",
		`"journal": {"complete": "2020-01-01T11:58:00Z"}`: "journal is behind",
		`"journal": {"complete": "0001-01-01T00:00:00Z"}`: "journal is behind",
		`broken`: "no report",
	} {
		for _, args := range [][]string{{"status"}, {"at-risk"}} {
			out, err := execute(append(args, "--json", serve(t, fields))...)
			require.Contains(t, out, want, args)
			require.Equal(t, want == `"ok":true`, err == nil, "exit code of %s: %s", args, out)
		}
	}
}

// TestTimeLeft checks the estimates with which an operator plans.
func TestTimeLeft(t *testing.T) {
	out, err := execute("status", serve(t,
		`"moving": 7, "moveSeconds": 90, "pauseSeconds": 60, "cursor": "40", "scanBegan": "2020-01-01T11:00:00Z"`))
	require.NoError(t, err)
	require.Regexp(t, `(?s)2.0 KiB +1.0 KiB.*another 1m0s.*move: 7.*at least 1m30s.*25% done, about 3h0m0s left`, out)
}
