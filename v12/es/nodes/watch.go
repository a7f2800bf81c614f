package nodes

import (
	"context"
	"log/slog"
	"net/http"
	"time"

	"gostore/common/service"
)

// New starts to check the nodes in list: URLs or host:port, separated by commas. It
// returns an error only if the list is invalid. Errors and log lines never contain a password. The
// caller must call Close.
func New(list string, base *http.Transport, log *slog.Logger) (*Transport, error) {
	nodes, err := parseList(list)
	if err != nil {
		return nil, err
	}

	slow := base.Clone()
	slow.ResponseHeaderTimeout = 0

	t := &Transport{
		nodes:    nodes,
		requests: base,
		slow:     slow,
		checks:   base.Clone(),
		watchers: service.NewGroup(context.Background()),
		log:      log,
		checked:  make(chan struct{}),
	}

	began := time.Now()
	for _, n := range nodes {
		t.watchers.Go(func(ctx context.Context) { t.watch(ctx, n) })
	}
	t.awaitFirstChecks(began)
	return t, nil
}

// Close stops the checks, and closes idle connections.
func (t *Transport) Close() {
	t.watchers.Stop()
	t.checks.CloseIdleConnections()
	t.slow.CloseIdleConnections()
	t.requests.CloseIdleConnections()
}

// awaitFirstChecks gives all nodes a moment to respond. Otherwise the first request would go to the
// fastest one, and might create an index before a second cluster in the list is noticed.
func (t *Transport) awaitFirstChecks(began time.Time) {
	timeout := time.After(checkInterval)
	for {
		checked := t.nextCheck()
		if len(t.notCheckedSince(began)) == 0 {
			return
		}

		select {
		case <-checked:
		case <-timeout:
			return
		}
	}
}

// watch checks a node regularly and on demand, until ctx is done.
func (t *Transport) watch(ctx context.Context, n *node) {
	ticks := time.Tick(checkInterval)
	for {
		latest := t.check(ctx, n)
		if ctx.Err() != nil {
			return
		}
		previous := t.record(n, latest)
		t.logChange(n, previous, latest)

		select {
		case <-ticks:
		case <-n.wake:
		case <-ctx.Done():
			return
		}
	}
}

// record stores the result of a check, and wakes the requests that wait for one.
func (t *Transport) record(n *node, latest result) (previous result) {
	t.mu.Lock()
	defer t.mu.Unlock()

	previous = n.last
	n.last = latest

	close(t.checked)
	t.checked = make(chan struct{})
	return previous
}

func (t *Transport) logChange(n *node, previous, latest result) {
	if len(t.nodes) == 1 {
		return // requests fail, and their errors have the reason
	}

	if previous.err == nil && latest.err != nil {
		t.log.Warn("an Elasticsearch node is not usable", "node", n.url.Host, "error", latest.err)
	}
	if previous.err != nil && latest.err == nil {
		t.log.Info("an Elasticsearch node is usable again", "node", n.url.Host)
	}
}

// distrust forgets that a node has passed its check.
func (t *Transport) distrust(n *node) {
	t.mu.Lock()
	defer t.mu.Unlock()

	if n.last.err == nil {
		n.last = result{}
	}
}

// nextCheck returns a channel that is closed when the next check of any node has ended.
func (t *Transport) nextCheck() <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.checked
}

// notCheckedSince returns the nodes whose last finished check began before a time.
func (t *Transport) notCheckedSince(since time.Time) []*node {
	t.mu.Lock()
	defer t.mu.Unlock()

	var outdated []*node
	for _, n := range t.nodes {
		if n.last.began.Before(since) {
			outdated = append(outdated, n)
		}
	}
	return outdated
}
