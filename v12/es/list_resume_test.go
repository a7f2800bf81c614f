package es_test

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/chapter12/tenants/buckets"
)

// These tests of package buckets are here because they need Elasticsearch.

// visibleBelow returns the numbers in a listing that resumes after a version of the object x.
func visibleBelow(t *testing.T, client *es.Client, number int64) []int64 {
	require.NoError(t, client.RefreshVersions(t.Context()))
	store := &buckets.Store{Metadata: client}

	var numbers []int64
	for entry, err := range store.Versions(t.Context(), "x", &es.Position{Name: "x", Version: number}) {
		require.NoError(t, err)
		numbers = append(numbers, entry.Version)
	}
	return numbers
}

// TestResumedListingReadsFew checks that a page of a key's versions does not read all the others.
func TestResumedListingReadsFew(t *testing.T) {
	s, setFault := newServer(t).behindProxy(t)
	client := s.client(t)
	s.createVersions(t, "x", "", 300)

	var ids atomic.Int64
	setFault(func(_ *http.Request, body string) (int, string) {
		ids.Add(int64(strings.Count(body, `"x_`)))
		return passOn, ""
	})
	require.Equal(t, []int64{2, 1}, visibleBelow(t, client, 3))
	require.Less(t, ids.Load(), int64(20))
}

// TestResumedListingHidesReplaced has the versions "null" 1 and 3. No page may show the older one.
func TestResumedListingHidesReplaced(t *testing.T) {
	client := newServer(t).client(t)
	null := whole("x", "a")
	null.Headers = map[string]string{buckets.VersionHeader: buckets.NullID}
	for range 2 {
		addVersion(t, client, null)
		addVersion(t, client, whole("x", "b"))
	}

	require.Equal(t, []int64{3, 2}, visibleBelow(t, client, 4))
	require.Equal(t, []int64{2}, visibleBelow(t, client, 3))
	require.Empty(t, visibleBelow(t, client, 2))
}
