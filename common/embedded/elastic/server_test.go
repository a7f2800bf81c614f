package elastic

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// createIndex is the request that creates the index i, which only a request refreshes.
const createIndex = `PUT /i {"settings":{"refresh_interval":-1},"mappings":{"dynamic":false,"properties":{` +
	`"name":{"type":"keyword"},"version":{"type":"long"},"blobs":{"type":"keyword"}}}}`

// testServer is a server, and the test that fails if one of its methods does.
type testServer struct {
	*Server
	t *testing.T
}

// start runs a server until the end of the test, unless the test closes it.
func start(t *testing.T, dir string) testServer {
	server, err := Listen("127.0.0.1:0", dir)
	require.NoError(t, err)
	t.Cleanup(func() { _ = server.Close() }) // it may be closed already
	return testServer{server, t}
}

// send takes a method, a path and perhaps a body, separated by spaces.
func (s testServer) send(request string) *httptest.ResponseRecorder {
	method, rest, _ := strings.Cut(request, " ")
	path, body, _ := strings.Cut(rest, " ")

	response := httptest.NewRecorder()
	s.http.Handler.ServeHTTP(response, httptest.NewRequest(method, path, strings.NewReader(body)))
	return response
}

// must returns the response to a request that has to succeed.
func (s testServer) must(format string, args ...any) string {
	s.t.Helper()

	response := s.send(fmt.Sprintf(format, args...))
	require.Less(s.t, response.Code, http.StatusMultipleChoices, response.Body.String())
	return response.Body.String()
}

// page is the response to a search.
type page struct {
	Scroll string `json:"_scroll_id"`
	Hits   struct {
		Hits []struct {
			Source json.RawMessage `json:"_source"`
		}
	}
}

func (s testServer) search(request string) page {
	s.t.Helper()

	var found page
	require.NoError(s.t, json.Unmarshal([]byte(s.must("%s", request)), &found))
	return found
}

func (p page) sources() []string {
	var sources []string
	for _, hit := range p.Hits.Hits {
		sources = append(sources, string(hit.Source))
	}
	return sources
}

func readFile(t *testing.T, dir, name string) []byte {
	content, err := os.ReadFile(filepath.Join(dir, name))
	require.NoError(t, err)
	return content
}

// dirWith returns a new directory with one file.
func dirWith(t *testing.T, name string, content []byte) string {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	return dir
}

// TestAnswersAreOnDisk sends each request to a new server, on a copy of the file that the last one
// had when it responded.
func TestAnswersAreOnDisk(t *testing.T) {
	dir := t.TempDir()
	for _, step := range []string{
		`200 PUT /_index_template/i {"index_patterns":["i"],"allow_auto_create":false}`,
		`200 PUT /i {"aliases":{"m":{}},"mappings":{"dynamic":false}}`,
		`201 PUT /m/_doc/a?op_type=create {"name":"a"}`,
		`200 POST /i/_bulk {"create":{"_id":"b"}}` + "\n{}\n",
		`409 PUT /m/_doc/b?op_type=create {"name":"b"}`,
		`200 PUT /i/_doc/a?if_seq_no=0&if_primary_term=1 {"name":"c"}`,
		`200 POST /i/_bulk {"delete":{"_id":"b"}}` + "\n",
		`404 GET /m/_doc/b`,
		`201 PUT /m/_doc/b?op_type=create {"name":"b"}`,
		`200 PUT /m/_mapping {"properties":{"size":{"type":"long"}}}`,
		`400 PUT /m/_doc/d {"size":"d"}`,
		`200 PUT /i/_block/write`,
		`403 PUT /m/_doc/c {"name":"c"}`,
		`200 DELETE /i`,
		`404 PUT /i/_doc/c {"name":"c"}`,
	} {
		status, request, _ := strings.Cut(step, " ")
		s := start(t, dir)
		require.Equal(t, status, fmt.Sprint(s.send(request).Code), step)

		dir = dirWith(t, fileName, readFile(t, dir, fileName))
	}
}

// TestSharedCommitsKeepConditions fails if writers in one transaction do not see each other.
func TestSharedCommitsKeepConditions(t *testing.T) {
	const writers, documents = 8, 20
	s := start(t, t.TempDir())

	var running sync.WaitGroup
	created := make(chan int, writers*documents)
	for range writers {
		running.Go(func() {
			for n := range documents {
				status := s.send(fmt.Sprintf("PUT /i/_doc/%d?op_type=create {}", n)).Code
				if status == http.StatusCreated {
					created <- n
					continue
				}
				assert.Equal(t, http.StatusConflict, status)
			}
		})
	}
	running.Wait()

	require.Len(t, created, documents)
}

// TestSizeFollowsDocuments replaces and deletes documents, and checks that the file stops growing.
func TestSizeFollowsDocuments(t *testing.T) {
	dir := t.TempDir()
	s := start(t, dir)
	s.must(createIndex)

	churn := func(from, to int) int {
		for round := from; round < to; round++ {
			var bulk strings.Builder
			for n := range 100 {
				source := fmt.Sprintf(`{"name":"%d","version":%d,"blobs":["%064d"]}`, n, round, round)
				fmt.Fprintf(&bulk, "{\"index\":{\"_id\":\"%d\"}}\n%s\n", n, source)
				fmt.Fprintf(&bulk, "{\"delete\":{\"_id\":\"gone-%d-%d\"}}\n", round, n)
			}
			s.must("POST /i/_bulk %s", bulk.String())
			s.must("POST /i/_refresh")
		}
		return len(readFile(t, dir, fileName))
	}

	early := churn(0, 10)
	late := churn(10, 80)
	require.LessOrEqual(t, late, 2*early) // the file grows by doubling
}

// TestImmenseTermIsRefused fails if a key that bbolt cannot store aborts the other writes.
func TestImmenseTermIsRefused(t *testing.T) {
	s := start(t, t.TempDir())
	s.must(createIndex)

	const create = `{"create":{"_id":"%s"}}` + "\n" + `{"name":"%s"}` + "\n"
	s.must("POST /i/_bulk "+create+create, "long", strings.Repeat("x", 40_000), "short", "x")

	require.Equal(t, http.StatusNotFound, s.send("GET /i/_doc/long").Code)
	s.must("GET /i/_doc/short")
}
