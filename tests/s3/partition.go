package s3

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// s3ChangesHoldInPartition cuts off the Elasticsearch node of one API service, just after that node
// has passed a check. What the other API service acknowledges then must hold on both.
func s3ChangesHoldInPartition(t *testing.T, s *suite.Store) {
	nodes := startTwoNodes(t, s)
	s = s.Another(t, func(cfg *cluster.Config) { cfg.Env = append(cfg.Env, "ES_SERVER="+nodes.majorityURL) })
	restartFirstAPI(t, s, "ES_SERVER="+nodes.minorityURL)

	b := NewBucket(t, s)
	isolated := b.Owner(t, 0)
	owner := b.Owner(t, 1)
	const unavailable = "503 ServiceUnavailable"

	changes := []func(){
		func() { owner.Want(t, "204", "DELETE /key", "") },
		func() { owner.Want(t, "200", "PUT /key", "new") },
		func() { owner.Want(t, "200", "PUT ?acl", "", "X-Amz-Acl", "private") },
	}
	owner.Want(t, "200", "PUT ?acl", "", "X-Amz-Acl", "public-read")
	for _, change := range changes {
		owner.Want(t, "200", "PUT /key", "old")
		isolated.AwaitOutcome(t, "200")
		for range 2 { // the first may ask for other IDs than all later ones
			isolated.stranger().Want(t, "200", "GET /key", "")
		}

		nodes.setCutOff(true)
		change()
		isolated.stranger().Want(t, unavailable, "GET /key", "")
		nodes.setCutOff(false)
	}
}

// What the response to a write says about the copies of its shard.
const (
	bothCopies = `"total":2,"successful":2`
	missedCopy = `"total":2,"successful":1`
)

// twoNodes plays a cluster with two proxies in front of one server. While the minority is cut off, it
// repeats its last responses and lets its checks hang, and writes to the majority miss a copy.
type twoNodes struct {
	majorityURL string
	minorityURL string
	server      http.Handler

	mu        sync.Mutex
	isCutOff  bool
	state     int               // rises with each change of the cluster
	responses map[string][]byte // of the minority, by request
}

func startTwoNodes(t *testing.T, s *suite.Store) *twoNodes {
	target, err := url.Parse(s.Servers.URLs().Elasticsearch)
	require.NoError(t, err)

	n := &twoNodes{server: s.Gates.NewProxy(target), responses: map[string][]byte{}}
	n.majorityURL = s.Gates.NewServer(t, http.HandlerFunc(n.serveMajority)).URL
	n.minorityURL = s.Gates.NewServer(t, http.HandlerFunc(n.serveMinority)).URL
	return n
}

func (n *twoNodes) setCutOff(isCutOff bool) {
	n.mu.Lock()
	defer n.mu.Unlock()

	n.isCutOff = isCutOff
	n.state++
}

func (n *twoNodes) serveMajority(w http.ResponseWriter, r *http.Request) {
	status, body := n.forward(r)

	n.mu.Lock()
	defer n.mu.Unlock()

	copies := bothCopies
	if n.isCutOff {
		copies = missedCopy
	}
	respond(w, status, withCopies(body, copies))
}

func (n *twoNodes) serveMinority(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body) // the server refuses an incomplete body
	r.Body = io.NopCloser(bytes.NewReader(body))
	request := r.URL.String() + string(body)

	n.mu.Lock()
	isCutOff := n.isCutOff
	old, isKnown := n.responses[request]
	n.mu.Unlock()

	if !isCutOff {
		n.serveAndRemember(w, r, request)
		return
	}
	if !isKnown || r.Header.Get("X-Opaque-Id") == "node-check" {
		<-r.Context().Done()
		return
	}
	respond(w, http.StatusOK, old)
}

func (n *twoNodes) serveAndRemember(w http.ResponseWriter, r *http.Request, request string) {
	status, body := n.forward(r)
	body = withCopies(body, bothCopies)
	respond(w, status, body)

	n.mu.Lock()
	defer n.mu.Unlock()

	if status == http.StatusOK {
		n.responses[request] = body
	}
}

// forward returns the server's response, or answers a question about the cluster.
func (n *twoNodes) forward(r *http.Request) (status int, body []byte) {
	switch {
	case r.URL.Path == "/_cluster/health":
		return http.StatusOK, []byte(`{"number_of_nodes":3}`)
	case strings.HasSuffix(r.URL.Path, "/usage"):
		return http.StatusOK, []byte(`{"_nodes":{"total":3,"successful":3}}`)
	case r.URL.Path == "/_cluster/state/version":
		n.mu.Lock()
		defer n.mu.Unlock()
		return http.StatusOK, fmt.Appendf(nil, `{"state_uuid":"%d"}`, n.state)
	}

	recorder := httptest.NewRecorder()
	n.server.ServeHTTP(recorder, r)
	return recorder.Code, recorder.Body.Bytes()
}

// withCopies replaces the counts of a server that has one copy.
func withCopies(body []byte, copies string) []byte {
	oneCopy := regexp.MustCompile(`"total":1,"successful":1|"successful":1,"total":1`)
	return oneCopy.ReplaceAll(body, []byte(copies))
}

func respond(w http.ResponseWriter, status int, body []byte) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = w.Write(body) // the client may have left
}
