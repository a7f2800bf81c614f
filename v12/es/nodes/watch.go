package nodes

import (
	"context"
	"log/slog"
	"net/http"
	"time"

	"gostore/chapter12/internal/fresh"
	"gostore/common/service"
)

// New returns a transport for the nodes in list: URLs or host:port, separated by commas. It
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
	}

	for _, n := range nodes {
		t.watchers.Go(func(ctx context.Context) { t.watch(ctx, n) })
	}
	return t, nil
}

// Close stops the checks, and closes idle connections.
func (t *Transport) Close() {
	t.watchers.Stop()
	t.checks.CloseIdleConnections()
	t.slow.CloseIdleConnections()
	t.requests.CloseIdleConnections()
}

// checkOld starts a check of each node whose last one is older than checkInterval.
//
// After a silence, it also gives those nodes a moment to respond. Otherwise the request would go to
// the fastest one, and might create an index before a second cluster in the list is noticed.
func (t *Transport) checkOld(ctx context.Context) {
	resumed := t.noteRequest()
	for _, n := range t.notCheckedSince(time.Now().Add(-checkInterval)) {
		if !t.hasJustFailed(n) {
			n.checkSoon()
		}
	}

	deadline := resumed.Add(checkInterval)
	for ctx.Err() == nil {
		checked := t.checked.Next()
		awaited := t.awaitedNodes(resumed.Add(-checkInterval))
		if len(awaited) == 0 {
			return
		}
		if !time.Now().Before(deadline) {
			t.markSlow(awaited)
			return
		}
		fresh.Wait(ctx, checked, time.Until(deadline))
	}
}

// hasJustFailed reports whether a request to a node has failed within checkInterval. The node might
// pass a check at once, and fail the next request too.
func (t *Transport) hasJustFailed(n *node) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return time.Since(n.failed) < checkInterval
}

// noteRequest returns when the first request after the last silence came, which may be now.
func (t *Transport) noteRequest() (resumed time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()

	now := time.Now()
	if now.Sub(t.lastRequest) > checkInterval/2 {
		t.resumed = now
	}
	t.lastRequest = now
	return t.resumed
}

// awaitedNodes returns the nodes that have had no check since a time. It leaves out those that have
// failed or are slow: that may last for days, and no request should wait for them.
func (t *Transport) awaitedNodes(since time.Time) []*node {
	t.mu.Lock()
	defer t.mu.Unlock()

	var awaited []*node
	for _, n := range t.nodes {
		hasFailed := n.last.err != nil || !n.failed.IsZero()
		if !hasFailed && !n.isSlow && n.last.began.Before(since) {
			awaited = append(awaited, n)
		}
	}
	return awaited
}

func (t *Transport) markSlow(nodes []*node) {
	t.mu.Lock()
	defer t.mu.Unlock()

	for _, n := range nodes {
		n.isSlow = true
	}
}

// watch checks a node whenever a request asks for that, until ctx is done.
func (t *Transport) watch(ctx context.Context, n *node) {
	for {
		select {
		case <-n.wake:
		case <-ctx.Done():
			return
		}

		latest := t.check(ctx, n)
		if ctx.Err() != nil {
			return
		}

		// Requests that have asked meanwhile share this check. If it is too old for one, that asks again.
		select {
		case <-n.wake:
		default:
		}

		if latest.err == nil {
			t.losses.noteMembers(latest.members)
		}
		previous := t.record(n, latest)
		t.logChange(n, previous, latest)
	}
}

// record stores the result of a check, and wakes the requests that wait for one.
func (t *Transport) record(n *node, latest result) (previous result) {
	t.mu.Lock()
	defer t.mu.Unlock()

	previous = n.last
	n.last = latest
	n.failed = time.Time{}
	n.isSlow = time.Since(latest.began) > checkInterval/2

	t.checked.Notify()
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
		n.failed = time.Now()
	}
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
