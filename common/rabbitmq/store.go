package rabbitmq

import (
	"context"
	"strings"
)

// maxIgnored is how many data services of other stores are logged at most.
const maxIgnored = 500

// ownStore returns the identity of the store that the client belongs to, or "" if there is none.
func (c *Client) ownStore(ctx context.Context) (string, error) {
	if c.Store == nil {
		return "", nil
	}
	return c.Store(ctx)
}

// onlyOwnStore returns a function that calls handle, except for messages from other stores.
func (c *Client) onlyOwnStore(handle func(context.Context, Message)) func(context.Context, Message) {
	return func(ctx context.Context, message Message) {
		if c.Overhear != nil {
			c.Overhear(message)
		}

		ownStore, err := c.ownStore(ctx)
		bothKnown := ownStore != "" && message.Store != ""
		isFromOtherStore := bothKnown && message.Store != ownStore
		if err != nil || isFromOtherStore {
			c.logIgnored(message, ownStore)
			return
		}

		handle(ctx, message)
	}
}

// logIgnored logs the sender of another store's heartbeat, once for each address.
func (c *Client) logIgnored(message Message, ownStore string) {
	if message.replyTo != "" {
		return // a request, not a heartbeat
	}

	address, _, _ := strings.Cut(string(message.Body), " ") // a heartbeat starts with an address
	added := c.markIgnored(address)
	if added {
		c.log.Warn("ignoring a data service of another store",
			"address", address, "store", message.Store, "ours", ownStore)
	}
}

// markIgnored adds an address to the ignored ones, unless it is there already or the set is full.
func (c *Client) markIgnored(address string) (added bool) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.ignored[address] || len(c.ignored) == maxIgnored {
		return false
	}
	c.ignored[address] = true
	return true
}
