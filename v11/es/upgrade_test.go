package es_test

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter11/es"
)

// TestIndexOfChapter7 opens indices that an earlier version of chapter 7 has created from templates. They must get the
// field removedHash, and the templates must no longer create them.
func TestIndexOfChapter7(t *testing.T) {
	const settings = `"settings": {"number_of_shards": 1, "auto_expand_replicas": "0-1"}`
	indices := map[string]string{"@": mappings, "@-uploads": `"mappings": {
		"_meta": {"store": "second"}, "dynamic": false, "properties": {
		"upload": {"type": "keyword"}, "number": {"type": "long"}, "time": {"type": "long"}, "hash": {"type": "keyword"}
	}}`}
	s := start(t)
	for index, fields := range indices {
		s.send(t, http.MethodPut, "/_index_template/"+index,
			fmt.Sprintf(`{"index_patterns":[%q],"template":{%s,%s}}`, index, settings, fields))
		s.send(t, http.MethodPut, "/"+index, "")
	}
	s.fill(t, "x", "h", 3)
	c := s.client(t)
	for index := range indices {
		require.Contains(t, s.send(t, http.MethodGet, "/"+index, ""), `"removedHash":{"type":"keyword"}`)
		require.Contains(t, s.send(t, http.MethodGet, "/_index_template/"+index, ""), `"allow_auto_create":false`)
	}
	require.EqualValues(t, 4, add(t, c, es.Metadata{Name: "x"}))
	require.Len(t, all(t, c, "x"), 4)
	require.Equal(t, s.index+"/first", storeOf(t, c))
}
