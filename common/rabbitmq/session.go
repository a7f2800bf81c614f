package rabbitmq

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/streadway/amqp"

	"gostore/common/requestid"
)

const (
	dialTimeout    = 2 * time.Second // for each of DNS, TCP and the broker's first bytes
	heartbeat      = 2 * time.Second // a broker that is silent for three of them counts as dead
	publishTimeout = 5 * time.Second
	closeTimeout   = time.Second // for the broker's response to a close
)

// session is one connection to the broker, with everything declared on it.
type session struct {
	node     node
	socket   net.Conn // the TCP connection under conn
	conn     *amqp.Connection
	channel  *amqp.Channel   // for messages
	control  *amqp.Channel   // for bindings and checks: a call that hangs blocks its whole channel
	declared map[string]bool // the exchanges that are known to exist
	bindings []binding
	replyTo  string // the queue for replies to our requests

	lost    chan *amqp.Error // why the AMQP channel has ended; buffered
	ended   chan struct{}    // signals that a subscription has ended; buffered
	workers sync.WaitGroup   // every goroutine of the session

	noHeartbeat *time.Timer // calls beginDoubt; every heartbeat resets it

	// These wake up checkLoop. They are buffered.
	doubts         chan struct{} // heartbeats have stopped
	silentBindings chan binding
	checkRequests  chan struct{}

	mu         sync.Mutex
	since      time.Time // we have missed no message since then
	alarm      error     // an alarmError while the broker accepts no messages
	doubtSince time.Time // heartbeats stopped then, and no check has finished since; or zero

	publications chan publication // received by sendLoop
	closed       chan struct{}    // closed when the session ends
}

// binding says that a queue gets the messages of an exchange.
type binding struct {
	queue    string
	exchange string
}

// publication is a message on its way to the broker.
type publication struct {
	exchange string
	key      string // for a reply, the name of the queue
	message  amqp.Publishing
}

// openSession connects to a node at one of its addresses, and sets up the subscriptions of client.
func openSession(ctx context.Context, client *Client, n node, address string) (*session, error) {
	dialCtx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()

	socket, err := client.Network.DialTCP(dialCtx, address)
	if err != nil {
		return nil, err
	}

	conn, err := handshake(ctx, socket, n.url, client.secure)
	if err != nil {
		_ = socket.Close() // the library may have closed it
		if client.Explain != nil {
			err = client.Explain(err)
		}
		return nil, fmt.Errorf("handshake: %w", err)
	}

	// The broker may not respond to the calls below. Only closing the socket interrupts them.
	stop := context.AfterFunc(ctx, func() { _ = socket.Close() })
	defer stop()

	s := &session{
		node:         n,
		socket:       socket,
		conn:         conn,
		declared:     map[string]bool{defaultExchange: true},
		ended:        make(chan struct{}, 1),
		publications: make(chan publication),
		closed:       make(chan struct{}),

		doubts:         make(chan struct{}, 1),
		silentBindings: make(chan binding, len(client.subscriptions)),
		checkRequests:  make(chan struct{}, 1),
	}
	s.noHeartbeat = time.AfterFunc(silence, s.beginDoubt)

	declare := func() error { return s.declare(client) }
	if err := s.withDeadline(declare); err != nil {
		s.close()
		return nil, fmt.Errorf("declare: %w", err)
	}
	s.setAlarm(nil) // records that we miss no message from now on

	if err := s.greet(client.greetExchange); err != nil {
		s.close()
		return nil, fmt.Errorf("greet: %w", err)
	}
	return s, nil
}

// declare declares the exchanges and queues and starts the consumers. If an AMQP channel fails, a
// declaration is wrong or the broker has lost its state. In both cases the client reconnects.
func (s *session) declare(client *Client) error {
	s.watchAlarm(client.log)

	channel, err := s.conn.Channel()
	if err != nil {
		return err
	}
	s.channel = channel
	s.lost = channel.NotifyClose(make(chan *amqp.Error, 1))

	s.control, err = s.conn.Channel()
	if err != nil {
		return err
	}

	for _, subscription := range client.subscriptions {
		queue, deliveries, err := s.startConsumer()
		if err != nil {
			return err
		}

		b := binding{queue: queue, exchange: subscription.exchange}
		handle := client.onlyOwnStore(client.trackSenders(s, subscription.handle))
		s.workers.Go(func() { s.subscriptionLoop(b, deliveries, handle) })

		if err := s.ensureExchange(subscription.exchange); err != nil {
			return err
		}
		s.declared[subscription.exchange] = true
		s.bindings = append(s.bindings, b)
	}

	replyQueue, replies, err := s.startConsumer()
	if err != nil {
		return err
	}
	s.replyTo = replyQueue
	s.workers.Go(func() { s.replyLoop(replies, client.onlyOwnStore(client.trackReplies(s))) })

	return s.bindAll()
}

// bindAll binds the queues to their exchanges. Existing bindings do not change.
func (s *session) bindAll() error {
	for _, b := range s.bindings {
		if err := s.bindOne(b); err != nil {
			return err
		}
	}
	return nil
}

func (s *session) bindOne(b binding) error {
	if err := bind(s.control, b.queue, b.exchange); err != nil {
		return fmt.Errorf("bind to %s: %w", b.exchange, err)
	}
	return nil
}

// ensureExchange declares an exchange, unless it exists. An existing one stays as it is, durable or
// not.
func (s *session) ensureExchange(exchange string) error {
	const (
		autoDelete = false
		internal   = false
	)

	// A passive declaration only asks whether the exchange exists. It gets a channel of its own,
	// because the broker closes the channel if the answer is no.
	probe, err := s.conn.Channel()
	if err != nil {
		return err
	}
	defer probe.Close() // already closed if the exchange did not exist

	err = probe.ExchangeDeclarePassive(exchange, amqp.ExchangeFanout, durable, autoDelete, internal, noWait, nil)
	if err == nil {
		return nil // it exists
	}

	return declareExchange(s.channel, exchange)
}

// startConsumer declares a queue, and returns its name and its messages. The channel is closed when
// the connection is closed, or the broker cancels the subscription.
func (s *session) startConsumer() (string, <-chan amqp.Delivery, error) {
	queue, err := declareQueue(s.channel)
	if err != nil {
		return "", nil, err
	}

	deliveries, err := consume(s.channel, queue.Name)
	return queue.Name, deliveries, err
}

// subscriptionLoop calls handle with each delivery. While none arrives, it asks checkLoop to bind
// the queue again, with growing pauses.
func (s *session) subscriptionLoop(b binding, deliveries <-chan amqp.Delivery, handle func(context.Context, Message)) {
	defer signal(s.ended)

	pause := silence
	timer := time.NewTimer(pause)
	defer timer.Stop()

	for {
		select {
		case delivery, ok := <-deliveries:
			if !ok {
				return
			}
			if delivery.ReplyTo == "" {
				s.endDoubt() // a heartbeat
			}
			handle(contextOf(delivery), messageOf(delivery))
			pause = silence

		case <-timer.C:
			select {
			case s.silentBindings <- b:
			default: // a check hangs, and we must keep receiving
			}
			pause = min(2*pause, maxBindPause)
		}
		timer.Reset(pause)
	}
}

// replyLoop calls handle with each delivery. The queue for replies has no binding that could be
// lost.
func (s *session) replyLoop(deliveries <-chan amqp.Delivery, handle func(context.Context, Message)) {
	defer signal(s.ended)

	for delivery := range deliveries {
		handle(contextOf(delivery), messageOf(delivery))
	}
}

func messageOf(delivery amqp.Delivery) Message {
	sender, _ := delivery.Headers[senderHeader].(string)
	return Message{
		Body:          delivery.Body,
		Store:         delivery.AppId,
		Sender:        sender,
		replyTo:       delivery.ReplyTo,
		correlationID: delivery.CorrelationId,
	}
}

// contextOf returns a context with the request ID of a message.
func contextOf(delivery amqp.Delivery) context.Context {
	id, ok := delivery.Headers[requestid.Header].(string)
	if !ok {
		return context.Background()
	}
	return requestid.With(context.Background(), id)
}

// serve sends publications and checks the broker, until the session fails or ctx is done. The
// caller must then close the session.
func (s *session) serve(ctx context.Context) error {
	failed := make(chan error, 2)
	s.workers.Go(func() { failed <- s.sendLoop() })
	s.workers.Go(func() { failed <- s.checkLoop() })

	select {
	case <-ctx.Done():
		return ctx.Err()
	case err := <-failed:
		return err
	case err := <-s.lost:
		return fmt.Errorf("connection lost: %v", err) // nil after an orderly close by the broker
	case <-s.ended:
		return s.whyEnded()
	}
}

// whyEnded returns why a subscription has ended. Often the reason is a lost connection.
func (s *session) whyEnded() error {
	select {
	case err := <-s.lost:
		return fmt.Errorf("connection lost: %v", err)
	default:
		return errors.New("the broker ended a subscription")
	}
}

// sendLoop sends publications until the session is closed. It has its own goroutine, because it
// blocks while the broker does not read.
func (s *session) sendLoop() error {
	for {
		select {
		case <-s.closed:
			return nil
		case outgoing := <-s.publications:
			if err := s.sendOne(outgoing); err != nil {
				return fmt.Errorf("send: %w", err)
			}
			if outgoing.exchange != defaultExchange && outgoing.message.ReplyTo == "" {
				s.endDoubt() // a heartbeat
			}
		}
	}
}

// sendOne sends a message. Before the first one to an exchange it declares that exchange, because
// there may be no subscriber yet.
func (s *session) sendOne(outgoing publication) error {
	if !s.declared[outgoing.exchange] {
		declare := func() error { return s.ensureExchange(outgoing.exchange) }
		if err := s.withDeadline(declare); err != nil {
			return err
		}
		s.declared[outgoing.exchange] = true
	}

	return publish(s.channel, outgoing.exchange, outgoing.key, outgoing.message)
}

// enqueue hands a message to sendLoop. If it returns nil, the message is about to be sent, but may
// still be lost.
func (s *session) enqueue(ctx context.Context, outgoing publication) error {
	// A reply goes out even during an alarm: the broker has accepted the request, so we may be
	// about to learn that the alarm is over.
	isReply := outgoing.exchange == defaultExchange
	if _, alarm := s.state(); alarm != nil && !isReply {
		return alarm
	}

	ctx, cancel := context.WithTimeoutCause(ctx, publishTimeout, ErrUnreachable)
	defer cancel()

	select {
	case s.publications <- outgoing:
		return nil
	case <-s.closed:
		return ErrUnreachable
	case <-ctx.Done():
		if _, alarm := s.state(); alarm != nil {
			return alarm // probably the reason why we had to wait
		}
		return context.Cause(ctx)
	}
}

// close closes the connection, and waits for the goroutines of the session.
func (s *session) close() {
	close(s.closed)

	// Close waits for a response, which a broker in an alarm does not send.
	forceClose := time.AfterFunc(closeTimeout, func() { _ = s.socket.Close() })
	_ = s.conn.Close() // the connection may be lost already
	forceClose.Stop()

	s.workers.Wait()
	s.noHeartbeat.Stop()
}
