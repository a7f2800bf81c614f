package es_test

import (
	"context"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter7/es"
	"gostore/common/httpd"
	"gostore/tools/gate"
)

// failing refuses the requests with this method, or with any if it is "", whose path contains part. Other searches
// find nothing, as if all versions were new.
func failing(method, part string) gate.Fault {
	return func(r *http.Request, _ string) (int, string) {
		switch {
		case strings.HasPrefix(r.Method, method) && strings.Contains(r.URL.Path, part):
			return http.StatusTooManyRequests, `{"error":{"type":"exception","reason":"busy"},"status":429}`
		case strings.HasSuffix(r.URL.Path, "/_search"):
			return http.StatusOK, `{"hits":{"hits":[]}}`
		}
		return 0, ""
	}
}

// TestLatestAfterErrors makes the requests of Latest fail. It must not take an error for a missing version, or clients
// would get an old version or a 404.
func TestLatestAfterErrors(t *testing.T) {
	s, set := start(t).behindProxy(t)
	c := s.client(t)
	deletion := es.Metadata{Name: "x", Version: 2}
	require.NoError(t, c.Create(t.Context(), es.Metadata{Name: "x", Version: 1, Size: 1, Hash: "h"}))
	require.NoError(t, c.Create(t.Context(), deletion))
	for part, what := range map[string]string{"/_search": "the search", "/x_": "every read", "/x_3": "the last read"} {
		set(failing("", part))
		_, err := c.Latest(t.Context(), "x")
		require.True(t, httpd.IsUnavailable(err), "Latest returns %v instead of the error when %s fails", err, what)
	}
	set(failing("", "nothing"))
	latest, err := c.Latest(t.Context(), "x")
	require.NoError(t, err, "Latest does not return a version that deletes the object")
	require.Equal(t, deletion, latest, "Latest does not return the newest version, which deletes the object")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	require.Error(t, errorOf(c.Latest(ctx, "x")), "Latest does not pass its ctx on")
}

// TestAddAfterErrors makes the requests of Add fail. It must return the error, and try another number only after
// ErrExists.
func TestAddAfterErrors(t *testing.T) {
	s, set := start(t).behindProxy(t)
	c := s.client(t)
	require.EqualValues(t, 1, add(t, c, es.Metadata{Name: "x", Version: 7}), "Add does not ignore m.Version")
	set(failing("", "/_search"))
	_, err := c.Add(t.Context(), es.Metadata{Name: "y"})
	require.True(t, httpd.IsUnavailable(err), "Add returns %v instead of the error of Latest", err)
	set(failing(http.MethodPut, "/x_2"))
	_, err = c.Add(t.Context(), es.Metadata{Name: "x"})
	require.True(t, httpd.IsUnavailable(err), "Add returns %v instead of the error of Create", err)
	set(nil)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	require.Error(t, errorOf(c.Add(ctx, es.Metadata{Name: "x"})), "Add does not pass its ctx on")
	require.Len(t, all(t, c, ""), 1, "Add has created a version after an error")
}

// TestAddStartsAtLatest checks that Add does not try the numbers of all old versions.
func TestAddStartsAtLatest(t *testing.T) {
	s, set := start(t).behindProxy(t)
	c := s.client(t)
	s.fill(t, "x", "", 5)
	var creates atomic.Int64
	set(func(r *http.Request, _ string) (int, string) {
		if r.Method == http.MethodPut && strings.Contains(r.URL.Path, "/x_") {
			creates.Add(1)
		}
		return 0, ""
	})
	require.EqualValues(t, 6, add(t, c, es.Metadata{Name: "x"}), "Add does not return the number after the newest")
	require.EqualValues(t, 1, creates.Load(), "Add tries numbers that Latest knows to be taken")
}
