package rabbitmq

import (
	"context"
	"log/slog"
	"net"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/common/metrics"
	"gostore/common/rabbitmq"
	"gostore/common/service"
	"gostore/tools/ci"
	"gostore/tools/stack"
)

// TestRefusedLogin checks that the log says what to correct in RABBITMQ_SERVER.
func TestRefusedLogin(t *testing.T) {
	simulate(t, func(t *testing.T, s *simulation) {
		checkRefusals(t, s.host.Network(), s.broker.URL())
	})
}

// TestRefusedLoginOnRabbitMQ is like TestRefusedLogin, but uses the real broker.
func TestRefusedLoginOnRabbitMQ(t *testing.T) {
	ci.Only(t) // it waits for real timers
	way := stack.Forced()
	if way != stack.Given && way != stack.Docker {
		t.Skip("it needs STACK=given or STACK=docker")
	}

	request := stack.Request{Ways: []stack.Way{way}, BrokerOnly: true, Log: func(line string) { t.Log(line) }}
	servers, err := stack.Acquire(t.Context(), request)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, servers.Close(context.Background())) })

	checkRefusals(t, service.Network{}, servers.URLs().RabbitMQ)
}

func checkRefusals(t *testing.T, network service.Network, brokerURL string) {
	right, err := url.Parse(brokerURL)
	require.NoError(t, err)

	asInTheBook := *right
	asInTheBook.User = url.UserPassword("test", "test")
	assert.Contains(t, firstFailure(t, network, asInTheBook.String()), "check user and password")

	wrongVhost := *right
	wrongVhost.Path = "/no-such-vhost"
	assert.Contains(t, firstFailure(t, network, wrongVhost.String()), "check that the vhost exists")
}

// TestSilenceIsNoRefusal lets the broker go silent at each step of the handshake. The library
// blames the password or the vhost for that, but the log must not.
func TestSilenceIsNoRefusal(t *testing.T) {
	for writes, want := range []string{
		"has not responded for 2s", // so that the client soon tries the next node
		"has not completed the login in 5s",
		"has not completed the login in 5s",
	} {
		simulate(t, func(t *testing.T, s *simulation) {
			line := firstFailure(t, s.mutedAfter(writes), s.broker.URL())
			assert.Contains(t, line, want)
			assert.NotContains(t, line, "check")
		})
	}
}

// TestCanceledProbeIsNoRefusal ends a probe while it waits for the response to a correct login.
func TestCanceledProbeIsNoRefusal(t *testing.T) {
	simulate(t, func(t *testing.T, s *simulation) {
		urls := s.broker.URL() + "," + s.broker.URL() // a single node would not be dialed
		c, err := rabbitmq.New(urls, "", nil, metrics.New(), slog.New(slog.DiscardHandler))
		require.NoError(t, err)
		c.Network = s.mutedAfter(1)

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		require.ErrorIs(t, c.Probe(ctx)[s.broker.Addr()], context.DeadlineExceeded)
	})
}

// firstFailure runs a client until the end of the test, and returns the first line of its log.
func firstFailure(t *testing.T, network service.Network, url string) string {
	var log output
	c, err := rabbitmq.New(url, "", nil, metrics.New(), slog.New(slog.NewTextHandler(&log, nil)))
	require.NoError(t, err)
	c.Network = network
	runUntilEnd(t, c)

	require.Eventually(t, func() bool { return log.String() != "" }, time.Minute, 10*time.Millisecond)
	line, _, _ := strings.Cut(log.String(), "\n")
	return line
}

// mutedAfter returns a network on which the broker gets only the first writes of each connection.
func (s *simulation) mutedAfter(writes int) service.Network {
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := s.host.Dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &mutedConn{Conn: conn, writesLeft: writes}, nil
	}
	return service.Network{Dial: dial}
}

type mutedConn struct {
	net.Conn
	writesLeft int // the library holds a lock while it writes
}

func (c *mutedConn) Write(frame []byte) (int, error) {
	if c.writesLeft == 0 {
		return len(frame), nil
	}

	c.writesLeft--
	return c.Conn.Write(frame)
}
