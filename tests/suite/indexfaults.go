package suite

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tools/gate"
)

// Bodies with which a test responds in Elasticsearch's place.
const (
	esRefusal      = `{"error":{"type":"refused","reason":"by the test"},"status":500}`
	esNoShard      = `{"error":{"type":"no_shard_available_action_exception"},"status":503}`
	esNoIndex      = `{"error":{"type":"index_not_found_exception","reason":"no such index"},"status":404}`
	esNoHits       = `{"hits":{"hits":[]}}`
	esTimedOut     = `{"timed_out":true,"hits":{"hits":[]}}`
	esFailedShards = `{"_shards":{"total":2,"successful":1,"failed":1},"hits":{"hits":[]}}`
)

// requestMatcher selects requests to Elasticsearch.
type requestMatcher func(r *http.Request, body string) bool

func isSearch(r *http.Request, _ string) bool  { return strings.HasSuffix(r.URL.Path, "/_search") }
func isRefresh(r *http.Request, _ string) bool { return strings.HasSuffix(r.URL.Path, "/_refresh") }
func isLaterPage(_ *http.Request, body string) bool {
	return strings.Contains(body, `"search_after"`)
}

// readsByID matches the requests for single versions of a name.
func readsByID(name string) requestMatcher {
	return func(r *http.Request, _ string) bool { return strings.Contains(r.URL.Path, "/_doc/"+name) }
}

// failOnce returns a fault that responds to the first matching request, and lets all others pass.
func failOnce(matches requestMatcher, status int, answer string) gate.Fault {
	var hasFailed atomic.Bool
	return func(r *http.Request, body string) (int, string) {
		if matches(r, body) && !hasFailed.Swap(true) {
			return status, answer
		}
		return 0, ""
	}
}

// metadataReadsFail disturbs single reads from Elasticsearch. A GET must return the newest version or
// an error. A list must be complete, or not look so.
func metadataReadsFail(t *testing.T, s *Store) {
	s, setFault := s.Interfere(t)

	s.requireNewestWithoutSearch(t, setFault)
	s.requireReadIsRepeated(t, setFault)
	s.requireNoPartialList(t, setFault)
	s.requireFewReads(t, setFault)
	s.requireMisplacedDocumentsFail(t) // the last, because it damages the index
}

// requireNewestWithoutSearch lets searches find nothing, as before a refresh. A GET must find the
// newest version by its ID. If that read fails, no request may take an older version for the newest.
func (s *Store) requireNewestWithoutSearch(t *testing.T, setFault func(gate.Fault)) {
	defer setFault(nil)
	name := NewName()
	url := ObjectURL(s.API[0], name)
	bodies := s.putVersions(t, name, 6) // Latest must both double and halve its step

	var isNewestBroken atomic.Bool
	setFault(func(r *http.Request, body string) (int, string) {
		if isSearch(r, body) {
			return http.StatusOK, esNoHits
		}
		if isNewestBroken.Load() && r.Method == http.MethodGet && strings.HasSuffix(r.URL.Path, name+"_6") {
			return http.StatusInternalServerError, esRefusal
		}
		return 0, ""
	})
	err := s.TryGet(t.Context(), s.API[0], name, bodies[5])
	require.NoError(t, err, "a GET misses versions that no search has seen yet")

	isNewestBroken.Store(true)
	for _, method := range []string{http.MethodGet, http.MethodPut, http.MethodDelete} {
		got := s.Send(t, method, url, nil)
		RequireError(t, http.StatusServiceUnavailable, got, "a", method, "that cannot read the newest version")
	}

	got := s.Send(t, http.MethodGet, url+"?version=6", nil)
	RequireError(t, http.StatusServiceUnavailable, got, "a GET that cannot read the version that it asks for")

	got = s.SendWith(t, http.MethodPut, url, http.Header{"Digest": {digest(nil)}, "If-None-Match": {"*"}}, nil)
	RequireError(t, http.StatusServiceUnavailable, got, "a conditional PUT that cannot read the newest version")
}

// requireReadIsRepeated fails one search or one read by ID, in the two ways that Elasticsearch does while
// an index is split. A GET must survive each.
func (s *Store) requireReadIsRepeated(t *testing.T, setFault func(gate.Fault)) {
	defer setFault(nil)
	name := NewName()
	body := NewBody(10)
	s.Put(t, name, body)

	refusals := map[int]string{http.StatusServiceUnavailable: esNoShard, http.StatusNotFound: esNoIndex}
	for _, matches := range []requestMatcher{isSearch, readsByID(name)} {
		for status, refusal := range refusals {
			setFault(failOnce(matches, status, refusal))
			err := s.TryGet(t.Context(), s.API[0], name, body)
			require.NoError(t, err, "a GET does not repeat a read while the index is split")
		}
	}
}

// requireFewReads hides a thousand versions from searches. A GET must not read them one by one.
func (s *Store) requireFewReads(t *testing.T, setFault func(gate.Fault)) {
	defer setFault(nil)
	name := NewName()
	body := NewBody(10)
	s.addMarkers(t, name, 999)
	s.Put(t, name, body)

	var reads atomic.Int64
	isRead := readsByID(name)
	setFault(func(r *http.Request, query string) (int, string) {
		if isSearch(r, query) {
			return http.StatusOK, esNoHits
		}
		if isRead(r, query) {
			reads.Add(1)
		}
		return 0, ""
	})
	s.RequireObject(t, name, body)
	require.Less(t, reads.Load(), int64(50), "a GET needs too many reads for a thousand versions that no search has seen")
}

// requireNoPartialList fails each step of a list of two pages. The list must fail too.
func (s *Store) requireNoPartialList(t *testing.T, setFault func(gate.Fault)) {
	defer setFault(nil)
	name := NewName()
	s.addMarkers(t, name, listPage+1)

	faults := map[string]gate.Fault{
		"whose refresh is refused":           failOnce(isRefresh, http.StatusInternalServerError, esRefusal),
		"whose refresh misses a shard":       failOnce(isRefresh, http.StatusOK, esFailedShards),
		"whose second page is refused":       failOnce(isLaterPage, http.StatusInternalServerError, esRefusal),
		"whose second page misses a shard":   failOnce(isLaterPage, http.StatusOK, esFailedShards),
		"whose second page runs out of time": failOnce(isLaterPage, http.StatusOK, esTimedOut),
	}
	for what, fault := range faults {
		setFault(fault)
		got := s.Send(t, http.MethodGet, s.API[0]+"/versions/"+name, nil)
		RequireError(t, http.StatusServiceUnavailable, got, "a list", what)
	}
}

// requireMisplacedDocumentsFail stores documents under the wrong ID: a version of another object, and one
// with another number. A GET must return neither that nor the older version, and no list may look complete.
func (s *Store) requireMisplacedDocumentsFail(t *testing.T) {
	const format = `{"name":%q,"version":%d,"size":0,"hash":""}`
	wrongName := NewName()
	wrongNumber := NewName()
	documents := map[string][]byte{
		wrongName:   fmt.Appendf(nil, format, "another", 2),
		wrongNumber: fmt.Appendf(nil, format, wrongNumber, 7),
	}
	for name, document := range documents {
		s.Put(t, name, NewBody(10))
		require.Equal(t, http.StatusCreated, s.putJSON(t, s.IndexURL()+"/_doc/"+name+"_2", document))
	}

	for _, name := range []string{"", wrongNumber} { // this also shows the documents to searches
		_, err := s.Versions(t.Context(), s.API[0], name)
		require.Error(t, err, "a list leaves out a damaged document, and looks complete")
	}
	for name := range documents {
		RequireError(t, http.StatusInternalServerError, s.Get(t, name), "the GET of a document that does not match its ID")
	}
}

// metadataWritesFail disturbs single writes to Elasticsearch. A request must add one version at most,
// leave no gap, and succeed only if it knows that its version exists.
func metadataWritesFail(t *testing.T, s *Store) {
	s, setFault := s.Interfere(t)

	s.requireRefusedVersionFails(t, setFault)
	s.requireLostResponseFails(t, setFault)
	s.requireLoserGoesOn(t, setFault)
}

// requireRefusedVersionFails fails a PUT between its two writes, and a DELETE. Only an unused blob may
// be left.
func (s *Store) requireRefusedVersionFails(t *testing.T, setFault func(gate.Fault)) {
	name := NewName()
	url := ObjectURL(s.API[0], name)
	oldBody := NewBody(10)
	s.Put(t, name, oldBody)

	body := NewBody(10)
	setFault(failOnce(createsVersion, http.StatusInternalServerError, esRefusal))
	got := s.Send(t, http.MethodPut, url, body)
	RequireError(t, http.StatusServiceUnavailable, got, "a PUT whose version is refused")
	require.NotEmpty(t, s.contentFiles(t, body), "a PUT tries to add its version before it has stored its blob")

	setFault(failOnce(createsVersion, http.StatusInternalServerError, esRefusal))
	got = s.Send(t, http.MethodDelete, url, nil)
	RequireError(t, http.StatusServiceUnavailable, got, "a DELETE whose version is refused")
	s.RequireObject(t, name, oldBody)

	got = s.Send(t, http.MethodPut, url, body)
	require.Equal(t, "2", got.Header.Get("X-Object-Version"), "a failed write leaves a gap in the version numbers")
}

// requireLostResponseFails lets Elasticsearch create a version, and loses its response. The API service
// must not try again, and a client's retry with If-Match must fail.
func (s *Store) requireLostResponseFails(t *testing.T, setFault func(gate.Fault)) {
	name := NewName()
	url := ObjectURL(s.API[0], name)

	first := NewBody(10)
	setFault(failOnce(createsVersion, gate.Lost, ""))
	got := s.Send(t, http.MethodPut, url, first)
	RequireError(t, http.StatusServiceUnavailable, got, "a PUT whose response from Elasticsearch is lost")
	s.requireNumVersions(t, name, 1, "a PUT whose response from Elasticsearch is lost")

	second := NewBody(10)
	header := http.Header{"Digest": {digest(second)}, "If-Match": {`"` + hash.Of(first).String() + `"`}}
	setFault(failOnce(createsVersion, gate.Lost, ""))
	got = s.SendWith(t, http.MethodPut, url, header, second)
	RequireError(t, http.StatusServiceUnavailable, got, "a conditional PUT whose response from Elasticsearch is lost")

	got = s.SendWith(t, http.MethodPut, url, header, second)
	RequireError(t, http.StatusPreconditionFailed, got, "the retry of a conditional PUT that was stored")
	s.RequireObject(t, name, second)
}

// requireLoserGoesOn lets a deletion take the number of a PUT. If the PUT has no condition, or one that
// still holds, it must take the next number.
func (s *Store) requireLoserGoesOn(t *testing.T, setFault func(gate.Fault)) {
	for _, header := range []http.Header{{}, {"If-None-Match": {`"another"`}}} {
		body := NewBody(10)
		header.Set("Digest", digest(body))

		got := s.SendWith(t, http.MethodPut, s.objectWithRival(t, setFault), header, body)
		RequireStatus(t, http.StatusOK, got, "a PUT that loses its number")
		require.Equal(t, "3", got.Header.Get("X-Object-Version"), "the loser does not take the next number")
	}
}
