// Package watch serves a page that shows a running chapter: its services, objects, shards, requests and messages.
// With the token in the printed address, a reader can also kill, freeze, start and add services, damage shards, delete
// and recover the metadata, and run the commands of the chapter's lesson. The whole course, with the code of each step,
// is below /course/.
//
// Chapters have no code for this page. It reads their API, metrics, STORE_ROOTs, processes and logs, and listens to
// the broker. It does so only while a browser has the page open.
package watch

import (
	"context"
	"crypto/rand"
	"errors"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"gostore/tools/cluster"
	"gostore/tools/course"
	"gostore/tools/stack"
)

// closeTimeout is how long Close waits for running actions.
const closeTimeout = 20 * time.Second

// Config says what to watch.
type Config struct {
	Chapter string // directory of the chapter's module
	Logs    string // directory of the services' logs, NAME.log
	Port    int    // of the page, on loopback
	Cluster *cluster.Cluster
	Servers stack.Servers // nil for a chapter that needs none
	Spare   []string      // addresses for data services that the page adds
	// Started is called with each process that the page has added or restarted.
	Started func(*cluster.Process)
}

// features are the features of a chapter, judging by its directories and files.
type features struct {
	Broker   bool `json:"broker"`   // API services and data services, with a broker between them
	Versions bool `json:"versions"` // every PUT adds a version, and files are named by hash
	Temp     bool `json:"temp"`     // a body is verified before it is stored
	Shards   bool `json:"shards"`   // objects are stored as shards

	Uploads     bool `json:"uploads"`     // an interrupted upload can be resumed
	Compression bool `json:"compression"` // stripes are compressed
	Maintenance bool `json:"maintenance"`
	Copies      bool `json:"copies"` // shards that contain only padding are not stored
	S3          bool `json:"s3"`
	Growth      bool `json:"growth"`  // shards move to new data services
	Journal     bool `json:"journal"` // lost metadata can be recovered
}

func featuresOf(chapter string) features {
	return features{
		Broker:   !cluster.Single(chapter),
		Versions: !cluster.Single(chapter) && !cluster.BrokerOnly(chapter),
		Temp:     cluster.Has(chapter, "dataservice/temp"),
		Shards:   cluster.Has(chapter, "rs"),

		Uploads:     cluster.Has(chapter, "apiservice/uploads"),
		Compression: cluster.Has(chapter, "rs/table.go"),
		Maintenance: cluster.HasMaintenance(chapter),
		Copies:      cluster.Has(chapter, "apiservice/placement/homes.go"),
		S3:          cluster.HasS3(chapter),
		Growth:      cluster.Grows(chapter),
		Journal:     cluster.HasAdmin(chapter),
	}
}

func has(dir, path string) bool {
	_, err := os.Stat(filepath.Join(dir, path))
	return err == nil
}

// Page is a page that is being served.
type Page struct {
	cfg      Config
	has      features
	root     string // of go-store
	course   *course.Site
	token    string
	runID    string // tells this run from others on the same port; it is not a secret
	listener net.Listener
	server   *http.Server
	cancel   context.CancelFunc // ends streams
	streams  sync.WaitGroup     // the server does not wait for WebSockets
	served   chan error
	verdicts verdicts
	shell    shell

	mu      sync.Mutex
	healthy map[string]int  // the process id of each service when it was last healthy
	stopped map[string]bool // the servers that the page has stopped
}

// Open serves the page until Close.
func Open(cfg Config) (*Page, error) {
	listener, err := net.Listen("tcp", net.JoinHostPort("localhost", strconv.Itoa(cfg.Port)))
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	p := &Page{
		cfg: cfg, has: featuresOf(cfg.Chapter), root: rootOf(cfg.Chapter), token: rand.Text(), runID: rand.Text(),
		listener: listener, cancel: cancel, served: make(chan error, 1),
		healthy: map[string]int{}, stopped: map[string]bool{},
	}
	p.course = course.New(ctx, p.root)
	for _, service := range cfg.Cluster.All() {
		p.healthy[service.Name] = service.PID() // the cluster has started
	}
	p.server = &http.Server{
		Handler:           p.guard(p.routes()),
		ReadHeaderTimeout: 10 * time.Second,
		BaseContext:       func(net.Listener) context.Context { return ctx },
	}
	go func() { p.served <- p.server.Serve(listener) }()
	return p, nil
}

// URL returns the page's address with the token that actions need. Browsers do not send the part after the #, so the
// token appears in no log. assets/token.js tells it from an anchor by its form.
func (p *Page) URL() string {
	_, port, _ := net.SplitHostPort(p.listener.Addr().String()) // never fails for a listener's address
	return "http://" + net.JoinHostPort("localhost", port) + "/#" + p.token
}

// Close waits for running actions, stops serving, and starts the servers that the page has stopped. The services
// keep running.
func (p *Page) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	p.cancel()
	err := p.server.Shutdown(ctx)
	if err != nil {
		err = errors.Join(err, p.server.Close())
	}
	if served := <-p.served; !errors.Is(served, http.ErrServerClosed) {
		err = errors.Join(err, served)
	}
	p.streams.Wait()
	err = errors.Join(err, p.shell.close())
	for _, name := range p.stoppedServers() {
		err = errors.Join(err, p.startServer(ctx, name))
	}
	return err
}

func (p *Page) routes() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", p.index)
	mux.Handle("GET /assets/", http.FileServerFS(assets))
	mux.HandleFunc("GET /course/", p.serveCourse)
	mux.Handle("POST /lesson/stop", p.withToken(http.HandlerFunc(p.shell.stop)))
	mux.Handle("POST /lesson/{lesson}/{number}", p.withToken(http.HandlerFunc(p.run)))
	mux.HandleFunc("GET /run", p.identify)
	mux.HandleFunc("GET /events/{run}", p.events)
	mux.HandleFunc("GET /pieces", p.pieces)
	mux.HandleFunc("GET /requests/{id}", p.follow)
	mux.Handle("POST /services", p.action(p.add))
	mux.Handle("POST /services/{service}/{action}", p.action(p.serviceAction))
	mux.Handle("POST /servers/{server}/{action}", p.action(p.serverAction))
	mux.Handle("POST /services/{service}/files/{file}/{action}", p.action(p.fileAction))
	mux.Handle("/store/{service}/", p.withToken(http.HandlerFunc(p.store)))
	if p.has.Journal {
		mux.Handle("POST /metadata/delete", p.action(p.deleteMetadata))
		mux.Handle("POST /metadata/recover", p.withToken(http.HandlerFunc(p.recoverMetadata)))
	}
	return mux
}
