package gate

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Fault answers a request in a server's place. Status 0 lets the request pass.
type Fault func(r *http.Request, body string) (status int, answer string)

// A Fault returns one of these instead of a status.
const (
	HangUp = -1 // closes the connection
	Slow   = -2 // delays the server's response by delay
	Lost   = -3 // lets the server do the request, and closes the connection instead of passing on its response
	Twice  = -4 // lets the server do the request twice, and passes on the second response
)

const delay = 300 * time.Millisecond

// idleTimeout makes a proxy close an unused connection before its server does.
const idleTimeout = 5 * time.Second

// HTTP calls [Factory.HTTP] on the real network.
func HTTP(t testing.TB, server string) (address string, set func(Fault)) {
	return Factory{}.HTTP(t, server)
}

// HTTP starts a proxy in front of a server. The proxy runs until the end of the test. set changes
// the fault; nil means none. The fault may be called concurrently. It does not see the checks that
// chapter 12 sends to Elasticsearch nodes in the background.
func (f Factory) HTTP(t testing.TB, server string) (address string, set func(Fault)) {
	target, err := url.Parse(server)
	require.NoError(t, err)

	p := &httpProxy{next: f.NewProxy(target)}
	return f.NewServer(t, p).URL, p.set
}

// NewServer is like httptest.NewServer. The server runs until the end of the test.
func (f Factory) NewServer(t testing.TB, handler http.Handler) *httptest.Server {
	server := &httptest.Server{Listener: f.listen(t), Config: &http.Server{Handler: handler}}
	server.Start()

	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	return server
}

// NewProxy calls [Factory.NewProxy] on the real network.
func NewProxy(target *url.URL) *httputil.ReverseProxy { return Factory{}.NewProxy(target) }

// NewProxy returns a reverse proxy that reads a request's whole body before it forwards it.
// net/http closes that body when the response begins.
// A plain proxy may not have seen its end by then, and would break off the response.
func (f Factory) NewProxy(target *url.URL) *httputil.ReverseProxy {
	rewrite := func(r *httputil.ProxyRequest) {
		r.SetURL(target)
		r.Out.Host = r.In.Host // it may be signed
		if r.Out.Body != nil {
			bufferBody(r.Out)
		}
	}

	transport := &http.Transport{DialContext: f.Network.Dial, IdleConnTimeout: idleTimeout}
	return &httputil.ReverseProxy{Rewrite: rewrite, Transport: transport, ErrorHandler: sendBadGateway}
}

// sendBadGateway tells the client why the server has not responded. By default a proxy would log
// that between the results of the tests, even if the client has only canceled its request.
func sendBadGateway(w http.ResponseWriter, _ *http.Request, err error) {
	http.Error(w, err.Error(), http.StatusBadGateway)
}

// bufferBody replaces the body of r with a copy in memory, and returns its bytes.
func bufferBody(r *http.Request) []byte {
	body, _ := io.ReadAll(r.Body) // the server refuses an incomplete body
	r.Body = io.NopCloser(bytes.NewReader(body))
	return body
}

type httpProxy struct {
	next http.Handler

	mu    sync.Mutex
	fault Fault
}

func (p *httpProxy) set(f Fault) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.fault = f
}

func (p *httpProxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	status, answer := p.askFault(r)

	switch status {
	case 0:
		p.next.ServeHTTP(w, r)
	case Twice:
		p.serveTwice(w, r)
	case Lost:
		p.next.ServeHTTP(httptest.NewRecorder(), r)
		panic(http.ErrAbortHandler)
	case HangUp:
		panic(http.ErrAbortHandler)
	case Slow:
		p.serveSlowly(w, r)
	default:
		writeAnswer(w, status, answer)
	}
}

// askFault returns the current fault's answer to a request. Without a fault, the status is 0.
func (p *httpProxy) askFault(r *http.Request) (status int, answer string) {
	p.mu.Lock()
	fault := p.fault
	p.mu.Unlock()

	isNodeCheck := r.Header.Get("X-Opaque-Id") == "node-check"
	if fault == nil || isNodeCheck {
		return 0, ""
	}

	body := bufferBody(r)
	return fault(r, string(body))
}

func (p *httpProxy) serveTwice(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body) // it is in memory
	for _, to := range []http.ResponseWriter{httptest.NewRecorder(), w} {
		again := r.Clone(r.Context())
		again.Body = io.NopCloser(bytes.NewReader(body))
		p.next.ServeHTTP(to, again)
	}
}

func (p *httpProxy) serveSlowly(w http.ResponseWriter, r *http.Request) {
	response := httptest.NewRecorder()
	r.Header.Del("Accept-Encoding") // the proxy decompresses
	p.next.ServeHTTP(response, r)

	select {
	case <-r.Context().Done():
	case <-time.After(delay):
	}
	writeAnswer(w, response.Code, response.Body.String())
}

func writeAnswer(w http.ResponseWriter, status int, answer string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = io.WriteString(w, answer) // the client may have left
}

// Unacknowledged is the fault of an Elasticsearch primary that is cut off from its replica: it
// carries out writes to an index, and shows them to reads, but acknowledges none.
func Unacknowledged(index string) Fault {
	return func(r *http.Request, _ string) (int, string) {
		isWrite := r.Method == http.MethodPut || strings.HasSuffix(r.URL.Path, "/_bulk")
		if isWrite && strings.HasPrefix(r.URL.Path, "/"+index+"/") {
			return Lost, ""
		}
		return 0, ""
	}
}
