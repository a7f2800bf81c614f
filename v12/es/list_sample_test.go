package es_test

import (
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/tools/ci"
)

// pagedNames returns the name of each version with a prefix.
func pagedNames(t *testing.T, client *es.Client, prefix string, limit int) []string {
	require.NoError(t, client.RefreshVersions(t.Context()))

	var names []string
	after := &es.Position{Name: prefix, Version: math.MaxInt64}
	for after != nil {
		page, next, err := client.Page(t.Context(), prefix, *after, limit)
		require.NoError(t, err)
		require.NotEqual(t, after, next, "the list does not advance")

		for _, version := range page {
			names = append(names, version.Name)
		}
		after = next
	}
	return names
}

// eachName returns the name of each version, according to Each.
func eachName(t *testing.T, client *es.Client) []string {
	var names []string
	for _, version := range listVersions(t, client, "") {
		names = append(names, version.Name)
	}
	return names
}

// searchLog records the searches of a client.
type searchLog struct {
	mu      sync.Mutex
	ranges  []searchedRange
	samples int
}

type searchedRange struct{ Gte, Lt string }

func (l *searchLog) record(_ *http.Request, body string) (int, string) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if _, bounds, found := strings.Cut(body, `"range":{"name":`); found {
		var searched searchedRange
		_ = json.NewDecoder(strings.NewReader(bounds)).Decode(&searched) // otherwise it counts as open
		l.ranges = append(l.ranges, searched)
	}
	if strings.Contains(body, `"terms":{"_seq_no"`) {
		l.samples++
	}
	return passOn, ""
}

func (s *server) clientWithSearchLog(t *testing.T) (*es.Client, *searchLog) {
	proxy, setFault := s.behindProxy(t)
	searches := &searchLog{}
	setFault(searches.record)
	return proxy.client(t), searches
}

// TestSampleAffectsOnlySpeed lists with samples that do not fit the index. A key that is left out
// would be missing from a backup, and the sweep would remove the parts of its upload.
func TestSampleAffectsOnlySpeed(t *testing.T) {
	s := newServer(t)
	client := s.client(t)
	names := []string{"a", "b/", "b/1", "b/1", "b/1", "b/1\x00\x00id", "b/10", "b/9", "b0", "c"}
	for _, name := range names {
		addVersion(t, client, es.Metadata{Name: name})
	}

	for kind, sample := range map[string][]string{
		"none":         nil,
		"every name":   slices.Compact(slices.Clone(names)),
		"empty ranges": {"b/2", "b/3", "b/4", "b/5", "b/6", "b/7"},
		"only before":  {"0", "1", "2"},
		"only after":   {"b0", "c", "d"},
	} {
		client.SetSample(sample...)

		for _, limit := range []int{1, 2, 500} {
			assert.Equal(t, names, pagedNames(t, client, "", limit), kind)
			assert.Equal(t, names[1:8], pagedNames(t, client, "b/", limit), kind)
		}
		assert.Equal(t, names, eachName(t, client), kind)
	}
}

// TestBothSearchesShareTheBound checks the ranges of a page. If the first one were shorter, each
// version beyond it would take a request of its own.
func TestBothSearchesShareTheBound(t *testing.T) {
	client, searches := newServer(t).clientWithSearchLog(t)
	client.SetSample("a", "c", "d", "e")

	_, _, err := client.Page(t.Context(), "", es.Position{Name: "b"}, 10)
	require.NoError(t, err)
	require.Equal(t, []searchedRange{{"b", "d\x00"}, {"b", "d\x00"}}, searches.ranges)
}

// TestManyVersionsOfSampledName checks that a list neither stays at such a name, nor skips the
// rest of its versions.
func TestManyVersionsOfSampledName(t *testing.T) {
	s := newServer(t)
	client := s.client(t)
	count := ci.Size(600, 20000)
	s.createVersions(t, "b", "", count)
	s.createVersions(t, "c", "", 1)

	client.SetSample("a", "b", "c")
	require.Equal(t, count+1, len(pagedNames(t, client, "", 500)))
	require.Equal(t, count+1, len(eachName(t, client)))
}

// TestLongNamesStartRanges lists the longest keys. Elasticsearch 7 refuses a range that starts with
// one, and that would end every sweep.
func TestLongNamesStartRanges(t *testing.T) {
	client, searches := newServer(t).clientWithSearchLog(t)
	prefix := "b/" + strings.Repeat("长", 340)
	names := []string{prefix, prefix + "/1", prefix + "/2", prefix + "/3"}
	for _, name := range names {
		addVersion(t, client, es.Metadata{Name: name})
	}
	client.SetSample(names...)

	require.Equal(t, names, eachName(t, client))
	require.Equal(t, names[1:], pagedNames(t, client, prefix+"/", 1))
	for _, searched := range searches.ranges {
		require.Less(t, len(searched.Gte), 1000)
	}
}

// TestListingWithoutStatistics checks that a sample that fails does not fail the listing.
func TestListingWithoutStatistics(t *testing.T) {
	s, setFault := newServer(t).behindProxy(t)
	client := s.client(t)
	addVersion(t, client, es.Metadata{Name: "a"})

	setFault(refusing(s.expand("GET /@/_stats"), http.StatusTooManyRequests, "busy"))
	require.Equal(t, []string{"a"}, pagedNames(t, client, "", 10))
}

// TestSampleOfManyShards fills the first response, as the shards of a large index do. That sample
// would lack the last names of the index, so a thinner one must replace it.
func TestSampleOfManyShards(t *testing.T) {
	const largeIndex = `{"indices":{"any":{"shards":{"0":[{"routing":{"primary":true},
		"seq_no":{"max_seq_no":102399},"commit":{"user_data":{"history_uuid":"any"}}}]}}}}`
	s, setFault := newServer(t).behindProxy(t)
	client := s.client(t)

	setFault(func(r *http.Request, body string) (int, string) {
		switch {
		case strings.Contains(r.URL.Path, "/_stats"):
			return http.StatusOK, largeIndex
		case !strings.Contains(body, `"terms":{"_seq_no"`):
			return passOn, ""
		case strings.Count(body, ",") >= 100:
			return http.StatusOK, `{"hits":{"hits":[` + strings.Repeat(`{"sort":["a",1]},`, 4999) + `{}]}}`
		default:
			return http.StatusOK, `{"hits":{"hits":[{"sort":["a",1]},{"sort":["b",1]},{"sort":[null,1]}]}}`
		}
	})

	_, next, err := client.Page(t.Context(), "", es.Position{}, 1)
	require.NoError(t, err)
	require.Equal(t, &es.Position{Name: "b\x00", Version: math.MaxInt64}, next)

	// Now the index has fewer writes than before, as after a recovery.
	setFault(nil)
	client.ExpireSample()

	_, next, err = client.Page(t.Context(), "", es.Position{}, 1)
	require.NoError(t, err)
	require.Nil(t, next, "the sample of the replaced index is still in use")
}

// TestRangesStayShort lets an index grow by two buckets that are written in turn, and whose
// versions all have the same hash. One new sample must keep all ranges short in both.
func TestRangesStayShort(t *testing.T) {
	ci.Only(t)
	s := newServer(t)
	client, searches := s.clientWithSearchLog(t)
	require.Empty(t, pagedNames(t, client, "", 500))
	require.Zero(t, searches.samples, "a small index needs no sample")

	var names []string
	var bulk strings.Builder
	for i := range 60000 {
		name := fmt.Sprintf("%d/%05d", i%2, i)
		names = append(names, name)
		fmt.Fprintf(&bulk, `{"create":{"_id":"%s_1"}}`+"\n", name)
		fmt.Fprintf(&bulk, `{"name":%q,"version":1,"hash":""}`+"\n", name)
	}
	s.load(t, "@", bulk.String())
	slices.Sort(names)
	searches.ranges = nil

	for i := 0; i < len(names); i += 10000 {
		client.ExpireSample()
		_, _, err := client.Page(t.Context(), "", es.Position{Name: names[i]}, 1)
		require.NoError(t, err)
	}
	require.Equal(t, 1, searches.samples)

	searchesOfPage := len(searches.ranges)
	require.ErrorIs(t, client.Each(t.Context(), "", func(es.Metadata) error { return io.EOF }), io.EOF)
	require.Greater(t, len(searches.ranges), searchesOfPage, "Each searches without a range")

	for _, searched := range searches.ranges {
		start, _ := slices.BinarySearch(names, searched.Gte)
		end, _ := slices.BinarySearch(names, searched.Lt)
		if searched.Lt == "" {
			end = len(names)
		}
		require.Less(t, end-start, 25000, "the range %q is long", searched) // 2,000 on average
	}
}

// TestListingDoesNotWaitForNewSample lists while another listing takes a sample.
func TestListingDoesNotWaitForNewSample(t *testing.T) {
	client := newServer(t).client(t)
	addVersion(t, client, es.Metadata{Name: "a"})
	client.SetSample("a", "b")

	release := client.HoldSample()
	giveUp := time.AfterFunc(time.Minute, release)

	assert.Equal(t, []string{"a"}, pagedNames(t, client, "", 10))
	require.True(t, giveUp.Stop(), "the listing has waited")
}

// TestListingOutlivesRemoval lets the second search of a page find a version that is gone when Page
// reads it. That happens beside any client that writes and deletes.
func TestListingOutlivesRemoval(t *testing.T) {
	proxy, setFault := newServer(t).behindProxy(t)
	client := proxy.client(t)
	addVersion(t, client, es.Metadata{Name: "a"})

	var hasHappened atomic.Bool
	setFault(func(_ *http.Request, body string) (int, string) {
		if !strings.Contains(body, "docvalue_fields") || hasHappened.Swap(true) {
			return passOn, ""
		}
		return http.StatusOK, `{"hits":{"hits":[{"_id":"gone_1","sort":["gone",1]}]}}`
	})

	assert.Equal(t, []string{"a"}, pagedNames(t, client, "", 10))
	assert.True(t, hasHappened.Load())
}

// TestLongListingWaitsForLatePage delays one search beyond the timeout of a client's request. That
// must not end a sweep, which may have run for an hour.
func TestLongListingWaitsForLatePage(t *testing.T) {
	ci.Only(t)
	proxy, setFault := newServer(t).behindProxy(t)
	client := clientWithLog(t, es.Config{URL: proxy.url, Index: proxy.index, LongListings: true}, io.Discard)
	addVersion(t, client, es.Metadata{Name: "a"})

	setFault(func(_ *http.Request, body string) (int, string) {
		if strings.Contains(body, "docvalue_fields") {
			time.Sleep(6 * time.Second)
		}
		return passOn, ""
	})

	assert.Equal(t, []string{"a"}, pagedNames(t, client, "", 10))
}
