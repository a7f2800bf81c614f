package es_test

import (
	"context"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/common/httpd"
	"gostore/tools/gate"
)

// manyVersions is so many versions that a client with an empty cache searches for the newest, and
// then reads single versions by ID.
const manyVersions = 6

// failing refuses the requests with this method, or with any if it is "", whose path contains
// pathPart. Other searches find nothing, as if all versions were new.
func failing(method, pathPart string) gate.Fault {
	return func(r *http.Request, _ string) (int, string) {
		methodMatches := method == "" || r.Method == method
		if methodMatches && strings.Contains(r.URL.Path, pathPart) {
			return http.StatusTooManyRequests, `{"error":{"type":"exception","reason":"busy"},"status":429}`
		}
		if strings.HasSuffix(r.URL.Path, "/_search") {
			return http.StatusOK, `{"hits":{"hits":[]}}`
		}
		return passOn, ""
	}
}

// TestLatestAfterErrors makes the requests of Latest fail. It must not take an error for a missing
// version, or clients would get an old version or a 404.
func TestLatestAfterErrors(t *testing.T) {
	s, setFault := newServer(t).behindProxy(t)
	client := s.client(t)
	deletion := es.Metadata{Name: "x", Version: manyVersions + 1}
	s.createVersions(t, "x", "h", manyVersions)
	require.NoError(t, client.Create(t.Context(), deletion))

	setFault(failing("", "/_mget"))
	_, err := client.Latest(t.Context(), "x")
	require.True(t, httpd.IsUnavailable(err), "Latest returns %v instead of the error for a cached name", err)

	client = s.client(t) // its cache is empty
	pathParts := map[string]string{
		"the search":        "/_search",
		"the first read":    "/_mget",
		"every single read": "/x_",
		"the last read":     "/x_8",
	}
	for request, pathPart := range pathParts {
		setFault(failing("", pathPart))
		_, err := client.Latest(t.Context(), "x")
		require.True(t, httpd.IsUnavailable(err), "Latest returns %v instead of the error when %s fails", err, request)
	}

	setFault(failing("", "nothing")) // no request fails, but the search still finds no version
	latest, err := client.Latest(t.Context(), "x")
	require.NoError(t, err, "Latest does not return a version that deletes the object")
	require.Equal(t, deletion, latest, "Latest does not return the newest version, which deletes the object")
}

// TestLatestIsCanceled cancels ctx during the first read of a single version. From then on, Latest
// must neither read nor search.
func TestLatestIsCanceled(t *testing.T) {
	s, setFault := newServer(t).behindProxy(t)
	client := s.client(t)
	s.createVersions(t, "x", "h", manyVersions)

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()

	var otherRequests atomic.Int64
	setFault(func(r *http.Request, _ string) (int, string) {
		if strings.Contains(r.URL.Path, "/x_") {
			cancel()
			<-r.Context().Done() // or the response might arrive before Latest notices
			return passOn, ""
		}

		otherRequests.Add(1)
		if strings.HasSuffix(r.URL.Path, "/_search") {
			return http.StatusOK, `{"hits":{"hits":[]}}`
		}
		return passOn, ""
	})

	_, err := client.Latest(ctx, "x")
	require.ErrorIs(t, err, context.Canceled, "Latest does not pass its ctx to the reads by ID")

	otherRequests.Store(0)
	_, err = client.Latest(ctx, "x")
	require.Error(t, err, "Latest succeeds although its ctx is canceled")
	require.Zero(t, otherRequests.Load(), "Latest does not pass its ctx to its first request")
}

// TestAddAfterErrors makes the requests of Add fail. It must return the error, and try another
// number only after ErrExists.
func TestAddAfterErrors(t *testing.T) {
	s, setFault := newServer(t).behindProxy(t)
	client := s.client(t)

	number := addVersion(t, client, es.Metadata{Name: "x", Version: 7})
	require.EqualValues(t, 1, number, "Add does not ignore metadata.Version")

	setFault(failing("", "/y_1"))
	_, err := client.Add(t.Context(), es.Metadata{Name: "y"})
	require.True(t, httpd.IsUnavailable(err), "Add returns %v instead of the error of AddFirst", err)

	setFault(failing("", "/_mget"))
	_, err = client.Add(t.Context(), es.Metadata{Name: "x"})
	require.True(t, httpd.IsUnavailable(err), "Add returns %v instead of the error of Latest", err)

	setFault(failing(http.MethodPost, "/_bulk"))
	_, err = client.Add(t.Context(), es.Metadata{Name: "x"})
	require.True(t, httpd.IsUnavailable(err), "Add returns %v instead of the error of Create", err)

	setFault(nil)
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	_, err = client.Add(canceled, es.Metadata{Name: "x"})
	require.Error(t, err, "Add does not pass its ctx on")

	require.Len(t, listVersions(t, client, ""), 1, "Add has created a version after an error")
}

// TestAddStartsAtLatest checks that Add does not try the numbers of all old versions.
func TestAddStartsAtLatest(t *testing.T) {
	s, setFault := newServer(t).behindProxy(t)
	client := s.client(t)
	s.createVersions(t, "x", "", 5)

	var creates atomic.Int64
	setFault(func(r *http.Request, _ string) (int, string) {
		createsFirst := r.Method == http.MethodPut && strings.Contains(r.URL.Path, "/x_")
		if createsFirst || strings.HasSuffix(r.URL.Path, "/_bulk") {
			creates.Add(1)
		}
		return passOn, ""
	})

	number := addVersion(t, client, es.Metadata{Name: "x"})
	require.EqualValues(t, 6, number, "Add does not return the number after the newest")
	require.EqualValues(t, 2, creates.Load(), "Add tries other numbers than 1 and the one after the newest")
}

// TestOnlyDocumentsAreMissing checks that no other response counts as a missing version.
func TestOnlyDocumentsAreMissing(t *testing.T) {
	s, setFault := newServer(t).behindProxy(t)
	client := s.client(t)
	addVersion(t, client, es.Metadata{Name: "x"})

	for body, status := range map[string]int{
		`{"error":{"type":"shard_not_found_exception"},"status":404}`: http.StatusNotFound,
		`{"message":"no Route matched with those values"}`:            http.StatusNotFound,
		`{"message":"a gateway says OK"}`:                             http.StatusOK,
	} {
		setFault(func(r *http.Request, _ string) (int, string) {
			if strings.HasSuffix(r.URL.Path, "/_search") {
				return status, body
			}
			return passOn, ""
		})

		err := client.Each(t.Context(), "x", nil)
		require.True(t, httpd.IsUnavailable(err), "a list returns %v after the response %s", err, body)
	}
}

// TestProxyHidesLostIndex lets a proxy deny that the template of a lost index exists. A client that
// believed it would create an empty store.
func TestProxyHidesLostIndex(t *testing.T) {
	s := newServer(t)
	s.client(t)
	for name := range s.indices(t) {
		s.send(t, http.MethodDelete, "/"+name, "")
	}

	proxy, setFault := s.behindProxy(t)
	setFault(func(r *http.Request, _ string) (int, string) {
		if strings.HasPrefix(r.URL.Path, "/_index_template/") {
			return http.StatusNotFound, "404 page not found"
		}
		return passOn, ""
	})

	err := proxy.client(t).Ready(t.Context())
	require.ErrorIs(t, err, es.ErrUnreachable)
	s.requireMissing(t, "/@")
}
