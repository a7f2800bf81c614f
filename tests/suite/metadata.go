package suite

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"gostore/common/hash"
	"gostore/common/names"
	"gostore/tools/cluster"
	"gostore/tools/gate"
	"gostore/tools/stack"
)

// Version is a line of /versions/.
type Version struct {
	Name    string            `json:"name"`
	Version int64             `json:"version"`
	Size    int64             `json:"size"`
	Hash    string            `json:"hash"`
	Pieces  int               `json:"pieces"`
	Meta    map[string]string `json:"meta"`
}

// Versions lists the versions of an object, oldest first.
func (s *Store) Versions(ctx context.Context, api, name string) (list []Version, err error) {
	got, err := s.Do(ctx, http.MethodGet, api+"/versions/"+names.Segment(name), nil)
	if err != nil {
		return nil, err
	}
	if got.Status != http.StatusOK {
		return nil, fmt.Errorf("versions of %s: %d %s", name, got.Status, got.Body)
	}
	decoder := json.NewDecoder(bytes.NewReader(got.Body))
	for {
		var v Version
		if err := decoder.Decode(&v); errors.Is(err, io.EOF) {
			return list, nil
		} else if err != nil {
			return nil, err
		}
		list = append(list, v)
	}
}

func (s *Store) versionsOf(t *testing.T, name string) []Version {
	t.Helper()
	list, err := s.Versions(t.Context(), s.API[0], name)
	require.NoError(t, err)
	return list
}

func (s *Store) delete(t *testing.T, name string) {
	t.Helper()
	got := s.Send(t, http.MethodDelete, ObjectURL(s.API[0], name), nil)
	require.Equal(t, http.StatusNoContent, got.Status, "DELETE returns %d instead of 204: %s", got.Status, got.Body)
	require.Empty(t, got.Body)
}

// versions checks the list after PUT and DELETE, and the headers of GET and HEAD.
func versions(t *testing.T, s *Store) {
	name, first, second := NewName(), NewBody(10), NewBody(20)
	RequireError(t, http.StatusNotFound, s.Send(t, http.MethodGet, s.API[0]+"/versions/"+name, nil))
	s.Put(t, name, first)
	s.Put(t, name, second)
	s.delete(t, name)
	require.Equal(t, []Version{
		{Name: name, Version: 1, Size: 10, Hash: hash.Of(first).String()},
		{Name: name, Version: 2, Size: 20, Hash: hash.Of(second).String()},
		{Name: name, Version: 3},
	}, s.versionsOf(t, name))

	s.Put(t, name, first)
	for _, method := range []string{http.MethodGet, http.MethodHead} {
		got := s.Send(t, method, ObjectURL(s.API[0], name), nil)
		require.Equal(t, "4", got.Header.Get("X-Object-Version"))
		require.Equal(t, `"`+hash.Of(first).String()+`"`, got.Header.Get("ETag"))
		require.Equal(t, digest(first), got.Header.Get("Digest"))
		require.Equal(t, "10", got.Header.Get("Content-Length"))
	}
	everything := s.Send(t, http.MethodGet, s.API[0]+"/versions/", nil)
	require.Equal(t, 4, strings.Count(string(everything.Body), `{"name":"`+name+`",`))
}

// oldVersions checks that all versions of a deleted object can still be read by their numbers.
func oldVersions(t *testing.T, s *Store) {
	name, bodies := NewName(), [][]byte{NewBody(10), NewBody(0), NewBody(100_000)}
	for i, body := range bodies {
		got := s.Send(t, http.MethodPut, ObjectURL(s.API[0], name), body)
		require.Equal(t, fmt.Sprint(i+1), got.Header.Get("X-Object-Version"))
	}
	s.delete(t, name)
	for i, body := range bodies {
		got := s.Send(t, http.MethodGet, fmt.Sprintf("%s?version=%d", ObjectURL(s.API[0], name), i+1), nil)
		require.Equal(t, http.StatusOK, got.Status)
		require.True(t, bytes.Equal(body, got.Body))
		require.Equal(t, fmt.Sprint(i+1), got.Header.Get("X-Object-Version"))
	}
	RequireError(t, http.StatusNotFound, s.Send(t, http.MethodGet, ObjectURL(s.API[0], name)+"?version=4", nil))
}

// badVersions asks for versions that are not numbers from 1 to 2^63-1, which must get 400. A valid number
// that does not exist must get 404.
func badVersions(t *testing.T, s *Store) {
	name := NewName()
	s.Put(t, name, NewBody(10))
	for _, number := range []string{"", "0", "-1", "+1", "1.0", "0x1", "one", "9223372036854775808",
		"99999999999999999999", "1%00", "1%202"} {
		RequireError(t, http.StatusBadRequest, s.Send(t, http.MethodGet, ObjectURL(s.API[0], name)+"?version="+number, nil))
	}
	for _, number := range []string{"2", "9223372036854775807"} {
		RequireError(t, http.StatusNotFound, s.Send(t, http.MethodGet, ObjectURL(s.API[0], name)+"?version="+number, nil))
	}
}

// badQueries sends malformed queries, and PUTs and DELETEs with a version. Each must get 400.
func badQueries(t *testing.T, s *Store) {
	name, body := NewName(), NewBody(10)
	s.Put(t, name, body)
	for _, query := range []string{"version=1;x=y", "version=%zz", "version=1%", "version=1&version=1",
		"version=1&version=2"} {
		RequireError(t, http.StatusBadRequest, s.Send(t, http.MethodGet, ObjectURL(s.API[0], name)+"?"+query, nil))
	}
	for _, method := range []string{http.MethodPut, http.MethodDelete} {
		for _, query := range []string{"version=1", "version=", "version=%zz", "version=0", "version=-1"} {
			if method == http.MethodDelete && query == "version=1" && maintaining().has(s.chapter) {
				continue // see deleteVersion
			}
			RequireError(t, http.StatusBadRequest, s.Send(t, method, ObjectURL(s.API[0], name)+"?"+query, body), "a", method,
				"with the query", query)
		}
	}
	require.Len(t, s.versionsOf(t, name), 1)
	s.RequireObject(t, name, body)
}

// deleteObject deletes an object and stores it again. While it does not exist, GET and DELETE must return 404.
func deleteObject(t *testing.T, s *Store) {
	name, body := NewName(), NewBody(10)
	requireMissing := func() {
		t.Helper()
		RequireError(t, http.StatusNotFound, s.Get(t, name), "the GET of an object that does not exist")
		RequireError(t, http.StatusNotFound, s.Send(t, http.MethodDelete, ObjectURL(s.API[0], name), nil),
			"the DELETE of an object that does not exist")
	}
	requireMissing()
	s.Put(t, name, body)
	s.delete(t, name)
	requireMissing()
	s.Put(t, name, body)
	s.RequireObject(t, name, body)
	require.Len(t, s.versionsOf(t, name), 3)
	RequireError(t, http.StatusBadRequest, s.Send(t, http.MethodDelete, s.API[0]+"/objects/..", nil))
}

// concurrentVersions writes one name through all API services concurrently. Each PUT must get its own version, without
// gaps, and every API service must see it immediately.
func concurrentVersions(t *testing.T, s *Store) {
	writers, puts := 8, Size(3, 10)
	name := NewName()
	var writing errgroup.Group
	for w := range writers {
		writing.Go(func() error { return s.putAndRead(t.Context(), name, w, puts) })
	}
	require.NoError(t, writing.Wait())
	list := s.versionsOf(t, name)
	require.Len(t, list, writers*puts)
	for i, v := range list {
		require.EqualValues(t, i+1, v.Version)
	}
}

// putAndRead puts through one API service, and reads both that version and the newest through another.
func (s *Store) putAndRead(ctx context.Context, name string, w, puts int) error {
	for range puts {
		body := NewBody(100)
		put, err := s.Do(ctx, http.MethodPut, ObjectURL(s.API[w%len(s.API)], name), body)
		if err != nil || put.Status != http.StatusOK {
			return fmt.Errorf("PUT: %d %s: %w", put.Status, put.Body, err)
		}
		other := ObjectURL(s.API[(w+1)%len(s.API)], name)
		mine, err := s.Do(ctx, http.MethodGet, other+"?version="+put.Header.Get("X-Object-Version"), nil)
		if err != nil || !bytes.Equal(mine.Body, body) {
			return fmt.Errorf("version %s has another body: %d %.100s: %w", put.Header.Get("X-Object-Version"), mine.Status,
				mine.Body, err)
		}
		newest, err := s.Do(ctx, http.MethodHead, other, nil)
		if err != nil || newest.Status != http.StatusOK || !notBefore(newest, put) {
			return fmt.Errorf("newest after PUT of %s: %d, version %s: %w", put.Header.Get("X-Object-Version"), newest.Status,
				newest.Header.Get("X-Object-Version"), err)
		}
	}
	return nil
}

// notBefore reports whether response a has the same version as response b, or a newer one.
func notBefore(a, b Answer) bool {
	var x, y int64
	_, errX := fmt.Sscan(a.Header.Get("X-Object-Version"), &x)
	_, errY := fmt.Sscan(b.Header.Get("X-Object-Version"), &y)
	return errX == nil && errY == nil && x >= y
}

// namesAreNoPatterns uses names that a full-text or wildcard search would confuse. Each must have its own versions.
func namesAreNoPatterns(t *testing.T, s *Store) {
	unique := NewName()
	list := []string{unique, unique + " b", unique + "*", strings.ToLower(unique), unique + "_1", unique + "?",
		unique + "/b"}
	for _, name := range list {
		s.Put(t, name, []byte(name))
	}
	for _, name := range list {
		s.RequireObject(t, name, []byte(name))
		require.Len(t, s.versionsOf(t, name), 1, name)
	}
}

// digestIsNeeded sends PUTs with no SHA-256, a malformed one, or two different ones. Each must get 400 and store
// nothing.
func digestIsNeeded(t *testing.T, s *Store) {
	body := NewBody(1000)
	right := hash.Of(body).String()
	for _, header := range []http.Header{
		{}, {"Digest": {""}}, {"Digest": {right}}, {"Digest": {"MD5=" + right}}, {"Digest": {"SHA-512=" + right}},
		{"Digest": {"SHA-256=" + right[1:]}}, {"Digest": {"SHA-256=" + right + "AAAA"}},
		{"Digest": {"SHA-256=!" + right[1:]}},
		{"Digest": {"SHA-256=" + hash.Of(body).Hex()}}, {"Repr-Digest": {"sha-256=" + right}},
		{"Digest": {"SHA-256=" + right}, "Repr-Digest": {"sha-256=:" + hash.Of(nil).String() + ":"}},
	} {
		name := NewName()
		RequireError(t, http.StatusBadRequest, s.SendWith(t, http.MethodPut, ObjectURL(s.API[0], name), header, body))
		s.requireNothingOf(t, name, body[:prefixLen])
	}
}

func digestInEitherForm(t *testing.T, s *Store) {
	body := NewBody(1000)
	right := hash.Of(body).String()
	for _, header := range []http.Header{
		{"Digest": {"SHA-256=" + right}}, {"Digest": {"sha-256=" + right}}, {"Repr-Digest": {"sha-256=:" + right + ":"}},
		{"Digest": {"MD5=1B2M2Y8AsgTpgAmY7PhCfg==, SHA-256=" + right}},
	} {
		name := NewName()
		got := s.SendWith(t, http.MethodPut, ObjectURL(s.API[0], name), header, body)
		require.Equal(t, http.StatusOK, got.Status, "%v: %s", header, got.Body)
		s.RequireObject(t, name, body)
	}
}

// lengthIsNeeded sends a PUT without Content-Length. It must get 411 and store nothing.
func lengthIsNeeded(t *testing.T, s *Store) {
	name, body := NewName(), NewBody(1000)
	request, err := http.NewRequest(http.MethodPut, ObjectURL(s.API[0], name), io.MultiReader(bytes.NewReader(body)))
	require.NoError(t, err)
	request.Header.Set("Digest", digest(body))
	response, err := s.HTTP.Do(request)
	require.NoError(t, err)
	require.NoError(t, response.Body.Close())
	require.Equal(t, http.StatusLengthRequired, response.StatusCode)
	s.requireNothingOf(t, name, body[:prefixLen])
}

// ownMetadataIsKept checks that user metadata comes back with its own version, and not with the next one.
func ownMetadataIsKept(t *testing.T, s *Store) {
	name, body := NewName(), NewBody(10)
	header := http.Header{"Digest": {digest(body)}, "X-Object-Meta-Color": {"red"}, "X-Object-Meta-A.b": {"ü 对象"},
		"X-Other": {"no"}}
	require.Equal(t, http.StatusOK, s.SendWith(t, http.MethodPut, ObjectURL(s.API[0], name), header, body).Status)
	s.Put(t, name, body)
	for _, method := range []string{http.MethodGet, http.MethodHead} {
		got := s.Send(t, method, ObjectURL(s.API[0], name)+"?version=1", nil)
		require.Equal(t, "red", got.Header.Get("X-Object-Meta-Color"))
		require.Equal(t, "ü 对象", got.Header.Get("X-Object-Meta-A.b"))
		require.Empty(t, s.Send(t, method, ObjectURL(s.API[0], name), nil).Header.Get("X-Object-Meta-Color"))
	}
	list := s.versionsOf(t, name)
	require.Equal(t, map[string]string{"Color": "red", "A.b": "ü 对象"}, list[0].Meta)
	require.Empty(t, list[1].Meta)
}

// ownMetadataTooLarge checks that 2 KiB of user metadata are accepted. More, or invalid UTF-8, must get 400.
func ownMetadataTooLarge(t *testing.T, s *Store) {
	name, body := NewName(), NewBody(1000)
	header := http.Header{"Digest": {digest(body)}, "X-Object-Meta-A": {strings.Repeat("a", 2047)}}
	require.Equal(t, http.StatusOK, s.SendWith(t, http.MethodPut, ObjectURL(s.API[0], NewName()), header, body).Status)
	header.Set("X-Object-Meta-B", "b")
	RequireError(t, http.StatusBadRequest, s.SendWith(t, http.MethodPut, ObjectURL(s.API[0], name), header, body))
	RequireError(t, http.StatusNotFound, s.Get(t, name))
	got := s.SendWith(t, http.MethodPut, ObjectURL(s.API[0], name),
		http.Header{"Digest": {digest(body)}, "X-Object-Meta-A": {"\xff"}}, body)
	RequireError(t, http.StatusBadRequest, got)
}

// ownMetadataFitsClients puts an object with as much metadata as the store allows. The response must stay within the
// limits of clients: fewer than 100 headers for Python's HTTP client, and 12 KiB for nginx with the settings of
// docs/deploy.md.
func ownMetadataFitsClients(t *testing.T, s *Store) {
	name, body := NewName(), NewBody(1000)
	header := http.Header{"Digest": {digest(body)}}
	for _, describing := range []string{"Content-Type", "Content-Encoding", "Content-Language", "Cache-Control", "Expires"} {
		header.Set(describing, strings.Repeat("x", 512))
	}
	header.Set("Content-Disposition", strings.Repeat("x", 2048))
	for i := range 70 {
		header.Set(fmt.Sprintf("X-Object-Meta-%02d", i), strings.Repeat("y", 27))
	}
	require.Equal(t, http.StatusOK, s.SendWith(t, http.MethodPut, ObjectURL(s.API[0], name), header, body).Status)
	got, sent := s.Get(t, name).Header, bytes.Buffer{}
	require.NoError(t, got.Write(&sent))
	require.Less(t, strings.Count(sent.String(), "\n"), 90)
	require.Less(t, sent.Len(), 10_000)
	header.Set("X-Object-Meta-One-More", "")
	RequireError(t, http.StatusBadRequest, s.SendWith(t, http.MethodPut, ObjectURL(s.API[0], name), header, body))
}

// elasticsearchRestart stops Elasticsearch for a while. Requests that need it must fail immediately and leave no file.
// Soon after it is back, they must succeed.
func elasticsearchRestart(t *testing.T, s *Store) {
	name, body, refused := NewName(), NewBody(1000), NewBody(1000)
	s.Put(t, name, body)
	Inject(t, s.Servers.StopElasticsearch(t.Context()))
	start := time.Now()
	require.Error(t, s.TryPut(t.Context(), s.API[0], NewName(), refused))
	require.NoError(t, s.CheckUnavailable(t, name))
	RequireError(t, http.StatusServiceUnavailable, s.Send(t, http.MethodGet, s.API[0]+"/versions/", nil))
	require.Less(t, time.Since(start), 5*time.Second, "refused immediately")
	s.RequireFiles(t, 0, refused[:prefixLen])
	require.NoError(t, s.Servers.StartElasticsearch(t.Context()))
	s.RequireWorks(t, name, body)
	require.Len(t, s.versionsOf(t, name), 1)
}

// elasticsearchSilent uses an Elasticsearch that accepts requests and never responds. Clients must get 503 within
// half a minute, and the store must work again when it responds.
func elasticsearchSilent(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	u, err := url.Parse(s.Servers.URLs().Elasticsearch)
	require.NoError(t, err)
	g := gate.New(t, u.Host)
	s = s.Another(t, func(cfg *cluster.Config) { cfg.Servers = gated{s.Servers, "http://" + g.Address} })
	name, body := NewName(), NewBody(1000)
	s.Put(t, name, body)
	g.ShutAfter(0)
	start := time.Now()
	require.NoError(t, s.CheckUnavailable(t, name))
	require.Less(t, time.Since(start), 30*time.Second, "each request within its deadline")
	g.Open()
	s.RequireWorks(t, name, body)
}

// gated are servers with a proxy in front of Elasticsearch.
type gated struct {
	stack.Servers
	elasticsearch string
}

func (g gated) URLs() stack.URLs {
	urls := g.Servers.URLs()
	urls.Elasticsearch = g.elasticsearch
	return urls
}

// Interfere starts another store. With set, a test can respond to the store's requests to Elasticsearch.
func (s *Store) Interfere(t *testing.T, settings ...string) (another *Store, set func(gate.Fault)) {
	t.Helper()
	s.NeedProcesses(t)
	address, set := gate.HTTP(t, s.Servers.URLs().Elasticsearch)
	another = s.Another(t, func(cfg *cluster.Config) { cfg.Servers, cfg.Env = gated{s.Servers, address}, settings })
	return another, set
}
