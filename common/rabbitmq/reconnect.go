package rabbitmq

import (
	"context"
	"time"
)

const (
	firstPause = 50 * time.Millisecond // before dialling again; doubled whenever all nodes have failed
	maxPause   = time.Second
)

// Run connects to the broker, and reconnects whenever the connection is lost, until ctx is done. It
// returns when all its goroutines and connections have ended.
func (c *Client) Run(ctx context.Context) {
	pause := firstPause
	nodes := c.nodes

	for ctx.Err() == nil {
		session, ok := c.connect(ctx, nodes)
		if ok {
			c.use(ctx, session)
			pause = firstPause
			nodes = moveToEnd(c.nodes, session.node) // it is the most likely one to time out
		} else {
			nodes = c.nodes
		}

		sleep(ctx, pause)
		pause = min(2*pause, maxPause)
	}
}

// connect returns a session with the first of nodes that works. It logs every failure.
func (c *Client) connect(ctx context.Context, nodes []node) (s *session, ok bool) {
	if _, err := c.ownStore(ctx); err != nil {
		c.noteFailure(ctx, "cannot join the store: its ID is not known", "error", err)
		return nil, false
	}

	for _, n := range nodes {
		session, err := c.dialNode(ctx, n)
		if err == nil {
			return session, true
		}
		c.noteFailure(ctx, "no connection to the broker", "url", n.redactedURL, "error", err)
	}
	return nil, false
}

// use sends the client's messages through a session until that ends, and closes it.
func (c *Client) use(ctx context.Context, session *session) {
	defer session.close()

	c.log.Info("connected to the broker", "url", session.node.redactedURL)
	if c.wasConnected {
		c.reconnects.Inc()
	}
	c.wasConnected = true

	c.live.Store(session)
	defer c.live.Store(nil)

	err := session.serve(ctx)
	c.noteFailure(ctx, "no connection to the broker", "url", session.node.redactedURL, "error", err)
}

// noteFailure records and logs that the client has to try again, unless it is stopping.
func (c *Client) noteFailure(ctx context.Context, message string, attributes ...any) {
	if ctx.Err() != nil {
		return
	}

	c.retried.Store(true)
	c.log.Warn(message, attributes...)
}

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
