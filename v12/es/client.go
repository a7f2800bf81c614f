package es

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/olivere/elastic/v7"

	"gostore/common/httpd"
	"gostore/common/metrics"
	"gostore/common/requestid"
)

// Config says where the metadata is stored.
type Config struct {
	URL   string      // http://host:port, https://user:password@host:port, or host:port
	TLS   *tls.Config // for https; nil trusts the system's CAs
	Index string      // an index, or an alias of one index
	Admin bool        // for the operator's command: never create a store, and wait longer for responses
}

// Client stores metadata. It is safe for concurrent use. Its methods return ErrUnreachable if Elasticsearch does
// not respond to a request within 5 seconds.
type Client struct {
	index  string
	role   role
	log    *slog.Logger
	http   *http.Client
	es     *elastic.Client
	store  atomic.Value // a string, once it is known; see Store
	opened sync.Map     // has the names of the indices that this client has used

	readingList chan struct{} // a semaphore: decoding the longest list of pieces takes 15 MB
	writingList chan struct{} // another one: see admitLists

	numbers *lru.Cache[string, int64] // by name; see cache.go
	pinged  atomic.Pointer[time.Time] // when Ping last checked the index
}

// role says what a client does about its index.
type role int

const (
	creates role = iota // if the store is new, and checks it
	checks
	trusts
)

// New returns a client. It returns an error if the URL is invalid or the index can never be used, but not if
// Elasticsearch is unreachable. Errors and log lines never contain the password from the URL.
func New(cfg Config, stats *metrics.Set, log *slog.Logger) (*Client, error) {
	address := cfg.URL
	if !strings.Contains(address, "://") {
		address = "http://" + address
	}
	server, err := url.Parse(address)
	if err != nil || server.Host == "" || server.Fragment != "" {
		// The error leaves out the address, which may contain a password.
		return nil, errors.New("Elasticsearch: its address is neither a URL nor host:port")
	}
	timeout := 5 * time.Second
	if cfg.Admin {
		timeout = 2 * time.Minute
	}
	client := &http.Client{Timeout: 4 * timeout, Transport: &transport{stats.Elasticsearch(), http.Transport{
		DialContext:           (&net.Dialer{Timeout: 2 * time.Second}).DialContext,
		TLSClientConfig:       cfg.TLS,
		ResponseHeaderTimeout: timeout,
		IdleConnTimeout:       10 * time.Second,
		MaxConnsPerHost:       32, // more requests at a time would only wait in Elasticsearch
		MaxIdleConnsPerHost:   32,
	}}}
	es, err := elastic.NewSimpleClient(elastic.SetURL(address), elastic.SetHttpClient(client),
		elastic.SetDecoder(&elastic.NumberDecoder{}), // a float64 would round the version at which a page ends
		elastic.SetRetrier(elastic.RetrierFunc(resurrect)))
	if err != nil {
		return nil, fmt.Errorf("Elasticsearch at %s: %w", server.Redacted(), err)
	}
	c := &Client{index: cfg.Index, log: log, http: client, es: es, readingList: make(chan struct{}, 4)}
	c.writingList = make(chan struct{}, 2)
	if c.numbers, err = lru.New[string, int64](cacheSize); err != nil {
		return nil, err
	}
	if cfg.Admin {
		c.role = checks
		return c, nil
	}
	if final, is := errors.AsType[*httpd.Error](c.Ready(context.Background())); is && final.RetryAfter == 0 {
		return nil, final
	}
	return c, nil
}

// WithIndex returns a client of another index with versions, which it neither creates nor checks. It needs no Close.
func (ix Indices) WithIndex(index string) *Client {
	other := &Client{index: index, role: trusts, log: ix.client.log, http: ix.client.http, es: ix.client.es, numbers: ix.client.numbers}
	other.readingList, other.writingList = ix.client.readingList, ix.client.writingList
	other.store.Store("")
	return other
}

// Name returns the name of the index.
func (ix Indices) Name() string { return ix.client.index }

// WithAddTimeout returns the context for all attempts to add one version. Without a deadline, a writer that keeps
// losing the next number to others would never return.
func WithAddTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, 20*time.Second, errAddTimeout)
}

// Close closes idle connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// transport counts requests and adds the ID of the client's request.
type transport struct {
	counts metrics.Elasticsearch
	http.Transport
}

func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("X-Opaque-Id", requestid.Of(r.Context())) // appears in Elasticsearch's tasks and slow logs
	response, err := t.Transport.RoundTrip(inTime(r))
	status := 0
	if err == nil {
		status = response.StatusCode
	}
	t.counts.Answered(status)
	if err != nil {
		return nil, causeIfLate(r.Context(), err)
	}
	return response, nil
}

// resurrect retries at once if the library considers the only server dead because an earlier request failed. It
// retries nothing else.
func resurrect(_ context.Context, n int, _ *http.Request, _ *http.Response, err error) (time.Duration, bool, error) {
	return 0, elastic.IsConnErr(err) && n <= 3, nil
}
