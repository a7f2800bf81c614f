package rabbitmq

import (
	"crypto/tls"
	"net"

	"github.com/streadway/amqp"
)

// These are the calls that a program needs to use RabbitMQ: dial, declare, bind, consume and
// publish. A Client dials once, and opens a channel on that connection. Then:
//
//   - For each Subscribe, it declares the exchange and a queue, binds the queue, and consumes it.
//   - For each Broadcast, it publishes to the exchange.
//
// The rest of the package keeps this working: it adds deadlines, checks the broker, and reconnects.

// These options are the same in all our calls.
const (
	durable = false // nothing survives a restart of the broker
	noWait  = false // wait for the broker's response
)

// dial logs in to the broker at the other end of socket. secure is used for amqps://.
func dial(socket net.Conn, url string, secure *tls.Config) (*amqp.Connection, error) {
	return amqp.DialConfig(url, amqp.Config{
		Heartbeat:       heartbeat, // AMQP's own keep-alive, not that of a data service
		Locale:          "en_US",
		TLSClientConfig: secure.Clone(), // the library modifies it
		Dial:            func(_, _ string) (net.Conn, error) { return socket, nil },
	})
}

// declareExchange creates a fanout exchange, which copies each message into all queues that are
// bound to it.
func declareExchange(channel *amqp.Channel, exchange string) error {
	const (
		autoDelete = false // it stays when its last queue is deleted
		internal   = false // clients may publish to it
	)

	return channel.ExchangeDeclare(exchange, amqp.ExchangeFanout, durable, autoDelete, internal, noWait, nil)
}

// declareQueue creates a queue. The broker chooses its name.
func declareQueue(channel *amqp.Channel) (amqp.Queue, error) {
	const (
		autoDelete = true // it is deleted when its consumer ends
		exclusive  = true // it belongs to our connection, and is deleted with it
	)

	return channel.QueueDeclare("", durable, autoDelete, exclusive, noWait, nil)
}

// bind makes a queue get the messages of an exchange.
func bind(channel *amqp.Channel, queue, exchange string) error {
	const key = "" // a fanout exchange ignores the routing key

	return channel.QueueBind(queue, key, exchange, noWait, nil)
}

// consume returns the messages of a queue, as they arrive. The Go channel is closed when the
// connection is lost, or the broker ends the subscription.
func consume(channel *amqp.Channel, queue string) (<-chan amqp.Delivery, error) {
	const (
		autoAck   = true  // the broker forgets a message once it has sent it
		exclusive = true  // the queue has no other consumer
		noLocal   = false // we also get the messages that we have sent
	)

	return channel.Consume(queue, "", autoAck, exclusive, noLocal, noWait, nil)
}

// defaultExchange always exists. It delivers a message to the queue that its key names. That is
// how a reply reaches only the client that has asked.
const defaultExchange = ""

// publish sends a message to an exchange. It does not wait for the broker, so the message may
// still be lost.
func publish(channel *amqp.Channel, exchange, key string, message amqp.Publishing) error {
	const (
		mandatory = false // the broker drops a message that no queue gets
		immediate = false // a message may wait in its queue
	)

	return channel.Publish(exchange, key, mandatory, immediate, message)
}
