package es_test

import (
	"fmt"
	"net/http"
	"path"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter10/es"
)

// TestCacheAfterRestore replaces the index with an older state. A client that trusted its cache would return versions
// that no longer exist, or leave a gap.
func TestCacheAfterRestore(t *testing.T) {
	s := newServer(t)
	reader, writer := s.client(t), s.client(t)
	restored := map[string]int64{"missing": 0, "fewer": 2, "rewritten": 5, "more": 9}
	for name := range restored {
		s.createVersions(t, name, "lost", 4)
		require.EqualValues(t, 5, addVersion(t, writer, es.Metadata{Name: name, Hash: "lost"}))
		require.NoError(t, errorOf(reader.Latest(t.Context(), name)))
	}
	s.send(t, http.MethodDelete, "/@", "")
	s.restoreEmpty(t)
	for name, last := range restored {
		if last > 0 {
			s.createVersions(t, name, "", int(last))
		}
		requireNewest(t, reader, name, last, last)
		require.Equal(t, last+1, addVersion(t, writer, es.Metadata{Name: name}))
	}
}

// TestCacheSavesSearches refuses all searches. A client needs none for a new name, or for one that it has used, however
// many versions others have added since.
func TestCacheSavesSearches(t *testing.T) {
	s, set := newServer(t).behindProxy(t)
	c, other := s.client(t), s.client(t)
	set(refusing(s.expand("POST /@/_search"), http.StatusTooManyRequests, "no searches"))
	last := addVersion(t, c, es.Metadata{Name: "x"})
	for more := range int64(9) {
		for _, m := range numbered("x", last+1, last+more) {
			require.NoError(t, other.Create(t.Context(), m))
		}
		last += more
		requireNewest(t, c, "x", last, last)
	}
}

// TestColdCache counts the requests for objects that the client has never used.
func TestColdCache(t *testing.T) {
	direct := newServer(t)
	s, setFault := direct.behindProxy(t)
	client := s.client(t)

	requests := make(chan string, 100)
	setFault(func(r *http.Request, _ string) (int, string) {
		requests <- path.Base(r.URL.Path)
		return passOn, ""
	})

	for versions := range int64(8) {
		name := fmt.Sprint("x", versions)
		if versions > 0 {
			direct.createVersions(t, name, "", int(versions))
			direct.send(t, http.MethodPost, "/@/_refresh", "")
		}
		requireNewest(t, client, name, versions, versions)

		var got []string
		for len(requests) > 0 {
			got = append(got, <-requests)
		}
		want := []string{"_mget"}
		if versions > 3 {
			want = []string{"_mget", "_search", "_mget"}
		}
		require.Equal(t, want, got, "the requests for an object with %d versions", versions)
	}
}

// TestColdCacheWithDamage deletes or damages each older version in turn. The newest must be found.
func TestColdCacheWithDamage(t *testing.T) {
	s := newServer(t)
	client := s.client(t)
	faults := map[string]string{
		"deleted": `{"delete":{"_id":"%s_%d"}}` + "\n",
		"damaged": `{"index":{"_id":"%s_%d"}}` + "\n{}\n",
	}

	for fault, action := range faults {
		for _, newest := range []int64{3, 6} {
			for older := int64(1); older < newest; older++ {
				name := fmt.Sprintf("%s-%d-of-%d", fault, older, newest)
				s.createVersions(t, name, "", int(newest))
				s.send(t, http.MethodPost, "/@/_bulk", fmt.Sprintf(action, name, older))
				s.send(t, http.MethodPost, "/@/_refresh", "")

				requireNewest(t, client, name, newest, newest)
			}
		}
	}
}
