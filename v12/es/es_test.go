package es_test

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/common/metrics"
	"gostore/tools/ci"
	"gostore/tools/stack"
	"gostore/tools/stack/stacktest"
)

func TestMain(m *testing.M) { stacktest.Main(m) }

// server is an Elasticsearch server with an index for one test.
type server struct {
	url   string
	index string
}

// newServer gives a test an index of its own, and lets it run in parallel with the others.
func newServer(t *testing.T) *server {
	t.Parallel()

	s := &server{
		url:   stacktest.ElasticsearchURL(),
		index: "test-" + strings.ToLower(rand.Text()[:10]),
	}
	t.Cleanup(func() { require.NoError(t, stack.DeleteIndices(s.url, s.index)) })
	return s
}

// newClient calls es.New for the test's index.
func (s *server) newClient() (*es.Client, error) {
	cfg := es.Config{URL: s.url, Index: s.index}
	return es.New(cfg, metrics.New(), slog.New(slog.DiscardHandler))
}

// client returns a new client, which is closed when the test ends.
func (s *server) client(t *testing.T) *es.Client {
	client, err := s.newClient()
	require.NoError(t, err)
	t.Cleanup(client.Close)
	return client
}

// send sends a request directly to Elasticsearch, and returns the body of the response. In the path
// and the body, @ stands for the name of the index.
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
	require.Less(t, response.StatusCode, http.StatusBadRequest, "Elasticsearch refuses the request: %s", text)
	return string(text)
}

// expand replaces each @ with the name of the index.
func (s *server) expand(text string) string {
	return strings.ReplaceAll(text, "@", s.index)
}

// load writes many documents to an index. In bulk, each has a line for its action and one for its source.
//
// The requests are small, because the embedded server has one writer, and the other tests wait for it.
func (s *server) load(t *testing.T, index, bulk string) {
	t.Helper()
	const documentsPerRequest = 500

	lines := slices.Collect(strings.Lines(bulk))
	for chunk := range slices.Chunk(lines, 2*documentsPerRequest) {
		response := s.send(t, http.MethodPost, "/"+index+"/_bulk", strings.Join(chunk, ""))
		require.Contains(t, response, `"errors":false`)
	}
}

// createVersions creates the versions 1 to count of an object.
func (s *server) createVersions(t *testing.T, name, hash string, count int) {
	t.Helper()

	var bulk strings.Builder
	for number := 1; number <= count; number++ {
		fmt.Fprintf(&bulk, `{"create":{"_id":"%s_%d"}}`+"\n", name, number)
		fmt.Fprintf(&bulk, `{"name":%q,"version":%d,"hash":%q}`+"\n", name, number, hash)
	}
	s.load(t, "@", bulk.String())
}

// errorOf returns only the error of a call.
func errorOf[T any](_ T, err error) error { return err }

// addVersion adds a version, and returns its number.
func addVersion(t *testing.T, client *es.Client, metadata es.Metadata) int64 {
	t.Helper()

	number, err := client.Add(t.Context(), metadata)
	require.NoError(t, err, "Add fails, although there is no other writer")
	return number
}

// listVersions returns the versions of an object, or of all objects if name is "".
func listVersions(t *testing.T, client *es.Client, name string) []es.Metadata {
	t.Helper()

	var versions []es.Metadata
	err := client.Each(t.Context(), name, func(version es.Metadata) error {
		versions = append(versions, version)
		return nil
	})
	require.NoError(t, err)
	return versions
}

// TestAddAndRead adds two versions through two clients, and reads them back.
func TestAddAndRead(t *testing.T) {
	s := newServer(t)
	client := s.client(t)
	otherClient := s.client(t)

	_, err := client.Latest(t.Context(), "x")
	require.ErrorIs(t, err, es.ErrNotFound)

	first := es.Metadata{Name: "x", Version: 1, Size: 3, Hash: "h1", Meta: map[string]string{"Color": "red"}}
	second := es.Metadata{Name: "x", Version: 2, Size: 4, Hash: "h2", Headers: map[string]string{"Expires": "0"}}
	require.EqualValues(t, 1, addVersion(t, client, first))
	require.EqualValues(t, 2, addVersion(t, otherClient, second))

	latest, err := client.Latest(t.Context(), "x")
	require.NoError(t, err)
	require.Equal(t, second, latest, "Add does not store all fields of the metadata")

	old, err := otherClient.Version(t.Context(), "x", 1)
	require.NoError(t, err)
	require.Equal(t, first, old, "Add does not store all fields of the metadata")

	_, err = client.Version(t.Context(), "x", 3)
	require.ErrorIs(t, err, es.ErrNotFound)
	require.Equal(t, []es.Metadata{first, second}, listVersions(t, client, "x"))

	err = client.Create(t.Context(), es.Metadata{Name: "x", Version: 2})
	require.ErrorIs(t, err, es.ErrExists)
}

// TestLatestOfManyNewVersions adds versions that no search has seen yet. With up to 33 of them, the
// steps of Latest end in every possible way.
func TestLatestOfManyNewVersions(t *testing.T) {
	client := newServer(t).client(t)

	_, err := client.Latest(t.Context(), "x")
	require.ErrorIs(t, err, es.ErrNotFound, "Latest does not return ErrNotFound for an object without versions")

	for number := int64(1); number <= 33; number++ {
		require.NoError(t, client.Create(t.Context(), es.Metadata{Name: "x", Version: number}))

		latest, err := client.Latest(t.Context(), "x")
		require.NoError(t, err, "Latest misses a version that no search has seen yet")
		require.Equal(t, number, latest.Version, "Latest returns version %d, but %d exists", latest.Version, number)
	}
}

// TestConcurrentWriters checks that no version is taken twice or skipped, and that another client
// sees each one immediately.
func TestConcurrentWriters(t *testing.T) {
	const writers = 8
	addsPerWriter := ci.Size(3, 10)
	s := newServer(t)
	clients := []*es.Client{s.client(t), s.client(t)}

	var writing sync.WaitGroup
	for writer := range writers {
		writeClient := clients[writer%2]
		readClient := clients[(writer+1)%2]
		writing.Go(func() {
			for range addsPerWriter {
				err := addAndReadBack(t, writeClient, readClient, writer)
				assert.NoError(t, err, "writers fail when they add versions at the same time")
			}
		})
	}
	writing.Wait()

	versions := listVersions(t, clients[0], "x")
	require.Len(t, versions, writers*addsPerWriter, "the number of versions is not the number of calls of Add")
	for i, version := range versions {
		require.EqualValues(t, i+1, version.Version, "a version number was skipped")
	}
}

// addAndReadBack adds a version of x, and checks that another client sees it. The version's size is
// the number of the writer, which shows who has created it.
func addAndReadBack(t *testing.T, writeClient, readClient *es.Client, writer int) error {
	number, err := writeClient.Add(t.Context(), es.Metadata{Name: "x", Size: int64(writer)})
	if err != nil {
		return err
	}

	latest, err := readClient.Latest(t.Context(), "x")
	if err != nil {
		return err
	}
	assert.GreaterOrEqual(t, latest.Version, number, "Add returns the number of a version that does not exist")

	added, err := readClient.Version(t.Context(), "x", number)
	if err != nil {
		return err
	}
	assert.EqualValues(t, writer, added.Size, "Add returns the number of a version that another writer has created")
	return nil
}

// TestEachGoesThroughPages lists several pages. Each must go on after a damaged document, and
// then report that the list is incomplete.
func TestEachGoesThroughPages(t *testing.T) {
	s := newServer(t)
	client := s.client(t)
	count := ci.Size(600, 2500)
	s.createVersions(t, "x", "", count)
	s.send(t, http.MethodPut, "/@/_doc/invalid_1", `{"name":7,"version":"1"}`)
	s.send(t, http.MethodPut, "/@/_doc/invalid_2", `{"name":"x","version":9999}`)

	listed := 0
	err := client.Each(t.Context(), "", func(es.Metadata) error {
		listed++
		return nil
	})
	require.ErrorIs(t, err, es.ErrIncomplete, "an incomplete list looks complete")
	require.Equal(t, count, listed)

	versions := listVersions(t, client, "x")
	require.Len(t, versions, count)
	require.EqualValues(t, count, versions[count-1].Version)
	require.EqualValues(t, count+1, addVersion(t, client, es.Metadata{Name: "x"}))

	// An invalid document is an error for the name in its ID, but not for the name in its content.
	require.ErrorContains(t, errorOf(client.Latest(t.Context(), "invalid")), "invalid_")
	require.ErrorContains(t, errorOf(client.Version(t.Context(), "invalid", 2)), "invalid_2")
	require.ErrorIs(t, errorOf(client.Latest(t.Context(), "7")), es.ErrNotFound)
	require.Empty(t, listVersions(t, client, "7"))

	errEnough := errors.New("enough")
	err = client.Each(t.Context(), "x", func(es.Metadata) error { return errEnough })
	require.ErrorIs(t, err, errEnough, "Each does not return the error of its callback")
}

// TestNamesAreNotWords uses names that a text field, or an unescaped ID, would confuse.
func TestNamesAreNotWords(t *testing.T) {
	client := newServer(t).client(t)
	names := []string{
		"a", "a b", "A", "a/b", "a_1", "a_1_1", "a*", "?", "%2F", "..", "é", "对象 存储",
		strings.Repeat("n", 500), `"quoted"`, "a+b&c=d",
	}

	for i, name := range names {
		number := addVersion(t, client, es.Metadata{Name: name, Size: int64(i)})
		require.EqualValues(t, 1, number, "%q is confused with another name", name)
	}

	for i, name := range names {
		latest, err := client.Latest(t.Context(), name)
		require.NoError(t, err)
		require.Equal(t, es.Metadata{Name: name, Version: 1, Size: int64(i)}, latest)
		require.Len(t, listVersions(t, client, name), 1)
	}
	require.Len(t, listVersions(t, client, ""), len(names))
}

// TestDamagedVersion checks that an unreadable version is an error, rather than a reason to serve
// an older one.
func TestDamagedVersion(t *testing.T) {
	s := newServer(t)
	runningClient := s.client(t)
	addVersion(t, runningClient, es.Metadata{Name: "x"})
	s.send(t, http.MethodPut, "/@/_doc/x_2", `{"name":"x","version":2,"size":"23"}`)

	for _, client := range []*es.Client{runningClient, s.client(t)} {
		_, err := client.Latest(t.Context(), "x")
		require.ErrorContains(t, err, "x_2")

		err = client.Each(t.Context(), "x", func(es.Metadata) error { return nil })
		require.ErrorContains(t, err, "x_2")

		_, err = client.Version(t.Context(), "x", 1)
		require.NoError(t, err, "the intact version cannot be read")
	}
}
