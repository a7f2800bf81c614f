// Package gate simulates network faults: a TCP proxy in front of a server that tests can slow down,
// stall or cut.
package gate

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"gostore/common/service"

	"github.com/stretchr/testify/require"
)

// beat is the interval at which a slow gate forwards bytes.
const beat = 20 * time.Millisecond

// noLimit is the value of Gate.left while any number of bytes may pass.
const noLimit = -1

// Gate forwards bytes in both directions. Its methods may be called by several goroutines
// concurrently; they apply to existing and future connections.
type Gate struct {
	Address string // where it listens, host:port

	network service.Network
	servers []string
	done    chan struct{} // closed at the end of the test

	mu      sync.Mutex
	rate    int           // bytes a second per connection and direction; 0: unlimited
	left    int64         // bytes until the limit; < 0: no limit
	cuts    bool          // at the limit connections are cut; otherwise they stall
	changed chan struct{} // closed at every change of rate, left or cuts
	passed  int64         // bytes in both directions
	opened  int           // connections
}

// Factory starts gates and proxies on a network. The functions of this package use the real one.
type Factory struct {
	Network service.Network
}

// New calls [Factory.New] on the real network.
func New(t *testing.T, servers ...string) *Gate { return Factory{}.New(t, servers...) }

// New starts a gate to a server at host:port, or like a load balancer to several: it connects each
// client to the first that accepts. It listens until the end of the test.
func (f Factory) New(t *testing.T, servers ...string) *Gate {
	return f.open(t, f.listen(t), servers)
}

// NewTLS starts a gate in front of servers, for clients that speak TLS. It forwards plain bytes.
func NewTLS(t *testing.T, secure *tls.Config, servers ...string) *Gate {
	var f Factory
	return f.open(t, tls.NewListener(f.listen(t), secure), servers)
}

func (f Factory) listen(t testing.TB) net.Listener {
	listener, err := f.Network.ListenTCP("127.0.0.1:0")
	require.NoError(t, err)
	return listener
}

func (f Factory) open(t *testing.T, listener net.Listener, servers []string) *Gate {
	g := &Gate{
		Address: listener.Addr().String(),
		network: f.Network,
		servers: servers,
		done:    make(chan struct{}),
		left:    noLimit,
		changed: make(chan struct{}),
	}

	var serving sync.WaitGroup
	serving.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			serving.Go(func() { g.pass(client) })
		}
	})

	t.Cleanup(func() {
		require.NoError(t, listener.Close())
		close(g.done)
		serving.Wait()
	})
	return g
}

// Open forwards everything, including what was held back while the gate was shut.
func (g *Gate) Open() { g.set(0, noLimit, false) }

// Slow limits each connection and direction to rate bytes a second.
func (g *Gate) Slow(rate int) { g.set(rate, noLimit, false) }

// CutAfter forwards n more bytes and then cuts every connection that receives data.
func (g *Gate) CutAfter(n int64) { g.set(0, n, true) }

// ShutAfter forwards n more bytes and then none. Connections are still accepted.
func (g *Gate) ShutAfter(n int64) { g.set(0, n, false) }

// Traffic returns how many connections clients have opened, and how many bytes have passed in both
// directions. Bytes that could not be forwarded do not count.
func (g *Gate) Traffic() (connections int, bytes int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.opened, g.passed
}

func (g *Gate) set(rate int, left int64, cuts bool) {
	g.mu.Lock()
	defer g.mu.Unlock()

	g.rate = rate
	g.left = left
	g.cuts = cuts

	close(g.changed) // wakes the connections that have stalled
	g.changed = make(chan struct{})
}

// pass forwards a connection until either side closes it, or the gate is closed.
func (g *Gate) pass(client net.Conn) {
	g.countConnection()

	upstream := g.dial()
	if upstream == nil {
		_ = client.Close() // the client sees a closed connection too
		return
	}

	over := make(chan struct{})
	hangUp := sync.OnceFunc(func() { // ends both copies
		close(over)
		_ = client.Close()
		_ = upstream.Close()
	})

	var copying sync.WaitGroup
	copying.Go(func() {
		defer hangUp()
		g.copy(upstream, client, over)
	})
	copying.Go(func() {
		defer hangUp()
		g.copy(client, upstream, over)
	})

	select {
	case <-g.done:
		hangUp()
	case <-over:
	}
	copying.Wait()
}

// dial connects to the first server that accepts, and returns nil if none does.
func (g *Gate) dial() net.Conn {
	for _, server := range g.servers {
		if conn, err := g.network.DialTCP(context.Background(), server); err == nil {
			return conn
		}
	}
	return nil
}

// copy forwards one direction of a connection, until it ends or the gate cuts it.
func (g *Gate) copy(to io.Writer, from io.Reader, over <-chan struct{}) {
	buffer := make([]byte, 256<<10)
	for {
		n, err := from.Read(buffer)
		if err != nil {
			return
		}
		if !g.forward(to, buffer[:n], over) {
			return
		}
	}
}

// forward writes data as fast as the gate allows. It reports whether all of it has passed.
func (g *Gate) forward(to io.Writer, data []byte, over <-chan struct{}) bool {
	for len(data) > 0 {
		admitted, cut := g.admit(len(data), over)
		if cut {
			return false
		}

		written, err := to.Write(data[:admitted])
		g.countBytes(written)
		if err != nil {
			return false
		}
		data = data[admitted:]
	}
	return true
}

// admit waits until some of n bytes may pass, and returns how many.
// If cut is true, the connection must be closed instead.
func (g *Gate) admit(n int, over <-chan struct{}) (admitted int, cut bool) {
	for {
		if rate := g.currentRate(); rate > 0 {
			allowed := awaitBeat(rate, over)
			return min(n, allowed), false
		}

		admitted, cut, changed := g.take(n)
		if admitted > 0 || cut {
			return admitted, cut
		}

		select {
		case <-changed:
		case <-over:
			return 0, true
		}
	}
}

// awaitBeat waits for one beat. It returns how many bytes the rate allows for the time that has
// really passed, but at least one.
func awaitBeat(rate int, over <-chan struct{}) int {
	start := time.Now()
	select {
	case <-time.After(beat):
	case <-over:
	}
	waited := time.Since(start)

	allowed := int64(rate) * int64(waited) / int64(time.Second)
	return int(max(1, allowed))
}

func (g *Gate) countConnection() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.opened++
}

func (g *Gate) countBytes(n int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.passed += int64(n)
}

func (g *Gate) currentRate() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.rate
}

// take returns how many of n bytes may pass now.
// If none may pass and cut is false, the caller waits until changed is closed.
func (g *Gate) take(n int) (taken int, cut bool, changed <-chan struct{}) {
	g.mu.Lock()
	defer g.mu.Unlock()

	if g.left < 0 {
		return n, false, g.changed
	}

	taken = int(min(int64(n), g.left))
	g.left -= int64(taken)
	cut = taken == 0 && g.cuts
	return taken, cut, g.changed
}
