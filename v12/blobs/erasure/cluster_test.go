package erasure

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/rs"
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

// cluster is six data services for one blob. They serve all its shards, accept all uploads, and
// record the requests.
type cluster struct {
	blob      rs.Blob
	content   []byte
	files     [rs.Shards][]byte
	locations placement.Locations // shard i is on data service i
	spares    []string            // other data services, which may replace these
	client    *Client

	// before sees each request first. If it returns a status other than 0, that is the response.
	before func(req request, w http.ResponseWriter, r *http.Request) (status int)

	mu       sync.Mutex
	requests []request
	uploaded [rs.Shards][]byte // the last upload of each shard
	uploads  map[string][]byte // by ID
	durable  [rs.Shards][]byte // the last upload of each shard that was committed
}

// newCluster returns a cluster for a blob of random bytes.
func newCluster(t *testing.T, size int) *cluster {
	content := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(content) // never fails
	blob := blobOf(content)

	c := &cluster{
		blob:    blob,
		content: content,
		files:   shardFiles(t, blob, content),
		client:  newTestClient(t),
		uploads: map[string][]byte{},
	}
	for service := range c.locations {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			c.serve(service, w, r)
		}))
		t.Cleanup(server.Close)
		c.locations[service] = server.Listener.Addr().String()
	}
	return c
}

// blobOf returns the blob with the size and the hash of content.
func blobOf(content []byte) rs.Blob {
	return rs.NewBlob(int64(len(content)), sha256.Sum256(content))
}

// serve records and answers a request to one of the data services.
func (c *cluster) serve(service int, w http.ResponseWriter, r *http.Request) {
	asksForTable := strings.HasPrefix(r.URL.Query().Get("from"), "-")
	if asksForTable { // not recorded, because the tests count requests for blocks
		sendShard(w, r, &c.files)
		return
	}

	req := request{method: r.Method, service: service, shard: shardOf(r)}
	c.mu.Lock()
	c.requests = append(c.requests, req)
	number := len(c.requests)
	c.mu.Unlock()

	var status int
	if c.before != nil {
		status = c.before(req, w, r)
	}

	body, _ := io.ReadAll(r.Body) // a broken upload is dropped
	switch {
	case status != 0:
		w.WriteHeader(status)
	case req.method == get:
		sendShard(w, r, &c.files)
	case req.method == begin:
		_, _ = fmt.Fprintf(w, "%d-%d\n", number, req.shard) // the upload's ID; the writer notices if it is missing
	case req.method == send:
		c.mu.Lock()
		defer c.mu.Unlock()
		c.uploaded[req.shard] = body
		c.uploads[r.URL.Path] = body
	case req.method == commit:
		c.mu.Lock()
		defer c.mu.Unlock()
		c.durable[req.shard] = c.uploads[r.URL.Path]
	}
}

// shardOf returns the shard that a request is about. Shard names end with the shard's number, and
// so do the upload IDs of a cluster.
func shardOf(r *http.Request) int {
	digit := r.URL.Path[len(r.URL.Path)-1]
	return int(digit - '0')
}

// respond makes some data services answer requests of one method with a status.
func (c *cluster) respond(status int, method string, services ...int) {
	c.before = func(req request, _ http.ResponseWriter, _ *http.Request) int {
		if req.method == method && slices.Contains(services, req.service) {
			return status
		}
		return 0
	}
}

// awaitConcurrent holds back the requests of some methods until n of the same method have arrived.
// The result becomes true if they do not arrive, because the client sends one after the other.
func (c *cluster) awaitConcurrent(n int, methods ...string) *atomic.Bool {
	sequential := new(atomic.Bool)
	c.before = func(req request, _ http.ResponseWriter, r *http.Request) int {
		if !slices.Contains(methods, req.method) {
			return 0
		}
		_, _ = io.Copy(io.Discard, r.Body) // a broken upload is dropped

		allArrived := func() bool { return len(c.requestedShards(req.method)) >= n }
		inTime := eventually(func() bool {
			return allArrived() || sequential.Load() || r.Context().Err() != nil
		})
		if !inTime || !allArrived() {
			sequential.Store(true)
		}
		return 0
	}
	return sequential
}

// requestedShards returns the shard of each request with this method, sorted.
func (c *cluster) requestedShards(method string) []int {
	c.mu.Lock()
	defer c.mu.Unlock()

	var shards []int
	for _, req := range c.requests {
		if req.method == method {
			shards = append(shards, req.shard)
		}
	}
	slices.Sort(shards)
	return shards
}

// committed returns which data service was asked to commit each shard.
func (c *cluster) committed() placement.Locations {
	c.mu.Lock()
	defer c.mu.Unlock()

	var locations placement.Locations
	for _, req := range c.requests {
		if req.method == commit {
			locations[req.shard] = c.locations[req.service]
		}
	}
	return locations
}

// corrupt flips a bit in one stripe of each of the given shards.
func (c *cluster) corrupt(stripe int, shards ...int) {
	offset := rs.HeaderSize + stripe*(rs.BlockSize+rs.ChecksumSize)
	for _, shard := range shards {
		c.files[shard][offset] ^= 1
	}
}

// open returns a reader of the blob. All shards count as slow, so that they get the long timeout,
// and a busy machine does not change which ones are read.
func (c *cluster) open(ctx context.Context, t *testing.T, locations placement.Locations) *Reader {
	reader := c.client.Open(ctx, c.blob, locations)
	t.Cleanup(reader.Close)

	for shard := range reader.sources {
		reader.sources[shard].slow = true
	}
	return reader
}

// write writes all six shards, as a PUT does.
func (c *cluster) write(ctx context.Context, body io.Reader) (stored placement.Locations, written int, err error) {
	order := slices.Concat(c.locations[:], c.spares)
	stripes := c.client.EncodeStripes(ctx, c.blob, body)
	return c.client.Write(ctx, c.blob, stripes, c.locations, orderOf(order), WriteQuorum(c.blob.Layout))
}

// withoutShards returns a copy of locations in which the given shards have no location.
func withoutShards(locations placement.Locations, shards ...int) placement.Locations {
	for _, shard := range shards {
		locations[shard] = ""
	}
	return locations
}

// eventually reports whether a condition becomes true before the deadline.
func eventually(condition func() bool) bool {
	timeout := time.After(deadline)
	for !condition() {
		select {
		case <-timeout:
			return false
		case <-time.After(time.Millisecond):
		}
	}
	return true
}

// readFunc is an io.Reader.
type readFunc func(p []byte) (int, error)

func (f readFunc) Read(p []byte) (int, error) { return f(p) }
