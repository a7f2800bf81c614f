// Package es stores the metadata of objects in Elasticsearch 7: the versions of each object, with size and hash.
//
// Only the packages called es import github.com/olivere/elastic/v7, which is no longer developed. A move to its
// successor, github.com/elastic/go-elasticsearch, would change no other package.
//
// # One version, one document
//
// A version is a document with the ID NAME_VERSION, written with op_type=create. If two writers add the same
// version, one succeeds and the other tries the next number. A version is only added after the previous one, so
// there are no gaps.
//
// A search misses the writes of the last second, but a read by ID does not. So Latest starts from a version that it
// remembers or finds by a search, and then reads later versions by ID. See newest.go.
//
// # A series of indices
//
// The documents are in a series of indices, NAME-000001, NAME-000002, …, behind the alias NAME. New documents go to
// the last index. When it gets too large or too old, Client.Run starts the next one. op_type=create prevents
// duplicates only within one index; series.go explains how we prevent them across indices.
//
// The tests need Elasticsearch and are in tests/es.
package es

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/olivere/elastic/v7"

	"gostore/common/hash"
	"gostore/common/httpd"
	"gostore/common/metrics"
)

// maxHints is the number of objects whose newest version is kept in memory.
const maxHints = 10_000

// Metadata is one version of an object, as stored in its document.
type Metadata struct {
	Name    string            `json:"name"`
	Version int64             `json:"version"`           // starts at 1, without gaps
	Size    int64             `json:"size"`              // bytes
	Hash    string            `json:"hash"`              // base64 of SHA-256; empty if this version deletes the object
	Meta    map[string]string `json:"meta,omitempty"`    // set by the user
	Headers map[string]string `json:"headers,omitempty"` // sent with the PUT, such as Content-Type

	// Set only if an upload added this version.
	Upload string `json:"upload,omitempty"` // the SHA-256 of the upload's ID, which is a secret
	Pieces int64  `json:"pieces,omitempty"` // number of pieces; 0 if the object was stored as a whole
	List   string `json:"list,omitempty"`   // base64 of the SHA-256 of the list of pieces
}

// Content returns the hash of the object's content. It returns an error if Hash is invalid or contradicts Size. The
// error does not wrap hash.ErrInvalid, because the document is wrong, not the client's request.
func (m Metadata) Content() (hash.Hash, error) {
	content, err := hash.Parse(m.Hash)
	if err == nil && (m.Size < 0 || (m.Size == 0) != (content == hash.Of(nil))) {
		err = fmt.Errorf("no content of %d bytes has the hash %s", m.Size, m.Hash)
	}
	if err != nil {
		return content, fmt.Errorf("document %q: %v", documentID(m.Name, m.Version), err)
	}
	return content, nil
}

// CheckNumber returns an error if m.Version has overflowed. No store gets that far by counting, so the document before
// it was written by hand or is damaged.
func (m Metadata) CheckNumber() error {
	if m.Version >= 0 {
		return nil
	}
	return httpd.Errorf(http.StatusInternalServerError,
		"metadata document %q has the highest possible version number: delete it and restart the API services",
		documentID(m.Name, math.MaxInt64))
}

// Config says where metadata is stored.
type Config struct {
	URL   string      // http://host:port, https://user:password@host:port, or host:port
	TLS   *tls.Config // for https; nil trusts the system's CAs
	Index string      // alias of the series of indices
	// MaxAge and MaxSize limit the last index of the series, in Elasticsearch's units ("30d", "20gb"). See
	// Client.Check.
	MaxAge, MaxSize string
}

// Client stores metadata. It is safe for concurrent use. If Elasticsearch does not respond, its methods return
// ErrUnreachable within half a minute.
type Client struct {
	cfg    Config
	log    *slog.Logger
	http   *http.Client
	es     *elastic.Client
	series *series
	hints  *lru.Cache[string, Metadata] // by name: the newest version this client knows

	prepared sync.Once // see Ready
}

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
	client := &http.Client{Transport: newTransport(cfg.TLS, stats.Elasticsearch()), Timeout: 20 * time.Second}
	es, err := elastic.NewSimpleClient(elastic.SetURL(address), elastic.SetHttpClient(client),
		elastic.SetDecoder(&elastic.NumberDecoder{}), // a float64 would round the version at which a page ends
		elastic.SetRetrier(elastic.RetrierFunc(resurrect)))
	if err != nil {
		return nil, fmt.Errorf("Elasticsearch at %s: %w", server.Redacted(), err)
	}
	hints, err := lru.New[string, Metadata](maxHints)
	if err != nil {
		return nil, err
	}
	series := &series{es: es, alias: cfg.Index, log: log, lost: hints.Purge}
	c := &Client{cfg: cfg, log: log, http: client, es: es, series: series, hints: hints}
	if final, is := errors.AsType[*httpd.Error](c.Ready(context.Background())); is && final.RetryAfter == 0 {
		c.Close()
		return nil, final
	}
	return c, nil
}

// WithAddTimeout returns the context for all attempts to add one version. Without a deadline, a writer that keeps
// losing the next number to others would never return.
func WithAddTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, 20*time.Second, errLate)
}

// Close closes idle connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// Ready returns nil if Elasticsearch responds. The first time, it creates the indices if necessary.
func (c *Client) Ready(ctx context.Context) error {
	if _, err := c.series.indices(ctx); err != nil {
		return err
	}
	c.prepared.Do(func() { c.prepareUploads(ctx) })
	_, err := c.es.PerformRequest(ctx, elastic.PerformRequestOptions{Method: http.MethodHead, Path: "/"})
	return explained("ask Elasticsearch", err)
}

// resurrect retries at once if the library considers the only server dead because an earlier request failed. All
// other retries are up to the caller.
func resurrect(_ context.Context, n int, _ *http.Request, _ *http.Response, err error) (time.Duration, bool, error) {
	return 0, elastic.IsConnErr(err) && n <= 3, nil
}

// prepareUploads creates the index for uploads, so that the first one need not wait for it. A failure must not stop the
// service, which can still read objects.
func (c *Client) prepareUploads(ctx context.Context) {
	err := c.series.ensure(ctx, c.uploads())
	if err == nil {
		err = c.series.awaitReadable(ctx, c.uploads()) // another process may still be creating it
	}
	if err != nil {
		c.log.WarnContext(ctx, "cannot create the index for uploads: the first upload will try again", "error", err)
	}
}
