package peer

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"sync"
)

// Each write to a socket is a system call, sends a packet, and wakes the receiver. net/http copies
// a body in steps of 32 KiB, and TLS writes each record of 16 KiB by itself. From chapter 12 on, a
// connection avoids both:
//
//	net/http
//	copyingConn   copies a body of known length in large steps
//	secureConn    TLS, if it is on
//	batchingConn  collects the records of one write
//	TCP

const (
	// copySize is the size of one step, in bytes.
	copySize = 128 << 10
	// recordsSize has space for one step as TLS records, and so does each buffer in a pool.
	recordsSize = copySize + copySize/32
)

// UseLargeWrites makes the client send bodies with fewer system calls. Call it before the first
// request.
func (c *Client) UseLargeWrites() {
	transport := c.httpClient.Transport.(*http.Transport)
	pool := &sync.Pool{New: func() any { return new([recordsSize]byte) }}

	transport.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := c.dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return copyingConn{Conn: conn, pool: pool}, nil
	}

	transport.DialTLSContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := c.dial(ctx, network, address)
		if err != nil {
			return nil, err
		}

		secure, err := handshake(ctx, &batchingConn{Conn: conn, pool: pool}, address, transport)
		if err != nil {
			_ = conn.Close() // no request was sent
			return nil, err
		}
		return copyingConn{Conn: secure, pool: pool}, nil
	}
}

// handshake begins TLS with the server at address, as transport would.
func handshake(ctx context.Context, conn *batchingConn, address string, transport *http.Transport) (net.Conn, error) {
	config := &tls.Config{}
	if transport.TLSClientConfig != nil {
		config = transport.TLSClientConfig.Clone()
	}
	if config.ServerName == "" {
		config.ServerName, _, _ = net.SplitHostPort(address) // the dial has accepted it
	}

	ctx, cancel := context.WithTimeout(ctx, transport.TLSHandshakeTimeout)
	defer cancel()

	secure := tls.Client(conn, config)
	if err := secure.HandshakeContext(ctx); err != nil {
		return nil, err
	}
	return secureConn{Conn: secure, below: conn}, nil
}

// copyingConn is a connection to which io.Copy writes copySize bytes at a time.
type copyingConn struct {
	net.Conn
	pool *sync.Pool
}

func (c copyingConn) ReadFrom(body io.Reader) (int64, error) {
	buffer := c.pool.Get().(*[recordsSize]byte)
	defer c.pool.Put(buffer)

	withoutReadFrom := struct{ io.Writer }{c.Conn} // or CopyBuffer would ignore the buffer
	return io.CopyBuffer(withoutReadFrom, body, buffer[:copySize])
}

// secureConn is a TLS connection that sends the records of each Write together.
type secureConn struct {
	net.Conn
	below *batchingConn
}

func (c secureConn) Write(p []byte) (int, error) {
	c.below.hold()
	n, err := c.Conn.Write(p)

	if flushErr := c.below.flush(); flushErr != nil {
		return 0, flushErr
	}
	return n, err
}

// Close does not send the closing alert of TLS, which would wait for a flush that is blocked. HTTP
// does not need it to notice a truncated body.
func (c secureConn) Close() error { return c.below.Close() }

// batchingConn collects what is written between hold and flush.
type batchingConn struct {
	net.Conn
	pool *sync.Pool

	mu     sync.Mutex // TLS may also write during a Read
	buffer *[recordsSize]byte
	held   []byte // in buffer; nil unless hold was called
}

func (c *batchingConn) hold() {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.buffer = c.pool.Get().(*[recordsSize]byte)
	c.held = c.buffer[:0]
}

func (c *batchingConn) Write(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.held == nil {
		return c.Conn.Write(p)
	}
	c.held = append(c.held, p...)
	return len(p), nil
}

func (c *batchingConn) flush() error {
	c.mu.Lock()
	defer c.mu.Unlock()

	_, err := c.Conn.Write(c.held)
	c.pool.Put(c.buffer)
	c.buffer = nil
	c.held = nil
	return err
}
