// Package nodes sends each request to an Elasticsearch node that belongs to the majority of its
// cluster. A node that is cut off from the others keeps answering reads from its old copy, and
// nothing in its responses shows that. So a node is used only for a short time after it has passed
// a check. While there are requests, every node is checked once a second.
package nodes

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"sync"
	"time"

	"gostore/chapter12/internal/fresh"
	"gostore/common/esreply"
	"gostore/common/service"
)

const (
	checkInterval = time.Second
	checkTimeout  = 5 * time.Second // also how long a request waits for a usable node

	// trustPeriod is how long a check counts. Writes wait that long after the loss of a node.
	trustPeriod = 3 * time.Second
)

// Transport is an http.RoundTripper that ignores the host of a request, and sends it to the first
// usable node of a list. It is safe for concurrent use.
type Transport struct {
	nodes    []*node
	requests *http.Transport
	slow     *http.Transport // like requests, but without a timeout for the response
	checks   *http.Transport // has its own connections, so that a check never waits behind requests
	watchers *service.Group
	log      *slog.Logger
	checked  fresh.Signal // after each check of any node
	losses   losses

	mu          sync.Mutex
	lastRequest time.Time
	resumed     time.Time // when the first request after a silence came
}

// RoundTrip implements http.RoundTripper. It tries another node only if it could not connect,
// because a request that was sent may have taken effect.
func (t *Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	return t.roundTrip(r, t.requests)
}

// WithoutTimeout returns a view of t that waits for a response until the request is canceled.
func (t *Transport) WithoutTimeout() http.RoundTripper {
	return slowTransport{cluster: t}
}

type slowTransport struct {
	cluster *Transport
}

func (s slowTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	return s.cluster.roundTrip(r, s.cluster.slow)
}

func (t *Transport) roundTrip(r *http.Request, base *http.Transport) (*http.Response, error) {
	if r.Body != nil {
		defer r.Body.Close() // only read
	}

	response, err := t.send(r, base)
	if isDialError(err) && !errors.Is(err, errNoNode) {
		return t.send(r, base)
	}
	return response, err
}

// send sends a request to one node. If that does not respond, or a proxy responds in its place, it
// must pass a new check.
func (t *Transport) send(r *http.Request, base *http.Transport) (*http.Response, error) {
	n, err := t.await(r.Context())
	if err != nil {
		return nil, err
	}

	response, err := esreply.RoundTrip(base, n.direct(r))
	if err != nil {
		if r.Context().Err() == nil {
			t.distrust(n)
		}

		// With fmt.Errorf, the error of http.Client would no longer say that it is a timeout.
		return nil, &url.Error{Op: "node", URL: n.url.Host, Err: err}
	}
	return response, nil
}

// await returns the first usable node. If there is none, it has all nodes checked again before it
// gives up, so that no request fails for a cause that has already ended.
func (t *Transport) await(ctx context.Context) (*node, error) {
	began := time.Now()
	timeout := time.After(checkTimeout)
	t.checkOld(ctx)

	for {
		checked := t.checked.Next()
		outdated := t.notCheckedSince(began)

		n, err := t.choose()
		if err == nil || len(outdated) == 0 {
			return n, err
		}

		for _, n := range outdated {
			n.checkSoon()
		}
		select {
		case <-checked:
		case <-timeout:
			return nil, err
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// choose returns the first usable node, or an error with the reason for each node.
func (t *Transport) choose() (*node, error) {
	t.mu.Lock()
	defer t.mu.Unlock()

	var usable []*node
	reasons := errNoNode
	for _, n := range t.nodes {
		if err := n.last.problem(); err != nil {
			reasons = fmt.Errorf("%w; %s: %w", reasons, n.url.Host, err)
			continue
		}
		usable = append(usable, n)
	}
	if len(usable) == 0 {
		return nil, reasons
	}

	first := usable[0]
	for _, other := range usable[1:] {
		if other.last.cluster != first.last.cluster {
			return nil, fmt.Errorf("%w: %s and %s", errTwoClusters, first.url.Host, other.url.Host)
		}
	}
	return first, nil
}

func isDialError(err error) bool {
	opErr, ok := errors.AsType[*net.OpError](err)
	return ok && opErr.Op == "dial"
}
