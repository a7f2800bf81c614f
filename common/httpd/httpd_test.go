package httpd

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"testing/iotest"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"gostore/common/metrics"
	"gostore/common/names"
)

// timeout limits every wait for something that should happen immediately.
const timeout = 10 * time.Second

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestErrorIsAnsweredInOneLine(t *testing.T) {
	_, nameErr := names.FromPath("/objects/..")
	fullErr := &fs.PathError{Op: "write", Path: "/srv/store/temp/1", Err: syscall.ENOSPC}
	dialErr := fmt.Errorf("%w: %w", Unavailable("service %d is down", 3), errors.New("dial"))
	twoLinesErr := errors.Join(errors.New("no broker"), errors.New("no data service"))

	tests := []struct {
		err        error
		status     int
		line       string
		retryAfter string
	}{
		{err: Errorf(404, "there is no such object"), status: 404, line: "there is no such object"},
		{err: fmt.Errorf("somewhere deep: %w", Errorf(411, "send a length")), status: 411, line: "send a length"},
		{err: dialErr, status: 503, line: "service 3 is down", retryAfter: "1"},
		{err: nameErr, status: 400, line: `invalid object name: ".." is not a name`},
		{err: fmt.Errorf("save x: %w", fullErr), status: 507, line: "the disk is full"},
		{err: fmt.Errorf("save x: %w", syscall.EDQUOT), status: 507, line: "the disk is full"},
		{err: fmt.Errorf("save x: %w", syscall.EROFS), status: 507, line: "the disk is read-only"},
		{err: errors.New("open /srv/store: password is 1234"), status: 500, line: "internal error"},
		{err: fmt.Errorf("save: %w", teapot{}), status: 418, line: "save: short and stout"},
		{err: Unavailable("%v", twoLinesErr), status: 503, line: "no broker; no data service", retryAfter: "1"},
	}

	for _, test := range tests {
		fail := Handler(func(w http.ResponseWriter, _ *http.Request) error {
			w.Header().Set("Content-Length", "1000000") // must not remain in the error response
			return test.err
		})
		server := start(t, Routes{"objects": fail})

		response, body := server.do(t, "GET", "/objects/x", nil)
		require.Equal(t, test.status, response.StatusCode, test.err)
		require.Equal(t, test.line+"\n", body)
		require.Equal(t, test.retryAfter, response.Header.Get("Retry-After"), test.err)
		require.Equal(t, "text/plain; charset=utf-8", response.Header.Get("Content-Type"))

		logged := server.nextLogLine(t, "request")
		require.Equal(t, test.err.Error(), logged["error"], "the log does not have the whole error")
	}
}

// teapot is an error that carries its own status.
type teapot struct{}

func (teapot) Error() string   { return "short and stout" }
func (teapot) HTTPStatus() int { return http.StatusTeapot }

func TestMethods(t *testing.T) {
	notFound := func(http.ResponseWriter, *http.Request) error { return Errorf(404, "not here") }
	server := start(t, Routes{
		"objects": Methods{"PUT": respondWith("put"), "GET": respondWith("get")},
		"other":   Methods{"GET": respondWith("get"), "HEAD": notFound},
		"temp":    Methods{"POST": respondWith("post")},
	})

	statuses := map[string]int{
		"PUT /objects/a":    200,
		"GET /objects/a":    200,
		"HEAD /objects/a":   200,
		"DELETE /objects/a": 405,
		"HEAD /other/a":     404,
		"HEAD /temp/a":      405,
		"PATCH /temp/a":     405,
	}
	for request, want := range statuses {
		method, path, _ := strings.Cut(request, " ")
		response, _ := server.do(t, method, path, nil)
		require.Equal(t, want, response.StatusCode, request)
	}

	response, body := server.do(t, "DELETE", "/objects/a", nil)
	require.Equal(t, "GET, HEAD, PUT", response.Header.Get("Allow"))
	require.Equal(t, "DELETE is not supported here: use GET, HEAD, PUT\n", body)

	response, _ = server.do(t, "GET", "/temp/a", nil)
	require.Equal(t, "POST", response.Header.Get("Allow"))
}

func TestRoutesLeavePathsAsTheyAre(t *testing.T) {
	echoPath := Handler(func(w http.ResponseWriter, r *http.Request) error {
		_, err := io.WriteString(w, r.URL.EscapedPath())
		return err
	})
	server := start(t, Routes{"objects": echoPath})

	paths := []string{
		"/objects/a%2Fb", "/objects/..", "/objects/%2e%2e/x", "/objects//x",
		"/objects/a/../b", "/objects/", "/objects", "/objects/%E5%AF%B9",
	}
	for _, path := range paths {
		status, body := server.sendRaw(t, "GET "+path+" HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n")
		require.Equal(t, 200, status, path)
		require.Equal(t, path, body)
	}

	status, _ := server.sendRaw(t, "GET /objects/%zz HTTP/1.1\r\nHost: x\r\n\r\n")
	require.Equal(t, 400, status)
}

func TestNoSuchRoute(t *testing.T) {
	server := start(t, Routes{"objects": respondWith("x"), "healthz": respondWith("x")})
	routeByPath := map[string]string{
		"/":            "",
		"/nothing/x":   "nothing",
		"/objects%2Fx": "objects%2Fx",
		"/%0A":         "%0A",
	}

	for path, route := range routeByPath {
		response, body := server.do(t, "GET", path, nil)
		require.Equal(t, 404, response.StatusCode, path)
		require.Equal(t, "there is no /"+route+" here: try /healthz, /objects\n", body)
	}
}

func TestHealth(t *testing.T) {
	var healthErr error
	server := start(t, Routes{"healthz": Health(func() error { return healthErr })})

	response, body := server.do(t, "GET", "/healthz", nil)
	require.Equal(t, 200, response.StatusCode)
	require.Equal(t, "ok\n", body)

	response, _ = server.do(t, "HEAD", "/healthz", nil)
	require.Equal(t, 200, response.StatusCode)

	healthErr = errors.New("the broker cannot be reached")
	response, body = server.do(t, "GET", "/healthz", nil)
	require.Equal(t, 503, response.StatusCode)
	require.Equal(t, "the broker cannot be reached\n", body)
	require.Equal(t, "1", response.Header.Get("Retry-After"))
}

func TestOneLogLineForEachRequest(t *testing.T) {
	server := start(t, Routes{"objects": Methods{
		"PUT": func(http.ResponseWriter, *http.Request) error { return nil },
		"GET": respondWith("12345"),
		"POST": func(w http.ResponseWriter, _ *http.Request) error {
			w.WriteHeader(201)
			return nil
		},
		"DELETE": func(http.ResponseWriter, *http.Request) error { return errors.New("the disk broke") },
	}})

	// The lines are decoded from JSON, so all numbers are floats.
	wantLines := []map[string]any{
		{"level": "INFO", "method": "PUT", "path": "/objects/a%2Fb", "status": 200.0, "bytes": 0.0},
		{"level": "INFO", "method": "GET", "path": "/objects/a", "status": 200.0, "bytes": 5.0},
		{"level": "INFO", "method": "POST", "path": "/objects/", "status": 201.0, "bytes": 0.0},
		{"level": "WARN", "method": "DELETE", "path": "/objects/a", "status": 500.0, "bytes": 15.0,
			"error": "the disk broke"},
		{"level": "INFO", "method": "GET", "path": "/nothing", "status": 404.0, "bytes": 40.0},
	}
	for _, want := range wantLines {
		server.do(t, want["method"].(string), want["path"].(string), nil)
		got := server.nextLogLine(t, "request")
		require.NotEmpty(t, got["from"])
		require.Positive(t, got["took"])

		for _, key := range []string{"time", "msg", "from", "took"} {
			delete(got, key)
		}
		require.Equal(t, want, got)
	}

	server.stopAndWait(t)
	require.Empty(t, server.log, "the log has more lines than there were requests")
}

// Health checks must not fill the log.
func TestHealthChecksAreLoggedAtDebugLevel(t *testing.T) {
	failingCheck := func() error { return errors.New("the broker cannot be reached") }
	server := start(t, Routes{"healthz": Health(failingCheck), "maintenance": respondWith("x")})

	// The test's log drops debug lines, so these requests leave none.
	server.do(t, "GET", "/maintenance/clock", nil)
	server.do(t, "GET", "/healthz", nil)
	server.do(t, "HEAD", "/healthz", nil)

	server.do(t, "GET", "/metrics", nil) // logged, because it gets a 404 here
	line := server.nextLogLine(t, "request")
	require.Equal(t, "/metrics", line["path"])

	server.do(t, "GET", "/healthz/x", nil)
	line = server.nextLogLine(t, "request")
	require.Equal(t, "/healthz/x", line["path"])

	server.do(t, "DELETE", "/healthz", nil)
	line = server.nextLogLine(t, "request")
	require.Equal(t, "DELETE", line["method"])

	server.stopAndWait(t)
	require.Empty(t, server.log)
}

func TestClientThatLeaves(t *testing.T) {
	server := start(t, Routes{"streams": Handler(streamForever)})

	conn, err := net.Dial("tcp", server.address)
	require.NoError(t, err)
	_, err = io.WriteString(conn, "GET /streams HTTP/1.1\r\nHost: x\r\n\r\n")
	require.NoError(t, err)
	require.NoError(t, conn.Close())

	line := server.nextLogLine(t, "client left")
	require.Equal(t, "INFO", line["level"])
	require.Equal(t, "/streams", line["path"])
	require.Equal(t, 200.0, line["status"])
	require.NotEmpty(t, line["error"])
}

// streamForever sends bytes until a write fails.
func streamForever(w http.ResponseWriter, r *http.Request) error {
	body := Stream(w, r)
	for {
		if _, err := body.Write(make([]byte, 4<<10)); err != nil {
			return err
		}
	}
}

// A client may close its half of the connection and still wait for the response. By default,
// net/http would cancel the request.
func TestClientThatClosesItsHalf(t *testing.T) {
	echoAndWait := Handler(func(w http.ResponseWriter, r *http.Request) error {
		if _, err := io.Copy(w, NewBody(w, r)); err != nil {
			return err
		}

		select {
		case <-r.Context().Done():
			return r.Context().Err()
		case <-time.After(100 * time.Millisecond): // long enough for net/http to notice
			_, err := io.WriteString(w, "here")
			return err
		}
	})
	server := start(t, Routes{"waits": echoAndWait})

	bodyByRequest := map[string]string{
		"GET /waits HTTP/1.1\r\nHost: x\r\n\r\n":                                                     "here",
		"PUT /waits HTTP/1.1\r\nHost: x\r\nContent-Length: 4\r\n\r\nbody":                            "bodyhere",
		"PUT /waits HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nbody\r\n0\r\n\r\n": "bodyhere",
	}
	for request, want := range bodyByRequest {
		status, body := server.sendRaw(t, request)
		require.Equal(t, 200, status)
		require.Equal(t, want, body)
	}
}

func TestNoPartialPut(t *testing.T) {
	request, err := http.NewRequest("PUT", "/objects/x", nil)
	require.NoError(t, err)
	require.NoError(t, NoPartialPut(request))

	request.Header.Set("Content-Range", "bytes 0-3/10")
	err = NoPartialPut(request)
	require.Equal(t, 400, AsError(err).Status)
}

func TestErrorAfterTheAnswerHasBegunCutsTheConnection(t *testing.T) {
	handler := Handler(func(w http.ResponseWriter, r *http.Request) error {
		w.Header().Set("Content-Length", "10")
		return failHalfway(w, r)
	})
	server := start(t, Routes{"objects": handler})

	_, body, err := server.try(t, "GET", "/objects/x", nil)
	require.Error(t, err)
	require.NotContains(t, body, "error", "the error message has become part of the body")

	line := server.nextLogLine(t, "request")
	require.Equal(t, "the disk broke", line["error"])
	require.Equal(t, 4.0, line["bytes"])
}

// failHalfway sends four bytes, and then returns an error.
func failHalfway(w http.ResponseWriter, _ *http.Request) error {
	if _, err := io.WriteString(w, "half"); err != nil {
		return err
	}
	return errors.New("the disk broke")
}

func TestBodyArrivesWhole(t *testing.T) {
	server := start(t, echo())

	for _, size := range []int{0, 1, 1 << 20} {
		sent := randomBytes(size)
		withLength := bytes.NewReader(sent)
		chunked := io.MultiReader(bytes.NewReader(sent)) // hides the length from net/http

		for _, body := range []io.Reader{withLength, chunked} {
			response, got := server.do(t, "PUT", "/echo", body)
			require.Equal(t, 200, response.StatusCode)
			require.True(t, bytes.Equal(sent, []byte(got)), "a body of %d bytes has changed", size)
		}
	}
}

func TestBodyThatEndsEarly(t *testing.T) {
	const chunked = "Transfer-Encoding: chunked\r\n\r\n"
	server := start(t, echo())
	messages := map[string]string{
		"Content-Length: 10\r\n\r\nfour": "the body ended after 4 of 10 bytes\n",
		chunked + "4\r\nfour\r\n":        "the body broke off after 4 bytes: unexpected EOF\n",
		chunked + "4\r\nfour\r\nzz\r\n":  "the body broke off after 4 bytes: invalid byte in chunk length\n",
	}

	for request, want := range messages {
		status, line := server.sendRaw(t, "PUT /echo HTTP/1.1\r\nHost: x\r\n"+request)
		require.Equal(t, 400, status, request)
		require.Equal(t, want, line)
	}
}

func TestSend(t *testing.T) {
	content := randomBytes(3*chunkSize + 1)
	path := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(path, content, 0o644))
	server := start(t, Routes{"file": sendStartOf(path)})

	for _, size := range []int{0, 1, chunkSize, len(content)} {
		response, got := server.do(t, "GET", "/file?size="+strconv.Itoa(size), nil)
		require.Equal(t, 200, response.StatusCode)
		require.True(t, bytes.Equal(content[:size], []byte(got)), "the body is not the first %d bytes", size)

		line := server.nextLogLine(t, "request")
		require.Equal(t, float64(size), line["bytes"])
	}

	tooMany := strconv.Itoa(len(content) + 1)
	_, _, err := server.try(t, "GET", "/file?size="+tooMany, nil)
	require.ErrorIs(t, err, io.ErrUnexpectedEOF, "the client does not notice that the file is too short")

	line := server.nextLogLine(t, "request")
	require.Contains(t, line["error"], "1 of "+tooMany+" bytes left")
}

// sendStartOf returns a handler that sends as many bytes of a file as the parameter "size" says.
func sendStartOf(path string) Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		file, err := os.Open(path)
		if err != nil {
			return err
		}
		defer file.Close() // opened for reading

		sizeText := r.URL.Query().Get("size")
		size, err := strconv.ParseInt(sizeText, 10, 64)
		if err != nil {
			return err
		}

		w.Header().Set("Content-Length", sizeText)
		return Send(w, file, size)
	}
}

func TestHeadersAreLimited(t *testing.T) {
	server := start(t, echo())
	status, _ := server.sendRaw(t, "GET /echo HTTP/1.1\r\nHost: x\r\nX: "+strings.Repeat("x", 2*maxHeaderBytes))
	require.Equal(t, 431, status)
}

func TestStopLetsRequestsFinish(t *testing.T) {
	entered := make(chan struct{})
	mayFinish := make(chan struct{})
	slow := Handler(func(w http.ResponseWriter, r *http.Request) error {
		close(entered)
		<-mayFinish

		if err := r.Context().Err(); err != nil {
			return err
		}
		_, err := io.WriteString(w, "done")
		return err
	})
	server := start(t, Routes{"slow": slow})

	bodies := make(chan string, 1)
	errs := make(chan error, 1)
	go func() {
		_, body, err := server.try(t, "GET", "/slow", nil)
		bodies <- body
		errs <- err
	}()
	<-entered

	server.stop()
	require.Eventually(t, server.refusesConnections, timeout, time.Millisecond, "the server still accepts connections")
	require.Empty(t, server.ended, "Serve has returned while a request is in progress")

	close(mayFinish)
	require.NoError(t, <-errs)
	require.Equal(t, "done", <-bodies)
	server.stopAndWait(t)
}

func TestStopBeforeTheStart(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	stop()
	require.NoError(t, Serve(ctx, listen(t), echo(), metrics.New(), slog.New(slog.DiscardHandler)))
}

func TestListenerThatFails(t *testing.T) {
	before := goleak.IgnoreCurrent()
	listener := listen(t)
	require.NoError(t, listener.Close())

	err := Serve(t.Context(), listener, echo(), metrics.New(), slog.New(slog.DiscardHandler))
	require.ErrorIs(t, err, net.ErrClosed)
	goleak.VerifyNone(t, before) // at once, although the context is still alive
}

func listen(t *testing.T) net.Listener {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	return listener
}

// testServer is the server under test, on its own loopback port.
type testServer struct {
	address string
	log     logLines
	stop    context.CancelFunc
	ended   chan error // result of Serve
}

// start starts a server and checks at the end of the test that it stops cleanly.
func start(t *testing.T, handler http.Handler) *testServer {
	t.Helper()
	return startWithMetrics(t, handler, metrics.New())
}

func startWithMetrics(t *testing.T, handler http.Handler, stats *metrics.Set) *testServer {
	t.Helper()
	ctx, stop := context.WithCancel(context.Background())
	server := &testServer{log: make(logLines, 100), stop: stop, ended: make(chan error, 1)}
	log := slog.New(slog.NewJSONHandler(server.log, nil))

	listener := listen(t)
	go func() {
		server.ended <- Serve(ctx, listener, handler, stats, log)
		close(server.ended)
	}()
	t.Cleanup(func() { server.stopAndWait(t) })

	line := server.nextLogLine(t, "listening")
	server.address = line["address"].(string)
	return server
}

// stopAndWait checks that the server stops without an error. It may be called more than once.
func (s *testServer) stopAndWait(t *testing.T) {
	s.stop()

	select {
	case err := <-s.ended:
		require.NoError(t, err)
	case <-time.After(timeout):
		t.Error("the server does not stop")
	}
}

func (s *testServer) refusesConnections() bool {
	conn, err := net.Dial("tcp", s.address)
	if err != nil {
		return true
	}

	_ = conn.Close() // nothing was sent
	return false
}

// do sends a request and returns the response and its body.
func (s *testServer) do(t *testing.T, method, path string, body io.Reader) (*http.Response, string) {
	t.Helper()
	response, got, err := s.try(t, method, path, body)
	require.NoError(t, err)
	return response, got
}

// try is like do, but returns the error, together with the part of the body that has arrived.
func (s *testServer) try(t *testing.T, method, path string, body io.Reader) (*http.Response, string, error) {
	request, err := http.NewRequestWithContext(t.Context(), method, "http://"+s.address+path, body)
	if err != nil {
		return nil, "", err
	}
	request.Close = true

	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, "", err
	}
	defer response.Body.Close() // the body has been read by then

	got, err := io.ReadAll(response.Body)
	return response, string(got), err
}

// sendRaw sends a handwritten request, closes its half of the connection, and returns the response.
func (s *testServer) sendRaw(t *testing.T, request string) (status int, body string) {
	t.Helper()
	conn, err := net.Dial("tcp", s.address)
	require.NoError(t, err)
	defer conn.Close() // the response has been read
	require.NoError(t, conn.SetDeadline(time.Now().Add(timeout)))

	_, err = io.WriteString(conn, request)
	require.NoError(t, err)
	require.NoError(t, conn.(*net.TCPConn).CloseWrite())

	return parseResponse(t, bufio.NewReader(conn))
}

func parseResponse(t *testing.T, from *bufio.Reader) (status int, body string) {
	t.Helper()
	response, err := http.ReadResponse(from, nil)
	require.NoError(t, err)
	defer response.Body.Close() // the body has been read by then

	content, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	return response.StatusCode, string(content)
}

// logLines passes log lines to a test. If its buffer is full, the server has to wait.
type logLines chan map[string]any

func (l logLines) Write(p []byte) (int, error) {
	var line map[string]any
	if err := json.Unmarshal(p, &line); err != nil {
		return 0, err
	}
	l <- line
	return len(p), nil
}

// nextLogLine returns the next line, which must have this message.
func (s *testServer) nextLogLine(t *testing.T, message string) map[string]any {
	t.Helper()
	select {
	case line := <-s.log:
		require.Equal(t, message, line["msg"], line)
		return line
	case <-time.After(timeout):
		require.Fail(t, "nothing was logged", message)
		return nil
	}
}

func respondWith(text string) Handler {
	return func(w http.ResponseWriter, _ *http.Request) error {
		_, err := io.WriteString(w, text)
		return err
	}
}

// echo sends the body back once it has arrived completely.
func echo() Routes {
	return Routes{"echo": Handler(func(w http.ResponseWriter, r *http.Request) error {
		body := NewBody(w, r)
		content, err := io.ReadAll(body)
		if !errors.Is(body.Err(), err) {
			return fmt.Errorf("Err returns %v, but the body ended with %w", body.Err(), err)
		}
		if err != nil {
			return err
		}
		return Send(w, bytes.NewReader(content), int64(len(content)))
	})}
}

func randomBytes(size int) []byte {
	content := make([]byte, size)
	source := rand.NewChaCha8([32]byte{1})
	_, _ = source.Read(content) // never fails
	return content
}

// If a body fails before its first byte, the client still gets a proper error.
func TestSendOfBodyThatFailsImmediately(t *testing.T) {
	handler := Handler(func(w http.ResponseWriter, _ *http.Request) error {
		w.Header().Set("Content-Length", "10")
		w.Header().Set("ETag", `"of the object"`)
		return Send(w, iotest.ErrReader(Unavailable("it is corrupt")), 10)
	})
	server := start(t, Routes{"x": handler})

	response, line := server.do(t, http.MethodGet, "/x", nil)
	require.Equal(t, http.StatusServiceUnavailable, response.StatusCode)
	require.Equal(t, "it is corrupt\n", line)
	require.Empty(t, response.Header.Get("ETag"))
}
