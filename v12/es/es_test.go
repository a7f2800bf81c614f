package es_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/common/metrics"
	"gostore/tools/ci"
	"gostore/tools/stack"
)

// urlVariable is the environment variable in which TestMain passes the URL of Elasticsearch to the tests.
const urlVariable = "TEST_ES_SERVER"

// TestMain acquires the servers once, because that takes longer than most tests.
func TestMain(m *testing.M) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	servers, err := stack.Acquire(ctx, stack.Request{Ways: stack.ForTests(), Log: func(s string) { fmt.Println(s) }})
	cancel()
	if err == nil {
		err = os.Setenv(urlVariable, servers.URLs().Elasticsearch)
	}
	if err == nil {
		m.Run()
		err = servers.Close(context.Background())
	}
	if err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
}

// server is an Elasticsearch server with an index for one test.
type server struct{ url, index string }

// start gives a test an index of its own, and lets it run in parallel with the others.
func start(t *testing.T) *server {
	t.Parallel()
	s := &server{os.Getenv(urlVariable), "test-" + strings.ToLower(rand.Text()[:10])}
	t.Cleanup(func() { require.NoError(t, stack.DeleteIndices(s.url, s.index)) })
	return s
}

func (s *server) newClient() (*es.Client, error) {
	return es.New(es.Config{URL: s.url, Index: s.index}, metrics.New(), slog.New(slog.DiscardHandler))
}

func (s *server) client(t *testing.T) *es.Client {
	c, err := s.newClient()
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return c
}

// send sends a request directly to Elasticsearch. In the path and the body, @ stands for the name of the index.
func (s *server) send(t *testing.T, method, path, body string) string {
	t.Helper()
	request, err := http.NewRequest(method, s.url+s.expand(path), strings.NewReader(s.expand(body)))
	require.NoError(t, err)
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	require.NoError(t, err)
	defer response.Body.Close() // ignore the error: ReadAll reads the whole body
	text, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	require.Less(t, response.StatusCode, http.StatusBadRequest, "%s", text)
	return string(text)
}

func (s *server) expand(text string) string { return strings.ReplaceAll(text, "@", s.index) }

// fill creates n versions of an object with one request.
func (s *server) fill(t *testing.T, name, hash string, n int) {
	t.Helper()
	var bulk strings.Builder
	for version := 1; version <= n; version++ {
		fmt.Fprintf(&bulk, `{"create":{"_id":"%s_%d"}}`+"\n", name, version)
		fmt.Fprintf(&bulk, `{"name":%q,"version":%d,"hash":%q}`+"\n", name, version, hash)
	}
	require.Contains(t, s.send(t, http.MethodPost, "/@/_bulk", bulk.String()), `"errors":false`)
}

// errorOf returns only the error of a call.
func errorOf[T any](_ T, err error) error { return err }

func add(t *testing.T, c *es.Client, m es.Metadata) int64 {
	t.Helper()
	version, err := c.Add(t.Context(), m)
	require.NoError(t, err, "Add fails, although no other writer is there")
	return version
}

func all(t *testing.T, c *es.Client, name string) (list []es.Metadata) {
	t.Helper()
	require.NoError(t, c.Each(t.Context(), name, func(m es.Metadata) error { list = append(list, m); return nil }))
	return list
}

// TestAddAndRead adds two versions through two clients, and reads them back.
func TestAddAndRead(t *testing.T) {
	s := start(t)
	one, other := s.client(t), s.client(t)
	_, err := one.Latest(t.Context(), "x")
	require.ErrorIs(t, err, es.ErrNotFound)
	first := es.Metadata{Name: "x", Version: 1, Size: 3, Hash: "h1", Meta: map[string]string{"Color": "red"}}
	second := es.Metadata{Name: "x", Version: 2, Size: 4, Hash: "h2", Headers: map[string]string{"Expires": "0"}}
	require.EqualValues(t, 1, add(t, one, first))
	require.EqualValues(t, 2, add(t, other, second))
	latest, err := one.Latest(t.Context(), "x")
	require.NoError(t, err)
	require.Equal(t, second, latest)
	old, err := other.Version(t.Context(), "x", 1)
	require.NoError(t, err)
	require.Equal(t, first, old)
	_, err = one.Version(t.Context(), "x", 3)
	require.ErrorIs(t, err, es.ErrNotFound)
	require.Equal(t, []es.Metadata{first, second}, all(t, one, "x"))
	require.ErrorIs(t, one.Create(t.Context(), es.Metadata{Name: "x", Version: 2}), es.ErrExists)
}

// TestLatestOfManyNewVersions adds versions that no search has seen yet. With up to 33 of them, the steps of Latest end
// in every possible way.
func TestLatestOfManyNewVersions(t *testing.T) {
	c := start(t).client(t)
	_, err := c.Latest(t.Context(), "x")
	require.ErrorIs(t, err, es.ErrNotFound, "Latest does not return ErrNotFound for an object without versions")
	for version := int64(1); version <= 33; version++ {
		require.NoError(t, c.Create(t.Context(), es.Metadata{Name: "x", Version: version}))
		latest, err := c.Latest(t.Context(), "x")
		require.NoError(t, err, "Latest misses a version that no search has seen yet")
		require.Equal(t, version, latest.Version, "Latest returns version %d, but %d exists", latest.Version, version)
	}
}

// TestConcurrentWriters checks that no version is taken twice or skipped, and that another client sees each one
// immediately.
func TestConcurrentWriters(t *testing.T) {
	s := start(t)
	clients := []*es.Client{s.client(t), s.client(t)}
	writers, adds := 8, ci.Size(3, 10)
	errs := make([]error, writers)
	var writing sync.WaitGroup
	for w := range writers {
		writing.Go(func() {
			for range adds {
				version, errAdd := clients[w%2].Add(t.Context(), es.Metadata{Name: "x", Size: int64(w)})
				latest, errLatest := clients[1-w%2].Latest(t.Context(), "x")
				own, errOwn := clients[1-w%2].Version(t.Context(), "x", version)
				errs[w] = errors.Join(errs[w], errAdd, errLatest, errOwn)
				assert.GreaterOrEqual(t, latest.Version, version, "Add returns the number of a version that does not exist")
				assert.EqualValues(t, w, own.Size, "Add returns the number of a version that another writer has created")
			}
		})
	}
	writing.Wait()
	require.NoError(t, errors.Join(errs...), "writers fail when they add versions at the same time")
	list := all(t, clients[0], "x")
	require.Len(t, list, writers*adds, "the number of versions is not the number of calls of Add")
	for i, m := range list {
		require.EqualValues(t, i+1, m.Version)
	}
}

// TestEachGoesThroughPages lists several pages. Each must skip documents that are not versions.
func TestEachGoesThroughPages(t *testing.T) {
	s := start(t)
	c := s.client(t)
	n := ci.Size(600, 2500)
	s.fill(t, "x", "", n)
	s.send(t, http.MethodPut, "/@/_doc/foreign_1", `{"name":7,"version":"1"}`)
	s.send(t, http.MethodPut, "/@/_doc/foreign_2", `{"name":"x","version":9999}`)
	for _, name := range []string{"", "x"} {
		list := all(t, c, name)
		require.Len(t, list, n)
		require.EqualValues(t, n, list[n-1].Version)
	}
	require.EqualValues(t, n+1, add(t, c, es.Metadata{Name: "x"}))
	_, err := c.Latest(t.Context(), "foreign")
	require.ErrorContains(t, err, "foreign_1")
	require.ErrorContains(t, errorOf(c.Version(t.Context(), "foreign", 2)), "foreign_2")
	require.ErrorIs(t, errorOf(c.Latest(t.Context(), "7")), es.ErrNotFound)
	require.Empty(t, all(t, c, "7"))
	enough := errors.New("enough")
	require.ErrorIs(t, c.Each(t.Context(), "x", func(es.Metadata) error { return enough }), enough)
}

// TestNamesAreNotWords uses names that a text field, or an unescaped ID, would confuse.
func TestNamesAreNotWords(t *testing.T) {
	c := start(t).client(t)
	names := []string{"a", "a b", "A", "a/b", "a_1", "a_1_1", "a*", "?", "%2F", "..", "é", "对象 存储",
		strings.Repeat("n", 500), `"quoted"`, "a+b&c=d"}
	for i, name := range names {
		require.EqualValues(t, 1, add(t, c, es.Metadata{Name: name, Size: int64(i)}), name)
	}
	for i, name := range names {
		latest, err := c.Latest(t.Context(), name)
		require.NoError(t, err)
		require.Equal(t, es.Metadata{Name: name, Version: 1, Size: int64(i)}, latest)
		require.Len(t, all(t, c, name), 1)
	}
	require.Len(t, all(t, c, ""), len(names))
}

// TestDamagedVersion checks that an unreadable version is an error, rather than a reason to serve an older one.
func TestDamagedVersion(t *testing.T) {
	s := start(t)
	c := s.client(t)
	add(t, c, es.Metadata{Name: "x"})
	s.send(t, http.MethodPut, "/@/_doc/x_2", `{"name":"x","version":2,"size":"23"}`)
	for _, reader := range []*es.Client{c, s.client(t)} {
		require.ErrorContains(t, errorOf(reader.Latest(t.Context(), "x")), "x_2")
		require.ErrorContains(t, reader.Each(t.Context(), "x", func(es.Metadata) error { return nil }), "x_2")
		require.NoError(t, errorOf(reader.Version(t.Context(), "x", 1)))
	}
}
