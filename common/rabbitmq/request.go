package rabbitmq

import (
	"context"
	"strconv"

	"github.com/streadway/amqp"
)

// A request is a broadcast with two more fields: the queue for the replies, and an ID. A reply goes
// to that queue, with the same ID. Each client consumes one such queue, and deliverReply finds the
// caller that waits for the ID.

// replyBuffer is how many replies to one request can wait to be read.
const replyBuffer = 64

// Request broadcasts body on exchange and returns a channel for the replies, which is never closed.
// Replies arrive until ctx is done, and the caller must cancel ctx when it stops reading them. None
// is dropped, however many there are: while the channel is full, the replies to all other requests
// wait too.
//
// Every client whose heartbeats we hear should reply. If it does not, it gets a reminder.
func (c *Client) Request(ctx context.Context, exchange string, body []byte) (<-chan Message, error) {
	c.senders.expectReplies()
	return c.ask(ctx, exchange, body)
}

// Notify is like Request, but a reply is optional, so nobody gets a reminder.
func (c *Client) Notify(ctx context.Context, exchange string, body []byte) (<-chan Message, error) {
	return c.ask(ctx, exchange, body)
}

func (c *Client) ask(ctx context.Context, exchange string, body []byte) (<-chan Message, error) {
	session, err := c.currentSession()
	if err != nil {
		return nil, err
	}

	id := c.nextCorrelationID()
	replies := make(chan Message, replyBuffer)
	c.waiting.Store(id, func(reply Message) {
		select {
		case replies <- reply:
		case <-ctx.Done():
		}
	})
	context.AfterFunc(ctx, func() { c.waiting.Delete(id) })

	message := amqp.Publishing{Body: body, ReplyTo: session.replyTo, CorrelationId: id}
	if err := c.send(ctx, publication{exchange: c.prefix + exchange, message: message}); err != nil {
		return nil, err
	}
	return replies, nil
}

// Reply replies to a request. It does nothing if the message is not a request.
func (c *Client) Reply(ctx context.Context, request Message, body []byte) error {
	if request.replyTo == "" {
		return nil
	}

	message := amqp.Publishing{Body: body, CorrelationId: request.correlationID}
	return c.send(ctx, publication{exchange: defaultExchange, key: request.replyTo, message: message})
}

// deliverReply passes a reply to the request that waits for it.
func (c *Client) deliverReply(_ context.Context, reply Message) {
	entry, ok := c.waiting.Load(reply.correlationID)
	if !ok {
		return // the request has ended
	}

	receive := entry.(func(Message))
	receive(reply)
}

// nextCorrelationID returns an ID that no other request of this client has.
func (c *Client) nextCorrelationID() string {
	const base = 36 // digits and letters

	number := c.lastID.Add(1)
	return strconv.FormatUint(number, base)
}
