package peer

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// countingConn counts its writes.
type countingConn struct {
	net.Conn
	writes *atomic.Int64
}

func (c countingConn) Write(p []byte) (int, error) {
	c.writes.Add(1)
	return c.Conn.Write(p)
}

// clientFor returns a client with large writes that trusts server, and the number of its writes.
func clientFor(t *testing.T, server *httptest.Server) (*Client, *atomic.Int64) {
	t.Cleanup(server.Close)

	var secure *tls.Config
	if server.TLS != nil {
		secure = server.Client().Transport.(*http.Transport).TLSClientConfig
	}
	client := New(secure)
	client.UseLargeWrites()

	writes := new(atomic.Int64)
	client.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return countingConn{Conn: conn, writes: writes}, err
	}
	return client, writes
}

// TestLargeWrites counts the writes for a body, with and without TLS.
func TestLargeWrites(t *testing.T) {
	const steps = 16
	body := make([]byte, steps*copySize)
	_, _ = rand.Read(body) // never fails

	compare := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		received, err := io.ReadAll(r.Body)
		if err != nil || !bytes.Equal(body, received) {
			w.WriteHeader(http.StatusBadRequest)
		}
	})
	for _, server := range []*httptest.Server{httptest.NewServer(compare), httptest.NewTLSServer(compare)} {
		client, writes := clientFor(t, server)
		request, err := http.NewRequestWithContext(t.Context(), http.MethodPut, server.URL, bytes.NewReader(body))
		require.NoError(t, err)

		_, err = client.Finish(request, time.Minute)
		require.NoError(t, err)

		const others = 4 // the handshake and the header
		require.LessOrEqual(t, writes.Load(), int64(steps+others), server.URL)
	}
}

// TestLargeWritesVerifyTheServer checks that our own handshake refuses a certificate for another name.
func TestLargeWritesVerifyTheServer(t *testing.T) {
	server := httptest.NewTLSServer(http.NotFoundHandler())
	client, _ := clientFor(t, server)
	client.Dial = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, server.Listener.Addr().String())
	}

	_, err := client.Ask(t.Context(), http.MethodGet, "another.invalid:1", "", time.Minute)
	require.ErrorAs(t, err, new(*tls.CertificateVerificationError))
}

// TestBlockedWriteIsCanceled has a server with TLS that reads nothing. The timeout must end the write.
func TestBlockedWriteIsCanceled(t *testing.T) {
	ended := make(chan struct{})
	defer close(ended)
	server := httptest.NewTLSServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-ended }))
	client, _ := clientFor(t, server)

	request, err := http.NewRequestWithContext(t.Context(), http.MethodPatch, server.URL, rand.Reader)
	require.NoError(t, err)
	request.ContentLength = -1

	_, err = client.Finish(request, 200*time.Millisecond)
	require.ErrorIs(t, err, ErrTimedOut)
}
