package rabbitmq

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"gostore/common/metrics"
	"gostore/common/rabbitmq"
	"gostore/tools/ci"
	"gostore/tools/stack"
)

// awaitReply repeats a request until the only other client replies.
func awaitReply(t *testing.T, asker *rabbitmq.Client) {
	t.Helper()
	require.Eventually(t, func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		answers, err := asker.Request(ctx, "ask", []byte("x"))
		if err != nil {
			return false
		}
		select {
		case answer := <-answers:
			return string(answer.Body) == "x from a"
		case <-ctx.Done():
			return false
		}
	}, timeout, time.Millisecond)
}

// TestSubscriptionThatTheBrokerEnds cancels a consumer, or closes its channel. The client must subscribe again.
func TestSubscriptionThatTheBrokerEnds(t *testing.T) {
	for name, end := range map[string]func(*proxy, *testing.T){
		"cancel":  (*proxy).cancelConsumer,
		"channel": (*proxy).closeChannel,
	} {
		t.Run(name, func(t *testing.T) {
			b := startBroker(t, "127.0.0.1:0")
			p := startProxy(t, b.URL(), b.Addr())
			asker, answerer := newClient(t, b.URL(), "", silent), newClient(t, p.url, "", echo(t, "a"))
			awaitUp(t, asker, answerer)
			awaitReply(t, asker)
			ended := time.Now()
			end(p, t)
			awaitUpSince(t, ended, answerer)
			awaitReply(t, asker)
		})
	}
}

// TestExchangeIsDeleted deletes the exchange, and the broker does not tell its subscribers. Requests must soon get
// replies again.
func TestExchangeIsDeleted(t *testing.T) {
	ci.Only(t) // it waits for real timers
	b := startBroker(t, "127.0.0.1:0")
	asker, answerer := newClient(t, b.URL(), "", silent), newClient(t, b.URL(), "", echo(t, "a"))
	awaitUp(t, asker, answerer)
	awaitReply(t, asker)
	for range 3 {
		require.NoError(t, stack.DeleteExchanges(b.URL(), "ask"))
		awaitReply(t, asker)
	}
}

// Many readers of the book have declared its exchanges by hand, as durable ones.
func TestExchangeThatIsDurable(t *testing.T) {
	b := startBroker(t, "127.0.0.1:0")
	conn, err := amqp.Dial(b.URL())
	require.NoError(t, err)
	defer conn.Close() // ignore the error: the exchange exists by then
	channel, err := conn.Channel()
	require.NoError(t, err)
	require.NoError(t, channel.ExchangeDeclare("ask", "fanout", true, false, false, false, nil))
	asker, answerer := newClient(t, b.URL(), "", silent), newClient(t, b.URL(), "", echo(t, "a"))
	awaitUp(t, asker, answerer)
	awaitReply(t, asker)
	up, err := asker.ListeningSince()
	require.NoError(t, err)
	require.NoError(t, asker.Broadcast(t.Context(), "ask", nil))
	awaitReply(t, asker)
	still, err := asker.ListeningSince()
	require.NoError(t, err)
	require.Equal(t, up, still, "one connection served all")
}

// TestAlarm raises a memory alarm, in which a broker reads nothing from publishers. Calls must fail with the reason,
// and work again afterwards.
func TestAlarm(t *testing.T) {
	b := startBroker(t, "127.0.0.1:0")
	p := startProxy(t, b.URL(), b.Addr())
	asker := newClient(t, p.url, "", silent)
	awaitUp(t, asker, newClient(t, b.URL(), "", echo(t, "a")))
	awaitReply(t, asker)
	p.block(t, "low on memory")
	require.Eventually(t, func() bool { return errors.Is(asker.Ready(), rabbitmq.ErrAlarm) }, timeout, time.Millisecond)
	const want = "the message broker accepts no messages because of an alarm: low on memory"
	_, err := asker.ListeningSince()
	require.EqualError(t, err, want)
	require.ErrorIs(t, err, rabbitmq.ErrUnreachable)
	require.EqualError(t, asker.Broadcast(t.Context(), "ask", nil), want)
	_, err = asker.Request(t.Context(), "ask", nil)
	require.EqualError(t, err, want)
	unblocked := time.Now()
	p.unblock(t)
	awaitUpSince(t, unblocked, asker) // other clients could not send during the alarm either
	awaitReply(t, asker)
	require.NoError(t, asker.Ready())
}

// TestReplyAtTheEndOfAnAlarm asks a client that has not learned yet that the alarm is over. If it drops its reply, a
// GET misses the object.
func TestReplyAtTheEndOfAnAlarm(t *testing.T) {
	b := startBroker(t, "127.0.0.1:0")
	p := startProxy(t, b.URL(), b.Addr())
	asker, asked := newClient(t, b.URL(), "", silent), newClient(t, p.url, "", echo(t, "a"))
	awaitUp(t, asker, asked)
	p.block(t, "low on memory")
	require.Eventually(t, func() bool { return errors.Is(asked.Ready(), rabbitmq.ErrAlarm) }, timeout, time.Millisecond)
	p.release()
	awaitReply(t, asker)
}

func TestStopDuringAlarm(t *testing.T) {
	ci.Only(t) // it waits for real timers
	b := startBroker(t, "127.0.0.1:0")
	p := startProxy(t, b.URL(), b.Addr())
	c, err := rabbitmq.New(p.url, "", nil, metrics.New(), slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	c.Subscribe("ask", func(context.Context, rabbitmq.Message) {})
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() { c.Run(ctx); close(ended) }()
	awaitUp(t, c)
	p.block(t, "low on memory")
	for range 100 { // more than the client sends before it learns of the alarm
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		_ = c.Broadcast(ctx, "other", make([]byte, 100_000)) // may fail, depending on when the client learns of the alarm
		cancel()
	}
	stop()
	select {
	case <-ended:
	case <-time.After(timeout):
		p.release()
		require.Fail(t, "Run does not return")
	}
}
