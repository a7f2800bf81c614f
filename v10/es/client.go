package es

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"regexp"
	"sync"
	"sync/atomic"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/olivere/elastic/v7"

	"gostore/common/esreply"
	"gostore/common/httpd"
	"gostore/common/metrics"
	"gostore/common/requestid"
	"gostore/common/service"
)

const (
	responseTimeout = 5 * time.Second  // until the header of a response arrives
	addTimeout      = 20 * time.Second // for all attempts to add one version

	maxConnections = 32 // more requests at a time would only wait in Elasticsearch

	// An object that was uploaded in pieces has a list of them. That list can be long, so only a
	// few lists are in memory at a time.
	maxListReads  = 4 // decoding the longest list takes 15 MB
	maxListWrites = 2
)

// validIndex matches the name of one index. In a URL, other characters would make it a pattern, a
// list or a query.
var validIndex = regexp.MustCompile(`^[a-z0-9][a-z0-9_.-]*$`)

// Config says where the metadata is stored.
type Config struct {
	URL   string      // http://host:port, https://user:password@host:port, or host:port
	TLS   *tls.Config // for https; nil trusts the system's CAs
	Index string      // an index, or an alias of one index
}

// Client stores metadata. It is safe for concurrent use. Its methods return ErrUnreachable if
// Elasticsearch does not respond to a request within 5 seconds.
type Client struct {
	index      string // name of the index of the versions
	log        *slog.Logger
	httpClient *http.Client
	es         *elastic.Client

	storeID       atomic.Value // the identity of the store: a string, once it is known
	indexID       atomic.Value // a string that changes if another index takes the place of ours
	openedIndices sync.Map     // its keys are the names of the indices that this client has used

	unsplitIndex atomic.Pointer[string] // the real name of the index; nil unless it has one shard

	listReadPermits  chan struct{} // a semaphore for reading lists of pieces
	listWritePermits chan struct{} // a semaphore for writing long lists of pieces

	highestNumbers *lru.Cache[string, int64] // version numbers by object name; may be out of date
	indexCheckedAt atomic.Pointer[time.Time] // when RecentlyReady last checked the index
}

// New returns a client. It returns an error if the URL is invalid or the index can never be used,
// but not if Elasticsearch is unreachable. Errors and log lines never contain the URL's password.
func New(cfg Config, stats *metrics.Set, log *slog.Logger) (*Client, error) {
	if !validIndex.MatchString(cfg.Index) {
		return nil, fmt.Errorf("ES_INDEX=%.80q is not a name: use lower-case letters, digits, _, . and -", cfg.Index)
	}

	httpClient := newHTTPClient(cfg.TLS, responseTimeout, stats)
	elasticClient, err := newElasticClient(cfg.URL, httpClient)
	if err != nil {
		return nil, err
	}

	highestNumbers, err := lru.New[string, int64](cacheSize)
	if err != nil {
		return nil, err
	}

	c := &Client{
		index:      cfg.Index,
		log:        log,
		httpClient: httpClient,
		es:         elasticClient,

		listReadPermits:  make(chan struct{}, maxListReads),
		listWritePermits: make(chan struct{}, maxListWrites),

		highestNumbers: highestNumbers,
	}

	// Ready creates the index of a new store, or checks the existing one. If it fails for a reason
	// that may pass, its error has a RetryAfter, and a later request tries again.
	err = c.Ready(context.Background())
	if httpErr, ok := errors.AsType[*httpd.Error](err); ok && httpErr.RetryAfter == 0 {
		return nil, httpErr
	}
	return c, nil
}

// WithAddTimeout returns the context for all attempts to add one version. Without a deadline, a
// writer that keeps losing the next number to others would never return.
func WithAddTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, addTimeout, errAddTimeout)
}

// Close closes idle connections.
func (c *Client) Close() {
	c.httpClient.CloseIdleConnections()
}

// newElasticClient returns the library's client for a URL or a host:port. It sends no request.
func newElasticClient(address string, httpClient *http.Client) (*elastic.Client, error) {
	servers, err := service.ElasticsearchURLs(address)
	if err != nil {
		return nil, err
	}
	if len(servers) > 1 {
		return nil, errors.New("ES_SERVER: a list of addresses needs chapter 12")
	}
	server := servers[0]

	elasticClient, err := elastic.NewSimpleClient(
		elastic.SetURL(server.String()),
		elastic.SetHttpClient(httpClient),
		elastic.SetRetrier(elastic.RetrierFunc(retryIfMarkedDead)),
		// The default decoder uses float64, which would round the version at which a page ends.
		elastic.SetDecoder(&elastic.NumberDecoder{}),
	)
	if err != nil {
		return nil, fmt.Errorf("Elasticsearch at %s: %w", server.Redacted(), err)
	}
	return elasticClient, nil
}

// retryIfMarkedDead tells the library to retry immediately if it considers the only server dead
// because an earlier request failed. It retries nothing else, not even a failed connection: despite
// its name, elastic.IsConnErr matches only ErrNoClient, "no server is available".
func retryIfMarkedDead(
	_ context.Context, attempt int, _ *http.Request, _ *http.Response, err error,
) (pause time.Duration, retry bool, fatalErr error) {
	const maxRetries = 3

	isMarkedDead := elastic.IsConnErr(err)
	retry = isMarkedDead && attempt <= maxRetries
	return 0, retry, nil
}

// newHTTPClient returns a client that counts its requests in stats, and waits up to timeout for the
// header of a response.
func newHTTPClient(tlsConfig *tls.Config, timeout time.Duration, stats *metrics.Set) *http.Client {
	dialer := &net.Dialer{Timeout: 2 * time.Second}
	base := &http.Transport{
		DialContext:           dialer.DialContext,
		TLSClientConfig:       tlsConfig,
		ResponseHeaderTimeout: timeout,
		IdleConnTimeout:       10 * time.Second,
		MaxConnsPerHost:       maxConnections,
		MaxIdleConnsPerHost:   maxConnections,
		DisableCompression:    true, // or Elasticsearch would gzip even the smallest response
	}

	return &http.Client{
		Transport: &transport{Transport: base, counts: stats.Elasticsearch()},
		Timeout:   4 * timeout, // includes waiting for a connection, and reading the body
	}
}

// transport counts requests, and marks each with the ID of the request that the service is serving.
type transport struct {
	*http.Transport
	counts metrics.Elasticsearch
}

// RoundTrip implements http.RoundTripper.
func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context()) // a RoundTripper must not change the caller's request

	// Elasticsearch shows this header in its list of tasks and in its slow logs.
	r.Header.Set("X-Opaque-Id", requestid.Of(r.Context()))
	expireBodyAtDeadline(r)

	response, err := esreply.RoundTrip(t.Transport, r) // a 404 from a proxy is an error
	if err != nil {
		t.counts.Answered(0) // status 0 stands for no response
		return nil, causeIfTimedOut(r.Context(), err)
	}

	t.counts.Answered(response.StatusCode)
	return response, nil
}
