// Package rabbitmq sends and receives the messages of go-store: broadcasts to all subscribers of an exchange, and
// requests that every subscriber may answer.
//
// It is the only package that imports github.com/streadway/amqp, which is no longer developed. Its successor,
// github.com/rabbitmq/amqp091-go, has the same API, so a move would change only the imports of this package.
//
// The tests need a broker and are in tests/rabbitmq.
package rabbitmq

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/streadway/amqp"

	"gostore/common/httpd"
	"gostore/common/metrics"
	"gostore/common/requestid"
)

// ErrUnreachable means that there is no connection to a broker, or that the broker accepts no messages. Returned
// errors wrap it, and can be sent to clients.
var ErrUnreachable = httpd.Unavailable("the message broker cannot be reached")

// Message is a received message.
type Message struct {
	Body          []byte
	Store         string // of the sender, or ""
	replyTo       string
	correlationID string
}

// Client keeps a connection to a broker while Run is running. When the connection is lost, it reconnects and declares
// everything again. It is safe for concurrent use, but call Subscribe before Run.
//
// Messages are neither persistent nor confirmed: those in flight when a broker dies are lost. That is good enough
// for heartbeats, which are repeated every second, and for requests, which have a deadline.
type Client struct {
	// Store returns the identity of the store that the client belongs to, or "" if it belongs to none yet. Run does
	// not connect while Store returns an error. Set it before Run, or leave it nil if the client never belongs to a
	// store.
	Store func(ctx context.Context) (string, error)
	// Overhear also gets every message, even those of other stores. Set it before Run, or leave it nil.
	Overhear func(Message)

	url, prefix   string
	shown         string // url without its password
	secure        *tls.Config
	log           *slog.Logger
	reconnects    *metrics.Counter
	wasConnected  bool // used by Run only
	subscriptions []subscription
	greeted       string // an exchange, or ""; see Greet

	live    atomic.Pointer[session] // nil while there is no connection
	retried atomic.Bool
	waiting sync.Map // functions that receive replies, by correlation ID

	mu      sync.Mutex
	ignored map[string]bool // see ofStore
	lastID  atomic.Uint64
}

type subscription struct {
	exchange string
	handle   func(context.Context, Message)
}

// New returns a client of the broker at brokerURL (amqp://user:password@host:port/vhost). prefix precedes the names
// of exchanges, so that several stores can share one broker; it may be empty. secure is used for amqps://; nil
// trusts the system's CAs. Errors and log lines never contain the password of the URL.
func New(brokerURL, prefix string, secure *tls.Config, stats *metrics.Set, log *slog.Logger) (*Client, error) {
	u, err := url.Parse(brokerURL)
	if err != nil || u.Fragment != "" { // either may contain a part of the password
		return nil, errors.New("broker URL: it is not a URL: escape special characters in the password, / as %2F")
	}
	if _, err := amqp.ParseURI(brokerURL); err != nil {
		return nil, fmt.Errorf("broker URL %s: %w", u.Redacted(), err)
	}
	return &Client{
		url: brokerURL, shown: u.Redacted(), prefix: prefix, secure: secure,
		log: log, reconnects: stats.BrokerReconnects(), ignored: map[string]bool{},
	}, nil
}

// Subscribe registers handle for broadcasts on exchange. The client calls handle for one message at a time. The
// context is never canceled, and carries the request ID of the message.
func (c *Client) Subscribe(exchange string, handle func(context.Context, Message)) {
	c.subscriptions = append(c.subscriptions, subscription{c.prefix + exchange, handle})
}

// Broadcast sends body to all subscribers of exchange.
func (c *Client) Broadcast(ctx context.Context, exchange string, body []byte) error {
	return c.publish(ctx, publication{exchange: c.prefix + exchange, message: amqp.Publishing{Body: body}})
}

// Request broadcasts body on exchange and returns a channel for the replies, which is never closed. Replies arrive
// until ctx is done, and the caller must cancel ctx when it stops reading them. None is dropped, however many there
// are: while the channel is full, the replies to all other requests wait too.
func (c *Client) Request(ctx context.Context, exchange string, body []byte) (<-chan Message, error) {
	s, err := c.current()
	if err != nil {
		return nil, err
	}
	id := strconv.FormatUint(c.lastID.Add(1), 36)
	replies := make(chan Message, 64)
	c.waiting.Store(id, func(reply Message) {
		select {
		case replies <- reply:
		case <-ctx.Done():
		}
	})
	context.AfterFunc(ctx, func() { c.waiting.Delete(id) })
	message := amqp.Publishing{Body: body, ReplyTo: s.replyTo, CorrelationId: id}
	return replies, c.publish(ctx, publication{exchange: c.prefix + exchange, message: message})
}

// Reply replies to a request. It does nothing if the message is not a request.
func (c *Client) Reply(ctx context.Context, request Message, body []byte) error {
	if request.replyTo == "" {
		return nil
	}
	message := amqp.Publishing{Body: body, CorrelationId: request.correlationID}
	return c.publish(ctx, publication{key: request.replyTo, message: message})
}

func (c *Client) publish(ctx context.Context, p publication) error {
	s, err := c.current()
	if err != nil {
		return err
	}
	if p.message.AppId, err = c.ownStore(ctx); err != nil {
		return err
	}
	if id := requestid.Of(ctx); id != "" {
		p.message.Headers = amqp.Table{requestid.Header: id}
	}
	return s.publish(ctx, p)
}

// deliver passes a reply to the request that waits for it. It drops late replies.
func (c *Client) deliver(_ context.Context, reply Message) {
	if receive, waits := c.waiting.Load(reply.correlationID); waits {
		receive.(func(Message))(reply)
	}
}

func (c *Client) current() (*session, error) {
	if s := c.live.Load(); s != nil {
		return s, nil
	}
	return nil, ErrUnreachable
}

// Since returns the time since which the client has missed no message. The error is ErrUnreachable while there is no
// connection, and wraps ErrAlarm while other clients cannot send.
func (c *Client) Since() (time.Time, error) {
	s, err := c.current()
	if err != nil {
		return time.Time{}, err
	}
	return s.state()
}

// Ready returns an error if the client cannot send messages.
func (c *Client) Ready() error {
	_, err := c.Since()
	return err
}
