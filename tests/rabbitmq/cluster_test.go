package rabbitmq

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/embedded/broker"
	"gostore/common/rabbitmq"
	"gostore/tools/ci"
	"gostore/tools/gate"
	"gostore/tools/stack"
)

// callTimeout is how long the client waits for the response to a call.
const callTimeout = 10 * time.Second

// awaitNode waits until the only client has moved to b, which may take it one callTimeout.
func awaitNode(t *testing.T, c *rabbitmq.Client, b *broker.Broker) {
	t.Helper()
	hasMoved := func() bool { return b.Counts().Connections == 1 && c.Ready() == nil }
	require.Eventually(t, hasMoved, callTimeout+2*timeout, 10*time.Millisecond)
}

// TestListOfNodes stops one node after the other. The client must use the first one that works, also after all of them
// were down.
func TestListOfNodes(t *testing.T) {
	first := startBroker(t, "127.0.0.1:0")
	second := startBroker(t, "127.0.0.1:0")
	third := startBroker(t, "127.0.0.1:0")
	list := "amqp://127.0.0.1:1," + first.URL() + " ," + second.URL() + ", " + third.URL()

	c := newClient(t, list, "", echo(t, "a"))
	awaitNode(t, c, first)

	require.NoError(t, first.Close())
	awaitNode(t, c, second)

	first = startBroker(t, first.Addr())
	require.NoError(t, second.Close())
	awaitNode(t, c, first)

	require.NoError(t, third.Close())
	require.NoError(t, first.Close())
	require.Eventually(t, func() bool { return c.Ready() != nil }, timeout, time.Millisecond)
	awaitNode(t, c, startBroker(t, third.Addr()))
	awaitReply(t, c)

	_, err := stack.AskVersions(t.Context(), stack.URLs{RabbitMQ: list})
	require.NoError(t, err, "startup.sh takes the same list")
}

// TestMessagesPassAHungCheck lets queue.bind hang, as a cluster does while one of its nodes is silent. Messages must
// still flow in both directions. If the call never returns, the client must move to the next node.
func TestMessagesPassAHungCheck(t *testing.T) {
	ci.Only(t) // it waits for real timers
	t.Parallel()
	first := startBroker(t, "127.0.0.1:0")
	second := startBroker(t, "127.0.0.1:0")
	p := startProxy(t, first.URL(), first.Addr())
	c := newClient(t, p.url+","+second.URL(), "", echo(t, "a"))
	awaitNode(t, c, first)

	p.hang(50, 20)
	require.Eventually(t, p.hasHungCall, timeout, time.Millisecond)
	require.Equal(t, []string{"x from a"}, replies(t, c, "x", 1))
	require.False(t, c.Retried(), "the client has dropped a connection that works")

	awaitNode(t, c, second)
}

// TestEveryCallHasADeadline lets one kind of call hang on the first node. The client must move to the second.
func TestEveryCallHasADeadline(t *testing.T) {
	ci.Only(t) // it waits for real timers
	t.Parallel()

	var tests sync.WaitGroup // they only wait, so all can run concurrently
	for name, call := range map[string]struct{ class, number uint32 }{
		"connection.open":  {10, 40},
		"channel.open":     {20, 10},
		"queue.declare":    {50, 10},
		"basic.consume":    {60, 20},
		"exchange.declare": {40, 10},
	} {
		test := func(t *testing.T) {
			first := startBroker(t, "127.0.0.1:0")
			second := startBroker(t, "127.0.0.1:0")
			p := startProxy(t, first.URL(), first.Addr())
			p.hang(call.class, call.number)

			c := newClient(t, p.url+","+second.URL(), "", func(c *rabbitmq.Client) { c.Greet("ask") })
			awaitNode(t, c, second)
		}
		tests.Go(func() { t.Run(name, test) })
	}
	tests.Wait()
}

// TestSilentNode lets the node in use go silent during an alarm, while the client is blocked in a write. An alarm alone
// must not end the connection, however long it lasts. The silence must.
func TestSilentNode(t *testing.T) {
	ci.Only(t) // it waits for real timers
	t.Parallel()
	first := startBroker(t, "127.0.0.1:0")
	second := startBroker(t, "127.0.0.1:0")
	g := gate.New(t, first.Addr())
	p := startProxy(t, strings.Replace(first.URL(), first.Addr(), g.Address, 1), g.Address)

	requests := make(chan rabbitmq.Message, 1)
	c := newClient(t, p.url+","+second.URL(), "", func(c *rabbitmq.Client) {
		c.Subscribe("ask", func(_ context.Context, request rabbitmq.Message) { requests <- request })
	})
	awaitNode(t, c, first)
	_, err := c.Request(t.Context(), "ask", nil)
	require.NoError(t, err)
	request := <-requests

	p.hang(50, 20) // a real alarm begins during a check too
	require.Eventually(t, p.hasHungCall, timeout, time.Millisecond)
	p.block(t, "low on memory")
	require.Never(t, c.Retried, callTimeout+time.Second, 100*time.Millisecond)
	require.ErrorIs(t, c.Ready(), rabbitmq.ErrAlarm)

	require.NoError(t, c.Reply(t.Context(), request, make([]byte, 32<<20))) // more than the sockets buffer
	g.ShutAfter(0)
	defer g.CutAfter(0) // or the proxy would not end
	awaitNode(t, c, second)
}
