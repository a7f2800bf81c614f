package httpd

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"
)

const (
	// stallTimeout is how long a client may pause while it sends a body.
	stallTimeout = 15 * time.Second

	// sendTimeout is how long a client may take to accept the next chunk of a response. It is long
	// because the client's kernel may buffer megabytes: a slow client can look stalled for
	// minutes.
	sendTimeout = 5 * time.Minute

	// chunkSize is how many bytes of a response share one deadline.
	chunkSize = 256 << 10
)

// Body reads the body of a request. Read returns a 408 if the client stalls, and a 400 if the body
// ends early. It is not safe for concurrent use.
type Body struct {
	request  *http.Request
	response *recorder
	timeout  time.Duration // for each Read
	received int64         // bytes so far
	err      error         // once it is set, every Read returns it
}

// NewBody returns the body of r. The client may pause for up to 15 s.
func NewBody(w http.ResponseWriter, r *http.Request) *Body {
	return NewBodyWithin(w, r, stallTimeout)
}

// NewBodyWithin returns the body of a request, whose client may pause for up to timeout. Data
// services use it, because an API service may have to wait for its own client before it can send
// more.
func NewBodyWithin(w http.ResponseWriter, r *http.Request, timeout time.Duration) *Body {
	return &Body{request: r, response: recorderOf(w), timeout: timeout}
}

// Read implements io.Reader. Each call gives the client the whole timeout again.
func (b *Body) Read(p []byte) (int, error) {
	if b.err != nil {
		return 0, b.err
	}

	if err := b.response.SetReadDeadline(time.Now().Add(b.timeout)); err != nil {
		return 0, fmt.Errorf("set read deadline: %w", err)
	}

	n, err := b.request.Body.Read(p)
	b.received += int64(n)
	if err != nil {
		b.err = b.explain(err)
	}
	return n, b.err
}

// explain turns a read error into an error for the client.
func (b *Body) explain(err error) error {
	switch {
	case err == io.EOF:
		return io.EOF
	case errors.As(err, new(*Error)): // from a handler that has wrapped the body
		return err
	case b.response.isOverdueAt(time.Now()):
		return Errorf(http.StatusRequestTimeout, "the body is too slow for a busy server, after %d bytes", b.received)
	case errors.Is(err, os.ErrDeadlineExceeded):
		return Errorf(http.StatusRequestTimeout, "the body stalled for %v, after %d bytes", b.timeout, b.received)
	case errors.Is(err, io.ErrUnexpectedEOF) && b.request.ContentLength >= 0:
		return Errorf(http.StatusBadRequest, "the body ended after %d of %d bytes", b.received, b.request.ContentLength)
	}
	return Errorf(http.StatusBadRequest, "the body broke off after %d bytes: %v", b.received, err)
}

// Err returns the first error other than io.EOF that Read returned. With it, a proxy can tell
// whether the client or the other server failed.
func (b *Body) Err() error {
	if b.err == io.EOF {
		return nil
	}
	return b.err
}

// NoPartialPut returns a 400 if a PUT has a Content-Range (RFC 9110, section 14.5). A server that
// ignored the header would store the part as the whole object.
func NoPartialPut(r *http.Request) error {
	if len(r.Header.Values("Content-Range")) == 0 {
		return nil
	}
	return Errorf(http.StatusBadRequest, "partial PUTs are not supported: send the whole object, without Content-Range")
}

// Send sends size bytes of body to the client, which may take up to 5 minutes for each 256 KiB. If
// body is shorter, Send returns an error. The Handler must return it too, so that the client
// notices.
func Send(w http.ResponseWriter, body io.Reader, size int64) error {
	return SendWithin(w, body, size, sendTimeout)
}

// SendWithin sends size bytes of body as the response, to a client that may pause for up to
// timeout. Data services use it, because an API service may have to wait for its own client before
// it can receive more.
func SendWithin(w http.ResponseWriter, body io.Reader, size int64, timeout time.Duration) error {
	return send(w, w, body, size, timeout)
}

// SendFile sends size bytes of f as the response, to a client that may pause for up to timeout.
// Without TLS, the kernel can send it directly (sendfile).
func SendFile(w http.ResponseWriter, f *os.File, size int64, timeout time.Duration) error {
	// sendfile needs a writer with the method ReadFrom, which a plain recorder hides.
	var to io.Writer = w
	if response, ok := w.(*recorder); ok {
		to = fileRecorder{recorder: response}
	}

	return send(w, to, f, size, timeout)
}

// send copies size bytes of body in chunks, each with its own deadline. to is w, or writes to w.
func send(w http.ResponseWriter, to io.Writer, body io.Reader, size int64, timeout time.Duration) error {
	control := http.NewResponseController(w)

	left := size
	for left > 0 {
		if err := control.SetWriteDeadline(time.Now().Add(timeout)); err != nil {
			return fmt.Errorf("set write deadline: %w", err)
		}

		n, err := io.CopyN(to, body, min(left, chunkSize))
		left -= n
		if err != nil {
			return fmt.Errorf("send: %d of %d bytes left: %w", left, size, err)
		}
	}
	return nil
}

// Stream returns a writer for a response of unknown length. A client may take 5 minutes for each
// write, so keep writes short, for example with a bufio.Writer. Without a Content-Length, an
// HTTP/1.0 client cannot detect a truncated response, so Write returns a 505 instead.
func Stream(w http.ResponseWriter, r *http.Request) io.Writer {
	return StreamWithin(w, r, sendTimeout)
}

// StreamWithin is like Stream, for a client that may take up to timeout for each write.
func StreamWithin(w http.ResponseWriter, r *http.Request, timeout time.Duration) io.Writer {
	return &stream{response: w, request: r, control: http.NewResponseController(w), timeout: timeout}
}

type stream struct {
	response http.ResponseWriter
	request  *http.Request
	control  *http.ResponseController
	timeout  time.Duration
}

func (s *stream) Write(p []byte) (int, error) {
	isHTTP10 := !s.request.ProtoAtLeast(1, 1)
	if isHTTP10 && s.response.Header().Get("Content-Length") == "" {
		return 0, Errorf(http.StatusHTTPVersionNotSupported,
			"this answer is too long for HTTP/1.0: use HTTP/1.1 (in nginx: proxy_http_version 1.1)")
	}

	if err := s.control.SetWriteDeadline(time.Now().Add(s.timeout)); err != nil {
		return 0, fmt.Errorf("set write deadline: %w", err)
	}
	return s.response.Write(p)
}
