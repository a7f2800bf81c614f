package lifecycle

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/chapter12/lock"
	"gostore/tools/gate"
)

// sweepAll forgets how far the sweep has got, so that it reads all names.
func (sw testSweeper) sweepAll() {
	require.NoError(sw.t, sw.store.Metadata.MaintenanceDocument("sweep").Overwrite(sw.t.Context(), struct{}{}))
	require.NoError(sw.t, sw.removeHidden(sw.t.Context()))
}

// TestFullSweepFindsNothingMore adds and removes versions at random. Following the changes must
// remove all that reading everything would.
func TestFullSweepFindsNothingMore(t *testing.T) {
	sw := newTestSweeper(t)
	random := rand.New(rand.NewPCG(1, 2))
	kinds := []string{"v", "native", "null", "null", "marker", "hiding", "hiding"}
	sw.sweepAll()

	numRemoved := 0
	for round := range 40 {
		for range 5 {
			name := fmt.Sprintf("b/%d_%d", round/8, random.IntN(3))
			if random.IntN(2) == 0 {
				name += strings.Repeat("x", 1000)
			}

			if random.IntN(2) == 0 {
				sw.add(name, kinds[random.IntN(len(kinds))])
			} else {
				sw.removeOldest(name)
			}
		}

		require.NoError(t, sw.removeHidden(t.Context()))
		numRemoved += sw.numRemoved

		sw.sweepAll()
		require.Zero(t, sw.numRemoved, "round %d", round)
	}
	require.Positive(t, numRemoved)
}

func (sw testSweeper) removeOldest(name string) {
	var versions []es.Metadata
	err := sw.store.Metadata.Each(sw.t.Context(), name, func(version es.Metadata) error {
		versions = append(versions, version)
		return nil
	})
	require.NoError(sw.t, err)

	if len(versions) > 0 {
		require.NoError(sw.t, sw.store.Remove(sw.t.Context(), versions[0], lock.Actor{}))
	}
}

// TestRemovalIsAChange removes the last version that another one hides. Only a tombstone shows that.
func TestRemovalIsAChange(t *testing.T) {
	sw := newTestSweeper(t)
	names := []string{"b/short", "b/" + strings.Repeat("long", 250)}
	for _, name := range names {
		sw.add(name, "v hiding")
	}
	sw.sweepAll()

	for _, name := range names {
		sw.removeOldest(name)
		require.NoError(t, sw.removeHidden(t.Context()))
		require.Equal(t, "- -", sw.historyOf(name))
	}
}

// TestSweepReadsOnlyWhatItNeeds notes where the searches for ranges of names begin.
func TestSweepReadsOnlyWhatItNeeds(t *testing.T) {
	proxyURL, setFault := gate.HTTP(t, startIndex(t))
	sw := newTestSweeperAt(t, proxyURL)
	sw.sweepAll()

	rules := []string{
		`"Prefix": "logs/old/",` + keep1,
		`"Filter": {"Prefix": "logs/"},` + expireAfter3,
		`"Prefix": "tmp",` + expireAfter3,
		`"Status": "Disabled",` + keep1,
		abortAfter3,
	}
	sw.setBucket("b", "ID", "", strings.Join(rules, ";"))
	want := map[string]string{"b/logs/a": "- -", "b/logs0": "- null", "b/tmp": "- -"}
	sw.add("b/logs/a", "null:9")
	sw.add("b/logs0", "null:9 null:9")
	sw.add("b/tmp", "null:9")

	var mu sync.Mutex
	starts := map[string]bool{}
	setFault(func(_ *http.Request, body string) (int, string) {
		if _, rest, ok := strings.Cut(body, `"name":{"gte":"`); ok {
			start, _, _ := strings.Cut(rest, `"`)
			mu.Lock()
			defer mu.Unlock()
			starts[start] = true
		}
		return 0, ""
	})
	require.NoError(t, sw.Sweep(t.Context()))
	setFault(nil)

	wantStarts := map[string]bool{"b/logs/": true, "b/tmp": true, `\u0000parts/`: true, `\u0000uploads/`: true}
	require.Equal(t, wantStarts, starts)
	for name, history := range want {
		require.Equal(t, history, sw.historyOf(name), name)
	}
}
