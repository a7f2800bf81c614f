package erasure

import (
	"context"
	"crypto/sha256"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gostore/chapter5/apiservice/placement"
	"gostore/chapter5/rs"
)

// The requests that a data service gets.
const (
	get    = http.MethodGet
	begin  = http.MethodPost
	send   = http.MethodPatch
	commit = http.MethodPut
	drop   = http.MethodDelete
)

// deadline limits the wait for something that correct code does immediately.
const deadline = 10 * time.Second

// request is a request to a cluster.
type request struct {
	method         string
	service, shard int
}

// cluster is six data services for one blob. They serve all its shards, accept all uploads, and record the requests.
type cluster struct {
	blob      rs.Blob
	content   []byte
	files     [rs.Shards][]byte
	locations placement.Locations // shard i is on data service i
	spares    []string            // other data services, which may replace these
	client    *Client
	// before sees each request first. If it returns a status other than 0, that is the response.
	before func(q request, w http.ResponseWriter, r *http.Request) (status int)

	mu       sync.Mutex
	requests []request
	uploaded [rs.Shards][]byte
}

// newCluster returns a cluster for a blob of random bytes.
func newCluster(t *testing.T, size int) *cluster {
	c := &cluster{content: make([]byte, size), client: newTestClient(t)}
	_, _ = rand.NewChaCha8([32]byte{}).Read(c.content) // never fails
	c.blob = rs.NewBlob(int64(size), sha256.Sum256(c.content))
	c.files = shardFiles(t, c.blob, c.content)
	for service := range c.locations {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { c.serve(service, w, r) }))
		t.Cleanup(server.Close)
		c.locations[service] = server.Listener.Addr().String()
	}
	return c
}

func (c *cluster) serve(service int, w http.ResponseWriter, r *http.Request) {
	digit := r.URL.Path[len(r.URL.Path)-1:] // shard names and upload IDs both end with the shard's number
	q := request{r.Method, service, int(digit[0] - '0')}
	c.mu.Lock()
	c.requests = append(c.requests, q)
	c.mu.Unlock()
	var status int
	if c.before != nil {
		status = c.before(q, w, r)
	}
	body, _ := io.ReadAll(r.Body) // a broken upload is dropped
	switch {
	case status != 0:
		w.WriteHeader(status)
	case q.method == get:
		sendShard(w, r, &c.files)
	case q.method == begin:
		_, _ = io.WriteString(w, digit+"\n") // the writer notices if it is missing
	case q.method == send:
		c.mu.Lock()
		defer c.mu.Unlock()
		c.uploaded[q.shard] = body
	}
}

// respond makes some data services answer requests of one method with a status.
func (c *cluster) respond(status int, method string, services ...int) {
	c.before = func(q request, _ http.ResponseWriter, _ *http.Request) int {
		if q.method == method && slices.Contains(services, q.service) {
			return status
		}
		return 0
	}
}

// together holds back the requests of some methods until n of the same method have arrived. The result becomes true if
// they do not arrive.
func (c *cluster) together(n int, methods ...string) (alone *atomic.Bool) {
	alone = new(atomic.Bool)
	c.before = func(q request, _ http.ResponseWriter, r *http.Request) int {
		if slices.Contains(methods, q.method) {
			_, _ = io.Copy(io.Discard, r.Body) // a broken upload is dropped
			arrived := func() bool { return alone.Load() || len(c.shards(q.method)) >= n }
			if !happens(func() bool { return arrived() || r.Context().Err() != nil }) || !arrived() {
				alone.Store(true)
			}
		}
		return 0
	}
	return alone
}

// shards returns the shard of each request with this method, sorted.
func (c *cluster) shards(method string) (shards []int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, q := range c.requests {
		if q.method == method {
			shards = append(shards, q.shard)
		}
	}
	slices.Sort(shards)
	return shards
}

// committed returns which data service was asked to commit each shard.
func (c *cluster) committed() (locations placement.Locations) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, q := range c.requests {
		if q.method == commit {
			locations[q.shard] = c.locations[q.service]
		}
	}
	return locations
}

// corrupt flips a bit in the blocks that some shards have of a stripe.
func (c *cluster) corrupt(stripe int, shards ...int) {
	for _, shard := range shards {
		c.files[shard][rs.HeaderSize+stripe*(rs.BlockSize+rs.ChecksumSize)] ^= 1
	}
}

// open returns a reader of the blob. All shards count as slow, so that they get the long timeout, and a busy machine
// does not change which ones are read.
func (c *cluster) open(ctx context.Context, t *testing.T, located placement.Locations) *Reader {
	reader := c.client.Open(ctx, c.blob, located)
	t.Cleanup(reader.Close)
	for i := range reader.sources {
		reader.sources[i].slow = true
	}
	return reader
}

// write writes all six shards, as a PUT does.
func (c *cluster) write(ctx context.Context, body io.Reader) (placement.Locations, int, error) {
	return c.client.Write(ctx, c.blob, body, c.locations, append(c.locations[:], c.spares...), WriteQuorum)
}

// happens reports whether a condition becomes true before the deadline.
func happens(condition func() bool) bool {
	for end := time.After(deadline); !condition(); {
		select {
		case <-end:
			return false
		case <-time.After(time.Millisecond):
		}
	}
	return true
}

// readFunc is an io.Reader.
type readFunc func(p []byte) (int, error)

func (f readFunc) Read(p []byte) (int, error) { return f(p) }
