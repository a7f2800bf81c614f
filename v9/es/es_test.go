package es_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter9/es"
	"gostore/common/httpd"
	"gostore/common/metrics"
	"gostore/tools/stack"
)

// server is an Elasticsearch server with an index for one test.
type server struct{ url, index string }

func start(t *testing.T) *server {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	servers, err := stack.Acquire(ctx, stack.Request{Ways: stack.ForTests(), Log: func(line string) { t.Log(line) }})
	require.NoError(t, err)
	s := &server{servers.URLs().Elasticsearch, "test-" + strings.ToLower(rand.Text()[:10])}
	t.Cleanup(func() {
		require.NoError(t, stack.DeleteIndices(s.url, s.index))
		require.NoError(t, servers.Close(context.Background()))
	})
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

// send sends a request directly to Elasticsearch. In the path, @ stands for the name of the index.
func (s *server) send(t *testing.T, method, path, body string) string {
	t.Helper()
	request, err := http.NewRequest(method, s.url+strings.ReplaceAll(path, "@", s.index), strings.NewReader(body))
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

func add(t *testing.T, c *es.Client, m es.Metadata) int64 {
	t.Helper()
	version, err := c.Add(t.Context(), m)
	require.NoError(t, err)
	return version
}

func all(t *testing.T, c *es.Client, name string) (list []es.Metadata) {
	t.Helper()
	require.NoError(t, c.Each(t.Context(), name, func(m es.Metadata) error { list = append(list, m); return nil }))
	return list
}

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
	for version := int64(1); version <= 33; version++ {
		require.NoError(t, c.Create(t.Context(), es.Metadata{Name: "x", Version: version}))
		latest, err := c.Latest(t.Context(), "x")
		require.NoError(t, err)
		require.Equal(t, version, latest.Version)
	}
}

// TestConcurrentWriters checks that no version is taken twice or skipped.
func TestConcurrentWriters(t *testing.T) {
	s := start(t)
	clients := []*es.Client{s.client(t), s.client(t)}
	const writers, adds = 8, 10
	errs := make([]error, writers)
	var writing sync.WaitGroup
	for w := range writers {
		writing.Go(func() {
			for range adds {
				_, err := clients[w%2].Add(t.Context(), es.Metadata{Name: "x", Size: int64(w)})
				errs[w] = errors.Join(errs[w], err)
			}
		})
	}
	writing.Wait()
	require.NoError(t, errors.Join(errs...))
	list := all(t, clients[0], "x")
	require.Len(t, list, writers*adds)
	for i, m := range list {
		require.EqualValues(t, i+1, m.Version)
	}
}

// TestEachGoesThroughPages lists several pages. Each must skip documents that are not versions.
func TestEachGoesThroughPages(t *testing.T) {
	s := start(t)
	c := s.client(t)
	var bulk strings.Builder
	for i := range 2500 {
		fmt.Fprintf(&bulk, "{\"create\":{\"_id\":\"x_%d\"}}\n{\"name\":\"x\",\"version\":%d,\"size\":1,\"hash\":\"\"}\n", i+1,
			i+1)
	}
	require.Contains(t, s.send(t, http.MethodPost, "/@/_bulk", bulk.String()), `"errors":false`)
	s.send(t, http.MethodPut, "/@/_doc/foreign_1", `{"name":7,"version":"1"}`)
	s.send(t, http.MethodPut, "/@/_doc/foreign_2", `{"name":"x","version":9999}`)
	for _, name := range []string{"", "x"} {
		list := all(t, c, name)
		require.Len(t, list, 2500)
		require.EqualValues(t, 2500, list[2499].Version)
	}
	require.EqualValues(t, 2501, add(t, c, es.Metadata{Name: "x"}))
	_, err := c.Latest(t.Context(), "foreign")
	require.ErrorContains(t, err, "foreign_1")
	enough := errors.New("enough")
	require.ErrorIs(t, c.Each(t.Context(), "x", func(es.Metadata) error { return enough }), enough)
}

// TestIndexIsDeleted deletes the index, which the next write creates again. Names must still be keywords, and the
// store must keep its identity.
func TestIndexIsDeleted(t *testing.T) {
	s := start(t)
	c := s.client(t)
	add(t, c, es.Metadata{Name: "x y"})
	store, err := c.Store(t.Context())
	require.NoError(t, err)
	s.send(t, http.MethodDelete, "/@", "")
	require.EqualValues(t, 1, add(t, c, es.Metadata{Name: "x y"}))
	require.Len(t, all(t, c, "x y"), 1)
	again, err := s.client(t).Store(t.Context())
	require.NoError(t, err)
	require.Equal(t, store, again)
	require.Regexp(t, "^"+s.index+"/[A-Z2-7]{26}$", store)
	s.send(t, http.MethodDelete, "/@", "")
	require.Empty(t, all(t, c, ""))
}

// TestUnusableIndex checks the errors for an index without our mapping, and for the alias of chapter 8.
func TestUnusableIndex(t *testing.T) {
	for name, test := range map[string]struct{ path, body, want string }{
		"text": {"/@/_doc/x_1", `{"name":"x","version":1}`,
			"index @ stores names as analysed text, not as keywords: set ES_INDEX to another name"},
		"alias": {"/@-000001", `{"aliases":{"@":{}}}`, "@ is an alias: this store belongs to chapter 8 or later"},
	} {
		t.Run(name, func(t *testing.T) {
			s := start(t)
			s.send(t, http.MethodPut, test.path, strings.ReplaceAll(test.body, "@", s.index))
			_, err := s.newClient()
			require.EqualError(t, err, strings.ReplaceAll(test.want, "@", s.index))
		})
	}
}

func TestUnreachable(t *testing.T) {
	c, err := es.New(es.Config{URL: "http://me:secret@127.0.0.1:1", Index: "x"}, metrics.New(),
		slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	defer c.Close()
	for range 3 {
		_, err := c.Add(t.Context(), es.Metadata{Name: "x"})
		require.ErrorIs(t, err, es.ErrUnreachable)
		require.ErrorIs(t, c.Ready(t.Context()), es.ErrUnreachable)
		require.ErrorIs(t, c.Each(t.Context(), "x", nil), es.ErrUnreachable)
		require.NotContains(t, err.Error(), "secret")
	}
}

// TestRefusal makes Elasticsearch refuse writes. The error must contain the reason.
func TestRefusal(t *testing.T) {
	s := start(t)
	c := s.client(t)
	s.send(t, http.MethodPut, "/@/_block/write", "")
	_, err := c.Add(t.Context(), es.Metadata{Name: "x"})
	var answer *httpd.Error
	require.ErrorAs(t, err, &answer)
	require.Equal(t, http.StatusServiceUnavailable, answer.Status)
	require.Contains(t, answer.Message, "index write (api)")
}
