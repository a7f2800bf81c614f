package guard

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"time"

	"gostore/common/httpd"
	"gostore/common/rabbitmq"
)

// rivalLifetime is how long the heartbeat of another store's data service counts.
const rivalLifetime = 5 * time.Second

var errIndexIsNew = httpd.Unavailable("the metadata is missing (the data services belong to another index of this " +
	`name): check ES_SERVER and RABBITMQ_PREFIX, or restore a snapshot, ` +
	`see "A lost index" in docs/reference/03-metadata.md`)

// Metadata is what an Index needs of the client of Elasticsearch.
type Metadata interface {
	// StoreID returns the identity of the store, "INDEX/ID".
	StoreID(ctx context.Context) (string, error)
	// Healthy checks the index, and updates the identity.
	Healthy(ctx context.Context) error
}

// Index protects the clients of an API service from an index that has replaced a lost one. A service
// that finds Elasticsearch empty creates a new store, in which no object exists. Only the data
// services can tell that this was a mistake: their heartbeats name the same index, but another ID.
//
// It is safe for concurrent use.
type Index struct {
	metadata          Metadata
	dataServicesReady func() error

	mu         sync.Mutex
	confirmed  string    // the last identity of ours that a data service has named
	admitted   string    // the last identity of ours for which the data services were known
	rivalHeard time.Time // when a data service last named our index with another ID
}

// NewIndex returns the guard of an index. dataServicesReady returns an error until the heartbeats
// have arrived. Call NewIndex before broker runs.
func NewIndex(broker *rabbitmq.Client, metadata Metadata, dataServicesReady func() error) *Index {
	g := &Index{metadata: metadata, dataServicesReady: dataServicesReady}
	broker.Overhear = g.hear
	return g
}

// hear notes which store a heartbeat names.
func (g *Index) hear(heartbeat rabbitmq.Message) {
	// This sends no request, because the broker connects only when the identity is known.
	ours, err := g.metadata.StoreID(context.Background())
	if err != nil {
		return
	}
	index, _, _ := strings.Cut(ours, "/")

	g.mu.Lock()
	defer g.mu.Unlock()

	if heartbeat.Store == ours {
		g.confirmed = ours
	} else if strings.HasPrefix(heartbeat.Store, index+"/") {
		g.rivalHeard = time.Now()
	}
}

// Admit returns a 503 if the index has replaced a lost one, or until the first heartbeats have
// arrived. It always admits an index that a data service has confirmed.
func (g *Index) Admit(ctx context.Context) error {
	ours, err := g.metadata.StoreID(ctx)
	if err != nil {
		return err
	}

	// This comes first: once the data services are known, hear has seen their heartbeats too.
	unknownErr := g.dataServicesReady()

	if g.isDisputed(ours) {
		// If the old index has been restored, this lets the next request pass.
		if err := g.metadata.Healthy(ctx); err != nil {
			return err
		}
		return errIndexIsNew
	}

	g.mu.Lock()
	defer g.mu.Unlock()

	if unknownErr == nil {
		g.admitted = ours
	}
	if g.admitted == ours || g.confirmed == ours {
		return nil
	}
	return unknownErr
}

// isDisputed reports whether data services name our index only with other IDs.
func (g *Index) isDisputed(ours string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()

	return g.confirmed != ours && time.Since(g.rivalHeard) <= rivalLifetime
}

// Ready is like Admit, but also checks the index now. It is for /healthz.
func (g *Index) Ready(ctx context.Context) error {
	if err := g.metadata.Healthy(ctx); err != nil {
		return err
	}
	return g.Admit(ctx)
}

// Handler passes the requests that g admits to next.
func (g *Index) Handler(next http.Handler) http.Handler {
	return httpd.Checked(next, func(r *http.Request) error {
		return g.Admit(r.Context())
	})
}
