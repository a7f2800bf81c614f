package nodes

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"
)

// Elasticsearch goes on without a node as soon as it has lost the connection to it. But another
// program may trust that node for up to trustPeriod, and read from its old copy. So a write is not
// reported as done until that time has passed.
//
// While a copy is missing, each write costs one more request, and each change of the cluster's
// state makes writes wait again.

// Acknowledge takes the response to a write, and returns when no program can read an older state any
// longer. Usually that is immediately. The body can still be read afterwards.
func (t *Transport) Acknowledge(ctx context.Context, response *http.Response) error {
	if response.StatusCode >= http.StatusMultipleChoices {
		return nil // nothing is acknowledged
	}

	if t.losses.hasSeveralMembers() {
		missed, err := hasMissedCopy(response)
		if err != nil {
			return err
		}
		if missed {
			t.losses.noteMissedCopy(t.stateID(ctx))
		}
	}

	pause := t.losses.untilUntrusted()
	if pause <= 0 {
		return nil
	}
	select {
	case <-time.After(pause):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// stateID returns a text that changes whenever the cluster does, or "" after an error.
func (t *Transport) stateID(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, checkInterval)
	defer cancel()

	var state struct {
		ID string `json:"state_uuid"`
	}
	if err := t.Get(ctx, statePath, &state); err != nil {
		return ""
	}
	return state.ID
}

// losses remembers when the cluster may last have lost a node or a copy.
type losses struct {
	mu      sync.Mutex
	latest  time.Time // when we noticed it
	members int       // nodes in the cluster, at the last check that has passed
	stateID string    // of the cluster, after the last write that has missed a copy
}

// noteMissedCopy records a loss, unless the cluster has not changed since an earlier write has missed
// a copy. So a store that lacks a copy for days waits only once.
func (l *losses) noteMissedCopy(stateID string) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if stateID == "" || stateID != l.stateID {
		l.latest = time.Now()
	}
	l.stateID = stateID
}

// noteMembers records a loss if a node has left. No write may show that, because Elasticsearch can
// replace a small copy within a second.
func (l *losses) noteMembers(members int) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if members < l.members {
		l.latest = time.Now()
	}
	l.members = members
}

func (l *losses) hasSeveralMembers() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.members > 1
}

// untilUntrusted returns how long another program may still trust a node that was lost.
func (l *losses) untilUntrusted() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Until(l.latest.Add(trustPeriod))
}

// writeResult is the response to a write. That of a bulk request has items instead of copies.
type writeResult struct {
	Copies struct{ Total, Successful int } `json:"_shards"`
	Items  []map[string]writeResult        // by the name of the action
}

// hasMissedCopy reports whether a write has not reached all copies. It replaces the body of response.
func hasMissedCopy(response *http.Response) (bool, error) {
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return false, err
	}
	_ = response.Body.Close() // only read
	response.Body = io.NopCloser(bytes.NewReader(body))

	var result writeResult
	if err := json.Unmarshal(body, &result); err != nil {
		return false, fmt.Errorf("decode the response to a write: %w", err)
	}
	return result.hasMissedCopy(), nil
}

func (r writeResult) hasMissedCopy() bool {
	for _, item := range r.Items {
		for _, result := range item {
			if result.hasMissedCopy() {
				return true
			}
		}
	}

	// An index stops counting its replica when no node is left for it.
	want := max(r.Copies.Total, 2)
	return r.Copies.Successful > 0 && r.Copies.Successful < want
}
