// Package memnet is a TCP network in memory, for programs that run in one bubble of
// testing/synctest. Each program gets a Host, which a test can freeze, slow down or close.
//
// Hosts share one range of ports, like processes on loopback. The host name in an address is ignored.
package memnet

import (
	"context"
	"net"
	"os"
	"strconv"
	"sync"
	"syscall"
	"time"

	"gostore/common/service"
)

// latency is how long bytes travel. Without it, a client that sends one request after another would
// keep simulated time from advancing.
const latency = time.Millisecond

// firstPort is where the ports that the network chooses begin.
const firstPort = 10000

// Network connects hosts. It and all its parts are safe for concurrent use.
type Network struct {
	mu        sync.Mutex // guards the network, its hosts, listeners and connections
	listeners map[int]*listener
	lastPort  int
}

// New returns a network without hosts.
func New() *Network {
	return &Network{listeners: map[int]*listener{}, lastPort: firstPort}
}

// NewAddress returns a host:port that the network gives to nobody else.
func (n *Network) NewAddress() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.newAddress().String()
}

func (n *Network) newAddress() *net.TCPAddr {
	n.lastPort++
	return loopback(n.lastPort)
}

func loopback(port int) *net.TCPAddr {
	return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: port}
}

// Host is the end of the network that one program has.
type Host struct {
	network *Network

	conns     map[*conn]bool // until both ends are closed
	listeners map[*listener]bool
	delay     time.Duration
	tap       func(address string, written []byte) // or nil
	blocked   map[string]bool                      // by address
	isFrozen  bool
	isClosed  bool
}

// NewHost adds a host. The caller must close it.
func (n *Network) NewHost() *Host {
	return &Host{network: n, conns: map[*conn]bool{}, listeners: map[*listener]bool{}, blocked: map[string]bool{}}
}

// Network returns h in the form that a program takes.
func (h *Host) Network() service.Network {
	return service.Network{Dial: h.Dial, Listen: h.Listen}
}

// Listen is like net.Listen, for TCP.
func (h *Host) Listen(_, address string) (net.Listener, error) {
	port, err := portOf(address)
	if err != nil {
		return nil, err
	}

	n := h.network
	n.mu.Lock()
	defer n.mu.Unlock()

	addr := loopback(port)
	if port == 0 {
		addr = n.newAddress()
	}
	if h.isClosed {
		return nil, opError("listen", addr, syscall.ENETDOWN)
	}
	if n.listeners[addr.Port] != nil {
		return nil, opError("listen", addr, syscall.EADDRINUSE)
	}

	l := &listener{host: h, addr: addr, changed: sync.NewCond(&n.mu)}
	n.listeners[addr.Port] = l
	h.listeners[l] = true
	return l, nil
}

// Dial is like net.Dialer.DialContext, for TCP.
func (h *Host) Dial(ctx context.Context, _, address string) (net.Conn, error) {
	port, err := portOf(address)
	if err != nil {
		return nil, err
	}

	select {
	case <-ctx.Done():
		return nil, opError("dial", loopback(port), ctx.Err())
	case <-time.After(latency):
	}

	n := h.network
	n.mu.Lock()
	defer n.mu.Unlock()

	if h.isClosed {
		return nil, opError("dial", loopback(port), syscall.ENETDOWN)
	}
	if h.blocked[loopback(port).String()] {
		return nil, opError("dial", loopback(port), syscall.EHOSTUNREACH)
	}
	l := n.listeners[port]
	if l == nil {
		return nil, opError("dial", loopback(port), syscall.ECONNREFUSED)
	}

	client, server := connect(h, l)
	l.backlog = append(l.backlog, server)
	l.changed.Broadcast()
	return client, nil
}

// Freeze holds all traffic from and to h until Thaw. As with a stopped process, others can still
// connect to its ports. Deadlines expire as usual.
func (h *Host) Freeze() {
	h.change(func() { h.isFrozen = true })
}

// Thaw delivers what Freeze has held.
func (h *Host) Thaw() {
	h.change(func() { h.isFrozen = false })
}

// Delay makes what h sends or receives from now on travel longer by d. 0 ends that.
func (h *Host) Delay(d time.Duration) {
	h.change(func() { h.delay = d })
}

// Drop resets all connections of h, and loses the bytes that have not been read. New ones work.
func (h *Host) Drop() {
	h.change(func() {
		for c := range h.conns {
			c.reset()
		}
	})
}

// Block resets the connections of h to an address from NewAddress, and lets new ones fail.
func (h *Host) Block(address string) {
	h.change(func() {
		h.blocked[address] = true
		for c := range h.conns {
			if c.peer.addr.String() == address {
				c.reset()
			}
		}
	})
}

// Tap calls see with each write of h to a connection that h has opened, and with the address of the
// server. see must not wait, use the network or keep the bytes. nil ends that.
func (h *Host) Tap(see func(address string, written []byte)) {
	h.change(func() { h.tap = see })
}

// Close closes all ports and connections of h, and refuses new ones. The kernel does the same for a
// process that has ended. What h has sent still arrives, unless it is frozen.
func (h *Host) Close() {
	h.change(func() {
		for c := range h.conns {
			if h.isFrozen {
				c.reset()
			}
			c.close()
		}
		for l := range h.listeners {
			l.close()
		}

		h.isFrozen = false
		h.isClosed = true
	})
}

// change calls apply, and wakes everything that may wait for its effect.
func (h *Host) change(apply func()) {
	h.network.mu.Lock()
	defer h.network.mu.Unlock()

	apply()

	for c := range h.conns {
		c.changed.Broadcast()
	}
	for l := range h.listeners {
		l.changed.Broadcast()
	}
}

// listener implements net.Listener.
type listener struct {
	host     *Host
	addr     *net.TCPAddr
	backlog  []*conn
	isClosed bool
	changed  *sync.Cond
}

func (l *listener) Accept() (net.Conn, error) {
	l.changed.L.Lock()
	defer l.changed.L.Unlock()

	for !l.isClosed {
		if len(l.backlog) > 0 && !l.host.isFrozen {
			first := l.backlog[0]
			l.backlog = l.backlog[1:]
			return first, nil
		}
		l.changed.Wait()
	}
	return nil, opError("accept", l.addr, net.ErrClosed)
}

func (l *listener) Addr() net.Addr { return l.addr }

func (l *listener) Close() error {
	l.changed.L.Lock()
	defer l.changed.L.Unlock()

	if l.isClosed {
		return opError("close", l.addr, net.ErrClosed)
	}
	l.close()
	return nil
}

func (l *listener) close() {
	for _, c := range l.backlog {
		c.reset()
		c.close()
	}

	l.isClosed = true
	delete(l.host.listeners, l)
	delete(l.host.network.listeners, l.addr.Port)
	l.changed.Broadcast()
}

func portOf(address string) (int, error) {
	_, port, err := net.SplitHostPort(address)
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(port)
}

// opError returns the error that package net would return.
func opError(op string, addr net.Addr, err error) error {
	if errno, ok := err.(syscall.Errno); ok {
		call := op
		if op == "dial" {
			call = "connect"
		}
		err = os.NewSyscallError(call, errno)
	}
	return &net.OpError{Op: op, Net: "tcp", Addr: addr, Err: err}
}
