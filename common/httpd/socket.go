package httpd

import (
	"crypto/tls"
	"fmt"
	"net"
	"sync/atomic"
	"time"
)

// maxUndelivered is how many bytes TLS may read for a handshake, or for the next bytes of HTTP. A
// record has about 16 KiB. Package tls would collect 256 KiB for a message that claims to be a
// certificate, even after the handshake.
const maxUndelivered = 32 << 10

// socket is the layer of a connection below TLS: see conn.go.
type socket struct {
	net.Conn
	undelivered      atomic.Int64 // bytes read since conn last got any
	hasWriteDeadline atomic.Bool  // net/http clears the deadline after each response
}

func newSocket(accepted net.Conn) *socket {
	limitUnsent(accepted)
	return &socket{Conn: accepted}
}

func (s *socket) Read(p []byte) (int, error) {
	if s.undelivered.Load() > maxUndelivered {
		return 0, fmt.Errorf("the client has sent more than %d bytes of TLS messages", maxUndelivered)
	}

	n, err := s.Conn.Read(p)
	s.undelivered.Add(int64(n))
	return n, err
}

// Write gives up after stallTimeout, unless a handler has set a deadline. Even short responses such
// as errors block if a client sends many requests and reads nothing.
func (s *socket) Write(p []byte) (int, error) {
	if !s.hasWriteDeadline.Load() {
		if err := s.Conn.SetWriteDeadline(time.Now().Add(stallTimeout)); err != nil {
			return 0, err
		}
	}
	return s.Conn.Write(p)
}

func (s *socket) SetWriteDeadline(deadline time.Time) error {
	s.hasWriteDeadline.Store(!deadline.IsZero())
	return s.Conn.SetWriteDeadline(deadline)
}

// NewTLSListener is like tls.NewListener, but its result is only for Serve.
func NewTLSListener(plain net.Listener, config *tls.Config) net.Listener {
	return tls.NewListener(socketListener{plain}, config)
}

type socketListener struct{ net.Listener }

func (l socketListener) Accept() (net.Conn, error) {
	accepted, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return newSocket(accepted), nil
}
