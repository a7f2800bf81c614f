package conformance

import (
	"crypto/rand"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/common/embedded/elastic"
	"gostore/tools/ci"
	"gostore/tools/stack"
)

//nolint:gochecknoglobals // a flag
var update = flag.Bool("update", false, "write the answers of the real Elasticsearch to "+scriptFile)

const scriptFile = "elasticsearch.txt"

func TestEmbeddedElasticsearch(t *testing.T) {
	server, err := elastic.Listen("127.0.0.1:0", t.TempDir())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Close()) })
	testElasticsearch(t, server.URL())
	t.Run("RefusesTheRest", func(t *testing.T) { refusesTheRest(t, newElasticsearch(t, server.URL())) })
}

func TestElasticsearch(t *testing.T) {
	testElasticsearch(t, realServers(t, false).Elasticsearch)
}

func testElasticsearch(t *testing.T, url string) {
	t.Run("Answers", func(t *testing.T) { answers(t, newElasticsearch(t, url)) })
	t.Run("Cluster", func(t *testing.T) { describesCluster(t, newElasticsearch(t, url)) })
	t.Run("Durability", func(t *testing.T) { durability(t, newElasticsearch(t, url)) })
	t.Run("Shards", func(t *testing.T) { shards(t, newElasticsearch(t, url)) })
	t.Run("Counts", func(t *testing.T) { counts(t, newElasticsearch(t, url)) })
	t.Run("Unassigned", func(t *testing.T) { unassigned(t, newElasticsearch(t, url)) })
	t.Run("References", func(t *testing.T) { references(t, newElasticsearch(t, url)) })
	t.Run("RefreshComesByItself", func(t *testing.T) { refreshComesByItself(t, newElasticsearch(t, url)) })
}

// elasticsearch is a client with its own index prefix.
type elasticsearch struct{ url, prefix string }

func newElasticsearch(t *testing.T, url string) *elasticsearch {
	e := &elasticsearch{url, "conformance-" + strings.ToLower(rand.Text())}
	t.Cleanup(func() { require.NoError(t, stack.DeleteIndices(url, e.prefix)) })
	return e
}

// send sends "METHOD /path body", in which @ stands for the prefix and \n for a line break. In the response, @
// replaces the prefix again.
func (e *elasticsearch) send(t *testing.T, line string) (status int, answer string) {
	words := append(strings.SplitN(strings.NewReplacer("@", e.prefix, `\n`, "\n").Replace(line), " ", 3), "")
	request, err := http.NewRequest(words[0], e.url+words[1], strings.NewReader(words[2]))
	require.NoError(t, err)
	request.Header.Set("Content-Type", "application/json")
	if strings.Contains(words[1], "_bulk") {
		request.Header.Set("Content-Type", "application/x-ndjson")
	}
	response, err := http.DefaultClient.Do(request)
	require.NoError(t, err)
	defer response.Body.Close() // the error does not matter: the body has been read by then
	body, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	return response.StatusCode, strings.ReplaceAll(string(body), e.prefix, "@")
}

// answers sends all requests of the script and compares each response with the real server's, which is in the next
// line.
func answers(t *testing.T, e *elasticsearch) {
	script, err := os.ReadFile(scriptFile)
	require.NoError(t, err)
	lines := strings.Split(strings.TrimSpace(string(script)), "\n")
	for i, line := range lines {
		if strings.HasPrefix(line, "#") || strings.HasPrefix(line, "\t") {
			continue
		}
		status, answer := e.send(t, line)
		got := fmt.Sprintf("\t%d %s", status, stable(t, answer))
		if *update {
			lines[i+1] = got
			continue
		}
		assert.Equal(t, lines[i+1], got, line)
	}
	if *update {
		require.NoError(t, os.WriteFile(scriptFile, []byte(strings.Join(lines, "\n")+"\n"), 0o600))
	}
}

// stable removes the parts of a response that no client can rely on, and explanations for people.
func stable(t *testing.T, answer string) string {
	if answer == "" {
		return ""
	}
	var value any
	require.NoError(t, json.Unmarshal([]byte(answer), &value), answer)
	strip(value)
	text, err := json.Marshal(value)
	require.NoError(t, err)
	return string(text)
}

func strip(value any) {
	switch v := value.(type) {
	case []any:
		for _, inner := range v {
			strip(inner)
		}
	case map[string]any:
		if v["cluster_name"] != nil { // a health report, whose numbers depend on other tests
			maps.DeleteFunc(v, func(name string, _ any) bool { return name != "status" && name != "timed_out" })
		}
		for _, name := range []string{"took", "ingest_took", "_shards", "shards_acknowledged", "indices", "_score",
			"max_score", "uuid",
			"index_uuid", "shard", "reason", "caused_by", "resource.type", "resource.id", "composed_of", "settings"} {
			delete(v, name)
		}
		for _, inner := range v {
			strip(inner)
		}
	}
}

// refusesTheRest sends requests that only the real server supports. The embedded one must refuse them.
func refusesTheRest(t *testing.T, e *elasticsearch) {
	e.send(t, `PUT /@a {"mappings":{"properties":{"name":{"type":"keyword"},"version":{"type":"long"},`+
		`"t":{"type":"text"}}}}`)
	for _, line := range []string{
		`GET /_cat/indices`, `PUT /@a/_settings {"index.codec":"x"}`, `POST /@a/_pit`, `POST /@a/_count {"query":{}}`,
		`POST /@a/_search {"aggs":{}}`, `POST /@a/_search {"query":{"range":{"version":{"gt":1}}}}`,
		`POST /@a/_search {"query":{"term":{"t":"x"}}}`, `POST /@a/_search {"query":{"range":{"name":{"from":"a"}}}}`,
		`POST /@a/_search {"from":1}`, `POST /@a/_search {"_source":["t"]}`, `POST /@a/_search {"sort":[{"t":"asc"}]}`,
		`POST /@a/_search?scroll=1m`, `PUT /@b {"mappings":{"properties":{"n":{"type":"double"}}}}`,
		`PUT /@b {"settings":{"index.codec":"x"}}`, `PUT /@a/_doc/1?refresh=true {}`, `GET /@a/_stats`, `PUT /@a/_close`,
		`POST /@a/_bulk {"update":{"_id":"1"}}\n{}\n`, `POST /@a/_update/1 {}`, `POST /@a/_shrink/@b`,
		`POST /@a/_search {"query":{"exists":{"field":"t"}}}`, `GET /_cluster/health/@b`, `GET /_index_template/@*`,
		`PUT /@b {"mappings":{"dynamic":"strict"}}`, `PUT /@a/_mapping {"dynamic":false}`,
		`POST /@a/_search?preference=_shards:0`, `POST /@a/_search {"sort":[{"_seq_no":{"order":"asc"}}]}`,
		`POST /@a/_search {"query":{"terms":{"hash":["h"]}}}`, `POST /@a/_search {"docvalue_fields":["name"]}`,
		`POST /@a/_search {"query":{"bool":{"must_not":{"exists":{"field":"name"}}}}}`,
		`POST /@a/_search {"size":0,"aggregations":{"blobs":{"composite":{"size":1}}}}`,
	} {
		status, answer := e.send(t, line)
		require.Equal(t, http.StatusBadRequest, status, line)
		require.Contains(t, answer, "the embedded Elasticsearch does not know", line)
		require.Contains(t, answer, "see STACK=docker", line)
	}
}

// describesCluster sends the requests with which chapter 12 checks a node and its cluster.
func describesCluster(t *testing.T, e *elasticsearch) {
	_, health := e.send(t, `GET /_cluster/health?timeout=1s`)
	require.Regexp(t, `"number_of_nodes":[1-9]`, health)

	_, state := e.send(t, `GET /_cluster/state/version`)
	require.Regexp(t, `"cluster_uuid":"[^"]+"`, state)

	e.send(t, `PUT /@a-1 {"aliases":{"@a":{}}}`)
	e.send(t, `PUT /@a/_block/write`)
	_, state = e.send(t, `GET /_cluster/state/nodes,metadata,routing_table,blocks/@a,@missing`+
		`?filter_path=nodes,metadata.cluster_coordination,routing_table,blocks`)
	require.Contains(t, state, `"transport_address":"`)
	require.Contains(t, state, `"last_committed_config":["`)
	require.Regexp(t, `"@a-1":{"shards":{"0":\[[^]]*"state":"STARTED"`, state)
	require.Regexp(t, `"@a-1":{"8":{[^}]*"levels":\["write"]`, state)

	_, disks := e.send(t, `GET /_nodes/stats/fs?timeout=2s&filter_path=nodes.*.name,nodes.*.roles,nodes.*.fs.data`)
	require.Contains(t, disks, `"roles":["data"`)
	for _, field := range []string{"total", "free", "available"} {
		require.Regexp(t, `"data":\[{[^}]*"`+field+`_in_bytes":[1-9]`, disks)
	}

	_, settings := e.send(t, `GET /_cluster/settings?include_defaults=true&flat_settings=true`+
		`&filter_path=*.cluster*disk*`)
	require.Regexp(t, `"cluster.routing.allocation.disk.threshold_enabled":"(true|false)"`, settings)
}

func refreshComesByItself(t *testing.T, e *elasticsearch) {
	ci.Only(t) // it waits in real time
	e.send(t, `PUT /@a {"mappings":{"properties":{"name":{"type":"keyword"}}}}`)
	e.send(t, `PUT /@a/_doc/1 {"name":"a"}`)
	require.Eventually(t, func() bool {
		_, answer := e.send(t, `POST /@a/_search {"query":{"term":{"name":"a"}}}`)
		return strings.Contains(answer, `"_id":"1"`)
	}, timeout, 10*time.Millisecond)
}

// realServers returns the real servers, given or in Docker. It skips the test if there are none, unless STACK asks for
// them.
func realServers(t *testing.T, brokerOnly bool) stack.URLs {
	forced := stack.Forced()
	if forced == stack.Embedded {
		t.Skip("the embedded ones have tests of their own")
	}
	request := stack.Request{Ways: []stack.Way{stack.Given, stack.Docker}, Log: func(line string) { t.Log(line) }}
	request.BrokerOnly = brokerOnly && os.Getenv("RABBITMQ_SERVER") != ""
	servers, err := stack.Acquire(t.Context(), request)
	if err != nil && forced == "" {
		t.Skip("there is no real one:", err)
	}
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, servers.Close(t.Context())) })
	return servers.URLs()
}
