package peer

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"

	"gostore/common/httpd"
)

const (
	probeInterval = time.Second
	probeTimeout  = 2 * time.Second
)

// maxOpen is how many circuits can be open at the same time. If more data services time out, they
// are probably overloaded, and breaker closes all circuits, because too few would be left.
const maxOpen = 2

// breaker is a circuit breaker. After a data service has timed out, its circuit is open: requests
// fail immediately until it responds again, for example to a probe. Otherwise every request to it
// would wait for the whole timeout. breaker is safe for concurrent use.
type breaker struct {
	mu       sync.Mutex
	circuits map[string]*circuit // by address
	opened   chan struct{}       // wakes up Probe; buffered
}

// circuit is what the breaker knows about a data service.
type circuit struct {
	lastResponse time.Time
	lastTimeout  time.Time // even of a short timeout
	isOpen       bool      // requests fail immediately
}

// circuitOf returns the circuit of a data service, and adds it if it is new. The caller holds mu.
func (b *breaker) circuitOf(address string) *circuit {
	if b.circuits[address] == nil {
		b.circuits[address] = &circuit{}
	}
	return b.circuits[address]
}

// allow returns an error for the client if the circuit is open.
func (b *breaker) allow(address string) error {
	b.mu.Lock()
	defer b.mu.Unlock()

	if !b.circuitOf(address).isOpen {
		return nil
	}

	clientErr := httpd.Unavailable("data service %s does not respond: try again", address)
	return fmt.Errorf("%w: %w a moment ago", clientErr, ErrTimedOut)
}

// recordResponse closes the circuit of a data service that has responded.
func (b *breaker) recordResponse(address string) {
	b.mu.Lock()
	defer b.mu.Unlock()

	circuit := b.circuitOf(address)
	circuit.lastResponse = time.Now()
	circuit.isOpen = false
}

// recordTimeout records that a data service has exceeded a timeout, and opens its circuit. If the
// timeout was short, or the data service has responded to another request in the last few seconds,
// it is only slow, and the circuit stays closed.
func (b *breaker) recordTimeout(address string, timeout time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()

	circuit := b.circuitOf(address)
	circuit.lastTimeout = time.Now()

	isOnlySlow := timeout < StallTimeout || time.Since(circuit.lastResponse) < StallTimeout
	if isOnlySlow {
		return
	}

	circuit.isOpen = true
	if len(b.openAddresses()) > maxOpen {
		clear(b.circuits) // too few data services would be left
	}

	select {
	case b.opened <- struct{}{}:
	default: // Probe will wake up already
	}
}

// IsSlow reports whether a data service has an open circuit, or has recently exceeded a timeout,
// even a short one.
func (c *Client) IsSlow(address string) bool {
	c.breaker.mu.Lock()
	defer c.breaker.mu.Unlock()

	circuit := c.breaker.circuitOf(address)
	return circuit.isOpen || time.Since(circuit.lastTimeout) < StallTimeout
}

// openAddresses returns the data services with an open circuit. It must be called with mu held.
func (b *breaker) openAddresses() []string {
	var addresses []string
	for address, circuit := range b.circuits {
		if circuit.isOpen {
			addresses = append(addresses, address)
		}
	}
	return addresses
}

// Probe asks the data services with an open circuit whether they respond again, until ctx is done.
// It sleeps while all circuits are closed.
func (c *Client) Probe(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.breaker.opened:
			c.probeUntilClosed(ctx)
		}
	}
}

// probeUntilClosed probes every second, until all circuits are closed or ctx is done.
func (c *Client) probeUntilClosed(ctx context.Context) {
	ticker := time.NewTicker(probeInterval)
	defer ticker.Stop()

	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}

		c.breaker.mu.Lock()
		addresses := c.breaker.openAddresses()
		c.breaker.mu.Unlock()

		if len(addresses) == 0 {
			return
		}
		for _, address := range addresses {
			c.probe(ctx, address)
		}
	}
}

// probe sends a health check. It ignores the result, because any response closes the circuit.
func (c *Client) probe(ctx context.Context, address string) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+"/healthz", nil)
	if err != nil {
		return
	}

	response, err := c.send(request, probeTimeout)
	if err != nil {
		return
	}
	_ = response.Body.Close()
}
