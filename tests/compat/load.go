package compat

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/stretchr/testify/require"
)

// indexFormat has the settings that all releases give an index. They are not saved, because the
// embedded Elasticsearch does not show them.
const indexFormat = `{
	"settings": {"number_of_shards": 1, "auto_expand_replicas": "0-1", "default_pipeline": "_none"},
	"aliases": %s,
	"mappings": %s
}`

// loadIndices creates the indices in a file. It returns the URL of an Elasticsearch in which they
// look as if it had always had them.
//
// Elasticsearch gives each new index a random history, from which the store would rightly conclude
// that it was restored from a snapshot. So the URL is that of a proxy that shows the saved ones.
func (s store) loadIndices(path string) string {
	var indices map[string]savedIndex
	readJSON(s.t, path, &indices)
	s.t.Cleanup(s.deleteMetadata)

	var histories []string // the new one and the saved one in turn
	for name, saved := range indices {
		s.askElasticsearch(http.MethodPut, "/"+name, fmt.Sprintf(indexFormat, saved.Aliases, saved.Mappings))
		s.writeDocuments(name, saved)

		history, lastWrite := s.position(name)
		require.Equal(s.t, saved.LastWrite, lastWrite, "the sequence numbers of %s", name)
		histories = append(histories, history, saved.History)
	}
	return s.replaceInStats(strings.NewReplacer(histories...))
}

// writeDocuments gives each document its saved sequence number. It uses up the other numbers by
// deleting a document that does not exist.
func (s store) writeDocuments(name string, saved savedIndex) {
	writes := slices.Repeat([]string{`{"delete": {"_id": "missing"}}` + "\n"}, int(saved.LastWrite)+1)
	for _, doc := range saved.Documents {
		id, err := json.Marshal(doc.ID)
		require.NoError(s.t, err)

		var source bytes.Buffer
		require.NoError(s.t, json.Compact(&source, doc.Source))
		writes[doc.SeqNo] = fmt.Sprintf(`{"create": {"_id": %s}}`+"\n%s\n", id, &source)
	}

	response := s.askElasticsearch(http.MethodPost, "/"+name+"/_bulk", strings.Join(writes, ""))
	require.Equal(s.t, "false", jsonFacts(s.t, response)[".errors"], "%s", response)
	s.askElasticsearch(http.MethodPost, "/"+name+"/_refresh", "")
}

// replaceInStats starts a proxy in front of Elasticsearch that changes only its statistics, and
// returns the proxy's URL.
func (s store) replaceInStats(replacer *strings.Replacer) string {
	target, err := url.Parse(s.Servers.URLs().Elasticsearch)
	require.NoError(s.t, err)
	proxy := s.Gates.NewProxy(target)

	proxy.ModifyResponse = func(response *http.Response) error {
		if !strings.Contains(response.Request.URL.Path, "/_stats/") {
			return nil
		}
		defer response.Body.Close() // only read

		original, err := io.ReadAll(response.Body)
		if err != nil {
			return err
		}
		replaced := replacer.Replace(string(original))
		response.Body = io.NopCloser(strings.NewReader(replaced))
		response.Header.Set("Content-Length", strconv.Itoa(len(replaced)))
		return nil
	}

	withoutCompression := func(w http.ResponseWriter, r *http.Request) {
		r.Header.Del("Accept-Encoding")
		proxy.ServeHTTP(w, r)
	}
	return s.Gates.NewServer(s.t, http.HandlerFunc(withoutCompression)).URL
}
