package suite

import (
	"io"
	"net/http"
	"net/url"
	"path"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/cluster"
)

// nodeIsCutOff gives the store two Elasticsearch nodes, and cuts off one after the other. The store
// must use the second, and then return 503 instead of the 404 of an old copy.
func nodeIsCutOff(t *testing.T, s *Store) {
	first := s.startNode(t)
	second := s.startNode(t)
	s = s.Another(t, func(cfg *cluster.Config) {
		cfg.Env = append(cfg.Env, "ES_SERVER="+first.url+","+second.url)
	})
	name := NewName()
	body := NewBody(1000)
	s.Put(t, name, body)

	first.isCutOff.Store(true)
	s.RequireWorks(t, name, body)

	second.isCutOff.Store(true)
	Eventually(t, recoveryTimeout, func() error { return s.CheckUnavailable(t, name) })
	health := s.Send(t, http.MethodGet, s.API[0]+"/healthz", nil)
	RequireStatus(t, http.StatusServiceUnavailable, health, "/healthz without a usable node")
	require.Contains(t, string(health.Body), "master_not_discovered_exception")

	first.isCutOff.Store(false)
	s.RequireWorks(t, name, body)
}

// proxyNode is a proxy that plays one node of an Elasticsearch cluster. While it is cut off, it has
// no master, and finds no versions.
type proxyNode struct {
	url      string
	next     http.Handler
	isCutOff atomic.Bool
}

func (s *Store) startNode(t *testing.T) *proxyNode {
	target, err := url.Parse(s.Servers.URLs().Elasticsearch)
	require.NoError(t, err)

	node := &proxyNode{next: s.Gates.NewProxy(target)}
	server := s.Gates.NewServer(t, node)
	node.url = server.URL
	return node
}

func (n *proxyNode) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !n.isCutOff.Load() {
		n.next.ServeHTTP(w, r)
		return
	}

	switch path.Base(r.URL.Path) {
	case "health":
		http.Error(w, `{"error":{"type":"master_not_discovered_exception"}}`, http.StatusServiceUnavailable)
	case "_mget", "_search":
		_, _ = io.WriteString(w, `{"docs":[],"hits":{"hits":[]}}`) // the client may have left
	default:
		n.next.ServeHTTP(w, r)
	}
}
