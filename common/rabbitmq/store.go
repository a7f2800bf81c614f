package rabbitmq

import (
	"context"
	"strings"
)

// maxIgnored is how many data services of other stores are logged at most.
const maxIgnored = 500

func (c *Client) ownStore(ctx context.Context) (string, error) {
	if c.Store == nil {
		return "", nil
	}
	return c.Store(ctx)
}

// ofStore returns a function that calls handle, except for messages from other stores.
func (c *Client) ofStore(handle func(context.Context, Message)) func(context.Context, Message) {
	return func(ctx context.Context, m Message) {
		if c.Overhear != nil {
			c.Overhear(m)
		}
		own, err := c.ownStore(ctx)
		if err == nil && (own == "" || m.Store == "" || m.Store == own) {
			handle(ctx, m)
			return
		}
		// Only heartbeats are logged. They start with an address.
		if address, _, _ := strings.Cut(string(m.Body), " "); m.replyTo == "" && c.ignore(address) {
			c.log.Warn("ignoring a data service of another store", "address", address, "store", m.Store, "ours", own)
		}
	}
}

// ignore reports whether to log an address. It returns true only once for each address.
func (c *Client) ignore(address string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ignored[address] || len(c.ignored) == maxIgnored {
		return false
	}
	c.ignored[address] = true
	return true
}
