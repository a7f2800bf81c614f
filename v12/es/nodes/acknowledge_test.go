package nodes

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Responses to writes.
const (
	bothCopies = `{"_shards":{"total":2,"successful":2,"failed":0}}`
	missedCopy = `{"_shards":{"total":2,"successful":1,"failed":0}}`
	onlyCopy   = `{"_shards":{"total":1,"successful":1,"failed":0}}`
)

func written(body string) *http.Response {
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(body))}
}

// requireWait acknowledges a write, which must take this long, and keep its body.
func (n *network) requireWait(want time.Duration, body string) {
	n.t.Helper()
	n.requireUses("a")
	response := written(body)
	defer response.Body.Close()

	began := time.Now()
	require.NoError(n.t, n.Acknowledge(n.t.Context(), response))
	require.Equal(n.t, want, time.Since(began), body)

	got, err := io.ReadAll(response.Body)
	require.NoError(n.t, err)
	require.Equal(n.t, body, string(got))
}

func TestWhichWritesWait(t *testing.T) {
	waits := map[string]time.Duration{
		bothCopies:              0,
		`{"acknowledged":true}`: 0,
		missedCopy:              trustPeriod,
		onlyCopy:                trustPeriod,

		// On a split index, each item may go to another shard.
		`{"items":[{"index":` + bothCopies + `},{"create":{"status":409}}]}`:     0,
		`{"items":[{"index":` + bothCopies + `},{"delete":` + missedCopy + `}]}`: trustPeriod,
	}
	for body, want := range waits {
		simulate(t, "a", func(_ *testing.T, n *network) { n.requireWait(want, body) })
	}
}

// TestEachLossCostsOnce fails if writes stay slow while a copy is missing, or overlook that it has come
// back and was lost again.
func TestEachLossCostsOnce(t *testing.T) {
	simulate(t, "a", func(_ *testing.T, n *network) {
		n.set("a", fault{state: "first"}, 0)
		n.requireWait(trustPeriod, missedCopy)
		n.requireWait(0, missedCopy)

		n.set("a", fault{state: "first"}, time.Hour)
		n.requireWait(0, missedCopy)

		n.set("a", fault{state: "second"}, 0)
		n.requireWait(trustPeriod, missedCopy)
	})
}

// TestReplacedCopy lets a node leave, whose copy another node has got before our next write.
func TestReplacedCopy(t *testing.T) {
	simulate(t, "a", func(_ *testing.T, n *network) {
		n.requireWait(0, bothCopies)

		n.set("a", fault{unreachable: 1, removed: 1}, time.Minute)
		n.requireWait(trustPeriod, bothCopies)
		n.requireWait(0, bothCopies)

		n.set("a", fault{}, time.Minute)
		n.requireWait(0, bothCopies)
	})
}

// TestSingleNodeNeverWaits has an index with a replica that no node can take.
func TestSingleNodeNeverWaits(t *testing.T) {
	simulate(t, "a", func(_ *testing.T, n *network) {
		n.set("a", fault{removed: 2}, 0)
		n.requireWait(0, missedCopy)
	})
}

func TestWriteThatCannotWaitFails(t *testing.T) {
	simulate(t, "a", func(t *testing.T, n *network) {
		n.requireUses("a")
		response := written(missedCopy)
		defer response.Body.Close()

		ctx, cancel := context.WithTimeout(t.Context(), trustPeriod/2)
		defer cancel()
		require.ErrorIs(t, n.Acknowledge(ctx, response), context.DeadlineExceeded)
	})
}
