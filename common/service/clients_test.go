package service

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/common/httpd"
	"gostore/common/metrics"
)

// A port must refuse foreign names by default, also if it listens on all interfaces.
func TestListenChecksHost(t *testing.T) {
	env := envOf(map[string]string{
		"PORT":              ":0",
		"LISTEN_ADDRESS":    "listen.example:1",
		"ADVERTISE_ADDRESS": "advertised.example:1",
		"S3_DOMAIN":         "a.example, b.example",
	})
	address := env.Address("PORT", "")

	open := serveOnLoopback(t, address)
	for _, host := range []string{"localhost", "listen.example", "advertised.example:2", "b.example"} {
		require.Equal(t, http.StatusOK, open(host), host)
	}
	require.Equal(t, http.StatusForbidden, open("page.example"))

	authenticated := serveOnLoopback(t, address.Authenticated())
	require.Equal(t, http.StatusOK, authenticated("page.example"))
}

// Two ports must not get twice the limit, and a flood must not keep an operator from the metrics.
func TestPortsShareConnections(t *testing.T) {
	env := envOf(map[string]string{"FIRST": ":1", "SECOND": ":2", "DEBUG_ADDRESS": "localhost:3"})
	first := env.Address("FIRST", "").Connections()

	require.Same(t, first, env.OptionalAddress("SECOND", "").Authenticated().Connections())
	require.NotSame(t, first, env.DebugAddress().Connections())
}

// serveOnLoopback serves address until the end of the test. statusFor sends it a request.
func serveOnLoopback(t *testing.T, address Address) (statusFor func(host string) int) {
	listener, err := address.Listen(nil)
	require.NoError(t, err)
	_, port, err := net.SplitHostPort(listener.Addr().String())
	require.NoError(t, err)

	server := NewGroup(t.Context())
	t.Cleanup(server.Stop)
	server.Go(func(ctx context.Context) {
		if err := httpd.Serve(ctx, listener, httpd.Health(), metrics.New(), slog.New(slog.DiscardHandler)); err != nil {
			t.Error(err)
		}
	})

	return func(host string) int {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://127.0.0.1:"+port, nil)
		require.NoError(t, err)
		request.Host = host
		request.Close = true

		response, err := http.DefaultClient.Do(request)
		require.NoError(t, err)
		require.NoError(t, response.Body.Close())
		return response.StatusCode
	}
}
