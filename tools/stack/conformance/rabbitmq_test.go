// Package conformance tests the features of RabbitMQ and Elasticsearch that go-store relies on, with the embedded
// servers and with the real ones.
package conformance

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"net"
	"net/url"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"gostore/common/embedded/broker"
	"gostore/tools/ci"
)

const timeout = 10 * time.Second

func TestEmbeddedRabbitMQ(t *testing.T) {
	b, err := broker.Listen("127.0.0.1:0")
	require.NoError(t, err)
	testRabbitMQ(t, b.URL())
	require.NoError(t, b.Close())
}

func TestRabbitMQ(t *testing.T) { testRabbitMQ(t, realServers(t, true).RabbitMQ) }

// testRabbitMQ removes everything that it creates, because others may use the broker.
func testRabbitMQ(t *testing.T, url string) {
	b := rabbitMQ{url}
	t.Run("RequestAndReply", b.requestAndReply)
	t.Run("BodiesInOrder", b.bodiesInOrder)
	t.Run("Properties", b.properties)
	t.Run("ExclusiveQueue", b.exclusiveQueue)
	t.Run("AutoDeleteQueue", b.autoDeleteQueue)
	t.Run("DeletedQueueCancelsConsumers", b.deletedQueueCancelsConsumers)
	t.Run("Errors", b.errors)
	t.Run("WrongVhost", b.wrongVhost)
	t.Run("WrongPassword", b.wrongPassword)
	t.Run("Heartbeats", b.heartbeats)
}

type rabbitMQ struct{ url string }

// connect returns a connection, and a function that cuts it without telling the broker.
func (b rabbitMQ) connect(t *testing.T, heartbeat time.Duration) (conn *amqp.Connection, cut func()) {
	var socket net.Conn
	conn, err := amqp.DialConfig(b.url, amqp.Config{Heartbeat: heartbeat,
		Dial: func(network, address string) (_ net.Conn, err error) {
			socket, err = amqp.DefaultDial(timeout)(network, address)
			return socket, err
		}})
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() }) // the test may have closed it
	return conn, func() { require.NoError(t, socket.Close()) }
}

func channelOf(t *testing.T, conn *amqp.Connection) *amqp.Channel {
	ch, err := conn.Channel()
	require.NoError(t, err)
	return ch
}

func (b rabbitMQ) channel(t *testing.T) *amqp.Channel {
	conn, _ := b.connect(t, timeout)
	return channelOf(t, conn)
}

// ownQueue declares a queue that is deleted with the connection, and returns its deliveries.
func ownQueue(t *testing.T, ch *amqp.Channel) (name string, deliveries <-chan amqp.Delivery) {
	durable, autoDelete, exclusive := false, true, true
	q, err := ch.QueueDeclare("", durable, autoDelete, exclusive, false, nil)
	require.NoError(t, err)
	require.Regexp(t, `^amq\.gen-.`, q.Name)
	autoAck := true
	deliveries, err = ch.Consume(q.Name, "", autoAck, exclusive, false, false, nil)
	require.NoError(t, err)
	return q.Name, deliveries
}

// names creates a queue and a fanout exchange that all connections can use until the end of the test.
func (b rabbitMQ) names(t *testing.T) (ch *amqp.Channel, queue, exchange string) {
	ch, queue, exchange = b.channel(t), "conformance-"+rand.Text(), "conformance-"+rand.Text()
	_, err := ch.QueueDeclare(queue, false, false, false, false, nil)
	require.NoError(t, err)
	require.NoError(t, ch.ExchangeDeclare(exchange, amqp.ExchangeFanout, false, false, false, false, nil))
	t.Cleanup(func() {
		ch := b.channel(t)
		_, err := ch.QueueDelete(queue, false, false, false)
		require.NoError(t, err)
		require.NoError(t, ch.ExchangeDelete(exchange, false, false))
	})
	return ch, queue, exchange
}

func receive[T any](t *testing.T, from <-chan T) T {
	t.Helper()
	select {
	case v, ok := <-from:
		require.True(t, ok, "closed instead")
		return v
	case <-time.After(timeout):
		require.Fail(t, "nothing received")
		panic("unreachable")
	}
}

// requestAndReply locates an object like go-store: with a request to all listeners and a reply from each. Each listener
// also sends a reply to a queue that does not exist.
func (b rabbitMQ) requestAndReply(t *testing.T) {
	client, _, exchange := b.names(t)
	replyTo, replies := ownQueue(t, client)
	id := "\x00\x01\xfe\xffx\x80" // not UTF-8
	const services = 3
	for i := range services {
		ch := b.channel(t)
		queue, requests := ownQueue(t, ch)
		require.NoError(t, ch.QueueBind(queue, "", exchange, false, nil))
		require.NoError(t, ch.QueueBind(queue, "twice", exchange, false, nil))
		go func() {
			for r := range requests { // until the connection is closed
				body := fmt.Sprintf("%d %t %s", i, r.Exchange == exchange, r.Body)
				_ = ch.Publish("", r.ReplyTo+" is gone", false, false, amqp.Publishing{})
				_ = ch.Publish("", r.ReplyTo, false, false, amqp.Publishing{CorrelationId: r.CorrelationId, Body: []byte(body)})
			}
		}()
	}
	require.NoError(t, client.Publish(exchange, "any key", false, false,
		amqp.Publishing{ReplyTo: replyTo, CorrelationId: id, Body: []byte("where?")}))
	var got []string
	for range services {
		reply := receive(t, replies)
		require.Equal(t, id, reply.CorrelationId)
		got = append(got, string(reply.Body))
	}
	require.ElementsMatch(t, []string{"0 true where?", "1 true where?", "2 true where?"}, got)
}

// bodiesInOrder sends bodies between 0 bytes and many frames long, and expects them in the same order.
func (b rabbitMQ) bodiesInOrder(t *testing.T) {
	ch := b.channel(t)
	queue, deliveries := ownQueue(t, ch)
	const room = 131072 - 8
	sizes := []int{0, 1, room - 1, room, room + 1, 2 * room, 1 << 20, 5<<20 + 1, 0, 2}
	body := bytes.Repeat([]byte("0123456789\x00\xce"), 5<<20/12+1)
	for _, size := range sizes {
		require.NoError(t, ch.Publish("", queue, false, false, amqp.Publishing{Body: body[:size]}))
	}
	for _, size := range sizes {
		require.True(t, bytes.Equal(body[:size], receive(t, deliveries).Body), "%d bytes", size)
	}
}

func (b rabbitMQ) properties(t *testing.T) {
	ch := b.channel(t)
	queue, deliveries := ownQueue(t, ch)
	sent := amqp.Publishing{ContentType: "text/plain", DeliveryMode: amqp.Persistent, Priority: 7, CorrelationId: "c",
		ReplyTo: "r", MessageId: "id",
		Timestamp: time.Unix(1700000000, 0), Headers: amqp.Table{"text": "größe",
			"table": amqp.Table{"list": []any{int32(1), nil}}}}
	require.NoError(t, ch.Publish("", queue, false, false, sent))
	got := receive(t, deliveries)
	require.Equal(t, sent, amqp.Publishing{ContentType: got.ContentType, DeliveryMode: got.DeliveryMode,
		Priority:      got.Priority,
		CorrelationId: got.CorrelationId, ReplyTo: got.ReplyTo, MessageId: got.MessageId, Timestamp: got.Timestamp, Headers: got.Headers})
}

// vanishes waits until a queue is gone.
func (b rabbitMQ) vanishes(t *testing.T, queue string) {
	t.Helper()
	require.Eventually(t, func() bool {
		_, err := b.channel(t).QueueDeclarePassive(queue, false, false, false, false, nil)
		return err != nil && err.(*amqp.Error).Code == amqp.NotFound
	}, timeout, 5*time.Millisecond)
}

func (b rabbitMQ) exclusiveQueue(t *testing.T) {
	conn, cut := b.connect(t, timeout)
	queue, deliveries := ownQueue(t, channelOf(t, conn))
	b.isRefused(t, amqp.ResourceLocked, "another's",
		func(ch *amqp.Channel) { _, _ = ch.Consume(queue, "", true, false, false, false, nil) })
	require.NoError(t, b.channel(t).Publish("", queue, false, false,
		amqp.Publishing{Body: []byte("publishing is for all")}))
	require.Equal(t, "publishing is for all", string(receive(t, deliveries).Body))
	cut()
	b.vanishes(t, queue)
}

func (b rabbitMQ) autoDeleteQueue(t *testing.T) {
	ch := b.channel(t)
	durable, autoDelete, exclusive := false, true, false
	q, err := ch.QueueDeclare("", durable, autoDelete, exclusive, false, nil)
	require.NoError(t, err)
	for _, tag := range []string{"one", "two"} {
		_, err := ch.Consume(q.Name, tag, true, false, false, false, nil)
		require.NoError(t, err)
	}
	require.NoError(t, ch.Cancel("one", false))
	q, err = ch.QueueDeclarePassive(q.Name, durable, autoDelete, exclusive, false, nil)
	require.NoError(t, err)
	require.Equal(t, 1, q.Consumers)
	require.NoError(t, ch.Cancel("two", false))
	b.vanishes(t, q.Name)
}

func (b rabbitMQ) deletedQueueCancelsConsumers(t *testing.T) {
	ch := b.channel(t)
	queue, deliveries := ownQueue(t, ch)
	cancelled := ch.NotifyCancel(make(chan string, 1))
	_, err := ch.QueueDelete(queue, false, false, false)
	require.NoError(t, err)
	require.NotEmpty(t, receive(t, cancelled))
	_, more := <-deliveries
	require.False(t, more)
}

// errors checks that each error closes the channel with the right code.
func (b rabbitMQ) errors(t *testing.T) {
	_, queue, exchange := b.names(t)
	missing := "conformance-" + rand.Text()
	b.isRefused(t, amqp.NotFound, "no queue",
		func(ch *amqp.Channel) { _, _ = ch.Consume(missing, "", true, false, false, false, nil) })
	b.isRefused(t, amqp.NotFound, "no queue, passive",
		func(ch *amqp.Channel) { _, _ = ch.QueueDeclarePassive(missing, false, false, false, false, nil) })
	b.isRefused(t, amqp.NotFound, "no exchange, passive", func(ch *amqp.Channel) {
		_ = ch.ExchangeDeclarePassive(missing, "fanout", false, false, false, false, nil)
	})
	b.isRefused(t, amqp.NotFound, "bind", func(ch *amqp.Channel) { _ = ch.QueueBind(queue, "", missing, false, nil) })
	b.isRefused(t, amqp.NotFound, "publish",
		func(ch *amqp.Channel) { _ = ch.Publish(missing, "", false, false, amqp.Publishing{}) })
	b.isRefused(t, amqp.PreconditionFailed, "durable",
		func(ch *amqp.Channel) { _, _ = ch.QueueDeclare(queue, true, false, false, false, nil) })
	b.isRefused(t, amqp.PreconditionFailed, "durable exchange",
		func(ch *amqp.Channel) { _ = ch.ExchangeDeclare(exchange, "fanout", true, false, false, false, nil) })
	b.isRefused(t, amqp.PreconditionFailed, "type",
		func(ch *amqp.Channel) { _ = ch.ExchangeDeclare(exchange, "direct", false, false, false, false, nil) })
	b.isRefused(t, amqp.AccessRefused, "reserved",
		func(ch *amqp.Channel) { _, _ = ch.QueueDeclare("amq."+missing, false, false, false, false, nil) })
	b.isRefused(t, amqp.AccessRefused, "default exchange",
		func(ch *amqp.Channel) { _ = ch.QueueBind(queue, "", "", false, nil) })
}

// isRefused checks that do closes the channel with this code, and that the connection stays open. It waits for the code
// itself, because not every call in do waits for a response.
func (b rabbitMQ) isRefused(t *testing.T, code int, name string, do func(*amqp.Channel)) {
	conn, _ := b.connect(t, timeout)
	ch := channelOf(t, conn)
	closed := ch.NotifyClose(make(chan *amqp.Error, 1))
	do(ch)
	require.Equal(t, code, receive(t, closed).Code, name)
	require.NoError(t, channelOf(t, conn).Close(), name)
}

// wrongVhost expects a refusal with a reason.
func (b rabbitMQ) wrongVhost(t *testing.T) {
	u, err := url.Parse(b.url)
	require.NoError(t, err)
	u.Path = "/no-such-vhost"

	_, err = amqp.Dial(u.String())
	require.ErrorContains(t, err, "530")
}

// wrongPassword expects no reason: the broker is silent for 3 s, and then closes the socket.
func (b rabbitMQ) wrongPassword(t *testing.T) {
	ci.Only(t) // it waits in real time
	u, err := url.Parse(b.url)
	require.NoError(t, err)
	u.User = url.UserPassword(u.User.Username(), "wrong")

	start := time.Now()
	_, err = amqp.Dial(u.String())
	require.ErrorIs(t, err, amqp.ErrCredentials, "the library's guess, if the broker has sent no error")
	require.GreaterOrEqual(t, time.Since(start), 3*time.Second)
}

// heartbeats checks that an idle connection survives for longer than either side waits for the other.
func (b rabbitMQ) heartbeats(t *testing.T) {
	ci.Only(t) // it waits in real time
	conn, _ := b.connect(t, time.Second)
	select {
	case reason := <-conn.NotifyClose(make(chan *amqp.Error, 1)):
		require.Fail(t, "connection lost", "%v", reason)
	case <-time.After(4 * time.Second):
	}
	require.NoError(t, channelOf(t, conn).Close())
}
