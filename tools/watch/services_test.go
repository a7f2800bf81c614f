package watch

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/common/embedded/elastic"
	"gostore/tools/stack"
)

// elasticsearchAt is a stack.Servers that only knows the URL of Elasticsearch.
type elasticsearchAt struct {
	stack.Servers
	url string
}

func (e elasticsearchAt) URLs() stack.URLs { return stack.URLs{Elasticsearch: e.url} }

// TestStateOfElasticsearch uses the stand-in, which serves fewer paths than the real server.
func TestStateOfElasticsearch(t *testing.T) {
	standIn, err := elastic.Listen("127.0.0.1:0", t.TempDir())
	require.NoError(t, err)

	page := &Page{has: features{Versions: true}, cfg: Config{Servers: elasticsearchAt{url: standIn.URL()}}}
	s := &stream{page: page, client: &http.Client{Timeout: askTimeout}}

	running := s.servers(t.Context())
	require.NoError(t, standIn.Close())
	stopped := s.servers(t.Context())

	require.Equal(t, []server{{elasticsearch, alive}}, running)
	require.Equal(t, []server{{elasticsearch, dead}}, stopped)
}
