package memnet_test

import (
	"io"
	"net"
	"os"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tools/memnet"
)

// pair is two hosts with a connection between them.
type pair struct {
	clientHost, serverHost *memnet.Host
	address                string
	listener               net.Listener
	client, server         net.Conn
}

func inBubble(t *testing.T, test func(t *testing.T, p pair)) {
	synctest.Test(t, func(t *testing.T) {
		network := memnet.New()
		p := pair{clientHost: network.NewHost(), serverHost: network.NewHost(), address: network.NewAddress()}
		defer p.clientHost.Close()
		defer p.serverHost.Close()

		var err error
		p.listener, err = p.serverHost.Listen("tcp", p.address)
		require.NoError(t, err)
		p.client, err = p.clientHost.Dial(t.Context(), "tcp", p.address)
		require.NoError(t, err)
		p.server, err = p.listener.Accept()
		require.NoError(t, err)

		test(t, p)
	})
}

func send(t *testing.T, conn net.Conn, text string) {
	t.Helper()
	_, err := io.WriteString(conn, text)
	require.NoError(t, err)
}

// receive reads until the end, or for an hour.
func receive(t *testing.T, conn net.Conn) (string, error) {
	require.NoError(t, conn.SetReadDeadline(time.Now().Add(time.Hour)))
	text, err := io.ReadAll(conn)
	return string(text), err
}

func requireReceived(t *testing.T, conn net.Conn, want string, wantErr error) {
	t.Helper()
	text, err := receive(t, conn)
	require.ErrorIs(t, err, wantErr)
	require.Equal(t, want, text)
}

func TestHalfClose(t *testing.T) {
	inBubble(t, func(t *testing.T, p pair) {
		send(t, p.client, "question")
		require.NoError(t, p.client.(interface{ CloseWrite() error }).CloseWrite())
		requireReceived(t, p.server, "question", nil)
		_, err := io.WriteString(p.client, "more")
		require.ErrorIs(t, err, syscall.EPIPE)

		send(t, p.server, "answer")
		require.NoError(t, p.server.Close())
		requireReceived(t, p.client, "answer", nil)
	})
}

func TestWriterWaitsForReader(t *testing.T) {
	inBubble(t, func(t *testing.T, p pair) {
		large := make([]byte, 10<<20)
		require.NoError(t, p.client.SetWriteDeadline(time.Now().Add(time.Minute)))
		written, err := p.client.Write(large)
		require.ErrorIs(t, err, os.ErrDeadlineExceeded)
		require.Less(t, written, 1<<20)

		go func() {
			assert.NoError(t, p.client.SetWriteDeadline(time.Time{}))
			_, err := p.client.Write(large[written:])
			assert.NoError(t, err)
			assert.NoError(t, p.client.Close())
		}()
		requireReceived(t, p.server, string(large), nil)
	})
}

func TestReadWakesWriter(t *testing.T) {
	inBubble(t, func(t *testing.T, p pair) {
		large := make([]byte, 600<<10) // a little more than a connection takes
		var isWritten atomic.Bool
		go func() {
			_, err := p.client.Write(large)
			isWritten.Store(err == nil)
		}()
		time.Sleep(time.Minute)
		require.False(t, isWritten.Load())

		_, err := io.ReadFull(p.server, make([]byte, 200<<10))
		require.NoError(t, err)
		synctest.Wait()
		require.True(t, isWritten.Load())
	})
}

func TestWriterMayReuseItsBuffer(t *testing.T) {
	inBubble(t, func(t *testing.T, p pair) {
		buffer := []byte("question")
		_, err := p.client.Write(buffer)
		require.NoError(t, err)
		clear(buffer)

		require.NoError(t, p.client.Close())
		requireReceived(t, p.server, "question", nil)
	})
}

func TestFreezeHoldsBothDirections(t *testing.T) {
	inBubble(t, func(t *testing.T, p pair) {
		p.serverHost.Freeze()
		send(t, p.client, "question")
		requireReceived(t, p.server, "", os.ErrDeadlineExceeded)

		send(t, p.server, "answer")
		require.NoError(t, p.server.Close())
		requireReceived(t, p.client, "", os.ErrDeadlineExceeded)

		_, err := p.clientHost.Dial(t.Context(), "tcp", p.address)
		require.NoError(t, err)

		time.AfterFunc(time.Minute, p.serverHost.Thaw)
		requireReceived(t, p.client, "answer", nil)
		_, err = p.listener.Accept()
		require.NoError(t, err)
	})
}

func TestFrozenHostAcceptsNothing(t *testing.T) {
	inBubble(t, func(t *testing.T, p pair) {
		p.serverHost.Freeze()
		_, err := p.clientHost.Dial(t.Context(), "tcp", p.address)
		require.NoError(t, err)

		start := time.Now()
		time.AfterFunc(time.Minute, p.serverHost.Thaw)
		_, err = p.listener.Accept()
		require.NoError(t, err)
		require.Equal(t, time.Minute, time.Since(start))
	})
}

func TestClosedListenerResetsItsBacklog(t *testing.T) {
	inBubble(t, func(t *testing.T, p pair) {
		waiting, err := p.clientHost.Dial(t.Context(), "tcp", p.address)
		require.NoError(t, err)

		require.NoError(t, p.listener.Close())
		requireReceived(t, waiting, "", syscall.ECONNRESET)
	})
}

// travelTime returns how long a byte takes from one end to the other.
func travelTime(t *testing.T, from, to net.Conn) time.Duration {
	start := time.Now()
	send(t, from, "x")
	_, err := to.Read(make([]byte, 1))
	require.NoError(t, err)
	return time.Since(start)
}

func TestDelayAddsToBothDirections(t *testing.T) {
	inBubble(t, func(t *testing.T, p pair) {
		for _, delay := range []time.Duration{time.Minute, 0} {
			p.serverHost.Delay(delay)
			require.Equal(t, delay+time.Millisecond, travelTime(t, p.client, p.server))
			require.Equal(t, delay+time.Millisecond, travelTime(t, p.server, p.client))
		}
	})
}

func TestDelayKeepsOrder(t *testing.T) {
	inBubble(t, func(t *testing.T, p pair) {
		start := time.Now()
		p.serverHost.Delay(time.Minute)
		send(t, p.client, "first ")
		p.serverHost.Delay(0)
		send(t, p.client, "second")
		require.NoError(t, p.client.Close())

		requireReceived(t, p.server, "first second", nil)
		require.GreaterOrEqual(t, time.Since(start), time.Minute)
	})
}

func TestDropLosesBytes(t *testing.T) {
	inBubble(t, func(t *testing.T, p pair) {
		send(t, p.client, "question")
		p.clientHost.Drop()
		requireReceived(t, p.server, "", syscall.ECONNRESET)
		requireReceived(t, p.client, "", syscall.ECONNRESET)

		_, err := p.clientHost.Dial(t.Context(), "tcp", p.address)
		require.NoError(t, err)
	})
}

func TestBlockedAddressIsUnreachable(t *testing.T) {
	inBubble(t, func(t *testing.T, p pair) {
		p.clientHost.Block(p.address)
		requireReceived(t, p.client, "", syscall.ECONNRESET)

		_, err := p.clientHost.Dial(t.Context(), "tcp", p.address)
		require.ErrorIs(t, err, syscall.EHOSTUNREACH)
		_, err = p.serverHost.Dial(t.Context(), "tcp", p.address)
		require.NoError(t, err)
	})
}

func TestTapSeesOnlyRequests(t *testing.T) {
	inBubble(t, func(t *testing.T, p pair) {
		var seen []string
		see := func(address string, written []byte) { seen = append(seen, address+" "+string(written)) }
		p.clientHost.Tap(see)
		p.serverHost.Tap(see)

		send(t, p.client, "question")
		send(t, p.server, "answer")
		require.Equal(t, []string{p.address + " question"}, seen)
	})
}

func TestClosedHostIsGone(t *testing.T) {
	inBubble(t, func(t *testing.T, p pair) {
		_, err := p.clientHost.Listen("tcp", p.address)
		require.ErrorIs(t, err, syscall.EADDRINUSE)

		send(t, p.server, "last words")
		p.serverHost.Close()
		requireReceived(t, p.client, "last words", nil)

		_, err = io.WriteString(p.client, "question")
		require.ErrorIs(t, err, syscall.EPIPE)
		_, err = p.clientHost.Dial(t.Context(), "tcp", p.address)
		require.ErrorIs(t, err, syscall.ECONNREFUSED)

		_, err = p.clientHost.Listen("tcp", p.address)
		require.NoError(t, err)
		_, err = p.serverHost.Dial(t.Context(), "tcp", p.address)
		require.ErrorIs(t, err, syscall.ENETDOWN)
	})
}

// TestFrozenHostHasSentNothing checks a kill after a freeze. A stopped process would not have written.
func TestFrozenHostHasSentNothing(t *testing.T) {
	inBubble(t, func(t *testing.T, p pair) {
		p.serverHost.Freeze()
		send(t, p.server, "answer")
		p.serverHost.Close()
		requireReceived(t, p.client, "", syscall.ECONNRESET)
	})
}
