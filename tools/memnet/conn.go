package memnet

import (
	"bytes"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// window is how many bytes a connection takes in one direction before the other end reads.
const window = 512 << 10

// conn is one end of a connection. It implements net.Conn.
type conn struct {
	host    *Host
	addr    *net.TCPAddr
	peer    *conn
	changed *sync.Cond // shared by both ends

	inbox  []packet // what the peer has sent, in order
	unread int      // bytes in inbox

	readDeadline  time.Time
	writeDeadline time.Time

	endArrives time.Time // when the peer learns that this end sends no more; zero until it has said so
	isClient   bool
	isClosed   bool
	isReset    bool
}

// packet is the bytes of one write.
type packet struct {
	data    []byte
	arrives time.Time
}

// connect returns both ends of a new connection. The caller holds the lock of the network.
func connect(from *Host, to *listener) (client, server *conn) {
	changed := sync.NewCond(&from.network.mu)
	client = &conn{host: from, addr: from.network.newAddress(), changed: changed, isClient: true}
	server = &conn{host: to.host, addr: to.addr, changed: changed}
	client.peer = server
	server.peer = client

	client.host.conns[client] = true
	server.host.conns[server] = true
	return client, server
}

func (c *conn) Read(p []byte) (int, error) {
	c.changed.L.Lock()
	defer c.changed.L.Unlock()

	for {
		if err := c.check("read", c.readDeadline); err != nil {
			return 0, err
		}

		next := c.peer.endArrives
		if len(c.inbox) > 0 {
			next = c.inbox[0].arrives
		}
		if !c.hasArrived(next) {
			c.wait(next, c.readDeadline)
			continue
		}

		if len(c.inbox) == 0 {
			return 0, io.EOF
		}
		return c.take(p), nil
	}
}

// take moves bytes that have arrived from the inbox to p.
func (c *conn) take(p []byte) int {
	taken := 0
	for taken < len(p) && len(c.inbox) > 0 && c.hasArrived(c.inbox[0].arrives) {
		first := &c.inbox[0]
		n := copy(p[taken:], first.data)
		taken += n

		first.data = first.data[n:]
		if len(first.data) == 0 {
			c.inbox = c.inbox[1:]
		}
	}

	if c.unread == window { // the peer may be waiting
		c.changed.Broadcast()
	}
	c.unread -= taken
	return taken
}

func (c *conn) Write(p []byte) (int, error) {
	c.changed.L.Lock()
	defer c.changed.L.Unlock()

	if c.isClient && c.host.tap != nil {
		c.host.tap(c.peer.addr.String(), p)
	}

	written := 0
	for {
		if err := c.check("write", c.writeDeadline); err != nil {
			return written, err
		}

		peerHasLeft := c.peer.isClosed && c.hasArrived(c.peer.endArrives)
		if peerHasLeft || !c.endArrives.IsZero() {
			return written, opError("write", c.peer.addr, syscall.EPIPE)
		}

		written += c.send(p[written:])
		if written == len(p) {
			return written, nil
		}
		c.wait(c.peer.endArrives, c.writeDeadline)
	}
}

// send sends as much of p as the window allows, and returns how many bytes that is.
func (c *conn) send(p []byte) int {
	n := min(len(p), window-c.peer.unread)
	if n == 0 {
		return 0
	}

	c.peer.inbox = append(c.peer.inbox, packet{data: bytes.Clone(p[:n]), arrives: c.arrival()})
	c.peer.unread += n
	if len(c.peer.inbox) == 1 { // otherwise the reader waits for an earlier packet
		c.changed.Broadcast()
	}
	return n
}

// check returns an error if c cannot be used, or if the deadline has passed.
func (c *conn) check(op string, deadline time.Time) error {
	switch {
	case c.isClosed:
		return opError(op, c.peer.addr, net.ErrClosed)
	case !deadline.IsZero() && !time.Now().Before(deadline):
		return opError(op, c.peer.addr, os.ErrDeadlineExceeded)
	case c.isReset:
		return opError(op, c.peer.addr, syscall.ECONNRESET)
	}
	return nil
}

// arrival returns when something that is sent now arrives.
func (c *conn) arrival() time.Time {
	return time.Now().Add(latency + c.host.delay + c.peer.host.delay)
}

// hasArrived reports whether something with this time of arrival is there. Zero means never.
func (c *conn) hasArrived(arrives time.Time) bool {
	if c.host.isFrozen || c.peer.host.isFrozen {
		return false
	}
	return !arrives.IsZero() && !time.Now().Before(arrives)
}

// wait returns when the connection has changed, or at the first of the times that is still to come.
func (c *conn) wait(times ...time.Time) {
	var shortest time.Duration
	for _, t := range times {
		left := time.Until(t)
		if left > 0 && (shortest == 0 || left < shortest) {
			shortest = left
		}
	}

	if shortest > 0 {
		timer := time.AfterFunc(shortest, func() { c.change(func() {}) })
		defer timer.Stop()
	}
	c.changed.Wait()
}

// change calls apply, and wakes the readers and writers of both ends.
func (c *conn) change(apply func()) {
	c.changed.L.Lock()
	defer c.changed.L.Unlock()

	apply()
	c.changed.Broadcast()
}

// CloseWrite is like that of a net.TCPConn: the peer reads io.EOF, and can still send.
func (c *conn) CloseWrite() error {
	c.change(c.closeWrite)
	return nil
}

func (c *conn) closeWrite() {
	if c.endArrives.IsZero() {
		c.endArrives = c.arrival()
	}
}

func (c *conn) Close() error {
	c.change(c.close)
	return nil
}

func (c *conn) close() {
	c.closeWrite()
	c.isClosed = true
	c.changed.Broadcast()

	// Until both ends are closed, one may wait for the other's host to thaw.
	if c.peer.isClosed {
		delete(c.host.conns, c)
		delete(c.peer.host.conns, c.peer)
	}
}

func (c *conn) reset() {
	c.isReset = true
	c.peer.isReset = true
}

func (c *conn) SetDeadline(t time.Time) error {
	c.change(func() {
		c.readDeadline = t
		c.writeDeadline = t
	})
	return nil
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.change(func() { c.readDeadline = t })
	return nil
}

func (c *conn) SetWriteDeadline(t time.Time) error {
	c.change(func() { c.writeDeadline = t })
	return nil
}

func (c *conn) LocalAddr() net.Addr  { return c.addr }
func (c *conn) RemoteAddr() net.Addr { return c.peer.addr }
