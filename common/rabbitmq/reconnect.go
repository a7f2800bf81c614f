package rabbitmq

import (
	"context"
	"errors"
	"fmt"
	"time"
)

const (
	firstPause = 50 * time.Millisecond // before dialling again; doubled after each failure
	maxPause   = time.Second
)

// errNoStore means that Client.Store failed, so the broker was not even tried.
var errNoStore = errors.New("the store's ID is not known")

// Run connects to the broker, and reconnects whenever the connection is lost, until ctx is done. It
// returns when all its goroutines and connections have ended.
func (c *Client) Run(ctx context.Context) {
	pause := firstPause
	for ctx.Err() == nil {
		wasUp, err := c.connectAndServe(ctx)
		if ctx.Err() != nil {
			return
		}
		c.retried.Store(true)
		if wasUp {
			pause = firstPause
		}

		if errors.Is(err, errNoStore) {
			c.log.Warn("cannot join the store", "error", err, "retry", pause)
		} else {
			c.log.Warn("no connection to the broker", "url", c.redactedURL, "error", err, "retry", pause)
		}
		sleep(ctx, pause)
		pause = min(2*pause, maxPause)
	}
}

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

// connectAndServe connects to the broker and serves the connection until it ends. wasUp reports
// whether it was established.
func (c *Client) connectAndServe(ctx context.Context) (wasUp bool, err error) {
	if _, err := c.ownStore(ctx); err != nil {
		return false, fmt.Errorf("%w: %w", errNoStore, err)
	}

	session, err := dial(ctx, c)
	if err != nil {
		return false, err
	}

	c.log.Info("connected to the broker", "url", c.redactedURL)
	if c.wasConnected {
		c.reconnects.Inc()
	}
	c.wasConnected = true

	c.live.Store(session)
	defer c.live.Store(nil)

	err = session.serve(ctx)
	return true, err
}
