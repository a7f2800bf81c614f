package conformance

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// unassigned checks the responses for an index whose shard is on no node, as on a full disk.
func unassigned(t *testing.T, e *elasticsearch) {
	e.must(t, `PUT /@a?wait_for_active_shards=0 {"settings":{"routing.allocation.enable":"none"},`+
		`"mappings":{"properties":{"name":{"type":"keyword"},"version":{"type":"long"}}}}`)

	require.Eventually(t, func() bool { // Elasticsearch 9 decides in the background
		_, health := e.send(t, `GET /_cluster/health/@a`)
		return strings.Contains(health, `"status":"red"`) && strings.Contains(health, `"active_shards":0`)
	}, time.Minute, 10*time.Millisecond)

	status, answer := e.send(t, `GET /@a/_doc/x`)
	require.Equal(t, http.StatusServiceUnavailable, status)
	require.Contains(t, answer, `"type":"no_shard_available_action_exception"`)

	status, answer = e.send(t, `POST /@a/_search?allow_partial_search_results=false {"size":1}`)
	require.Equal(t, http.StatusServiceUnavailable, status)
	require.Contains(t, answer, `"reason":""`)
	require.Regexp(t, `"caused_by":{[^}]*missing shards \[\[@a\]\[0\]\]`, answer)

	require.Contains(t, string(e.must(t, `GET /@a/_stats/docs?level=shards`)), `"indices":{}`)

	e.must(t, `PUT /@a/_settings {"routing.allocation.enable":"all"}`)
	require.Contains(t, string(e.must(t, `GET /_cluster/health/@a?wait_for_active_shards=1`)), `"active_shards":1`)
}
