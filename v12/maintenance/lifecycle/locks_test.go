package lifecycle

import (
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/chapter12/lock"
	"gostore/chapter12/tenants/buckets"
	"gostore/tools/gate"
)

func (sw testSweeper) setLock(version es.Metadata, l lock.Lock) {
	replace := func(lock.Lock) (lock.Lock, error) { return l, nil }
	assert.NoError(sw.t, sw.store.Metadata.ChangeLock(sw.t.Context(), version, replace))
}

// sweepAfter makes a pass some days after today.
func (sw testSweeper) sweepAfter(days int) {
	sw.now = func() time.Time { return today().AddDate(0, 0, days) }
	require.NoError(sw.t, sw.Sweep(sw.t.Context()))
}

func retainedUntil(mode string, until time.Time) lock.Lock {
	return lock.Lock{Retention: lock.NewRetention(mode, until)}
}

// TestRulesSkipLocked locks the middle one of three old versions. The rule must go on with the other
// two, and remove it once it is free.
func TestRulesSkipLocked(t *testing.T) {
	const stays, goes = "- v - v", "- - - v"
	soon := today().Add(time.Nanosecond)
	tests := map[string]struct {
		lock                      lock.Lock
		uncertain, today, nextDay string
	}{
		"held":       {lock.Lock{Hold: lock.On}, stays, stays, stays},
		"released":   {lock.Lock{Hold: lock.Off}, goes, goes, goes},
		"governance": {retainedUntil(lock.Governance, soon), stays, stays, goes},
		"compliance": {retainedUntil(lock.Compliance, soon), stays, stays, goes},
		"just ended": {retainedUntil(lock.Compliance, today()), stays, goes, goes},
		"unreadable": {retainedUntil("OTHER", today()), stays, stays, stays},
	}

	sw := newTestSweeper(t)
	sw.setBucket("b", "ID", "Enabled", oldAfter3)
	for name, test := range tests {
		sw.setLock(sw.add("b/"+name, "v:9 v:9 v:9 v:9")[1], test.lock)
	}

	sw.TimeReached = func() time.Time { return time.Time{} }
	sw.sweepAfter(0)
	for name, test := range tests {
		assert.Equal(t, test.uncertain, sw.historyOf("b/"+name), name)
	}

	sw.TimeReached = today
	sw.sweepAfter(1)
	for name, test := range tests {
		assert.Equal(t, test.today, sw.historyOf("b/"+name), name)
	}

	sw.TimeReached = sw.now
	sw.sweepAfter(2)
	for name, test := range tests {
		assert.Equal(t, test.nextDay, sw.historyOf("b/"+name), name)
	}
}

// TestLockedObjectExpires checks that a lock protects the version, but not its name. The marker must
// then stay, or the object would reappear.
func TestLockedObjectExpires(t *testing.T) {
	sw := newTestSweeper(t)
	sw.setBucket("b", "ID", "Enabled", expireAfter3+","+oldAfter3+";"+dropMarkers)
	version := sw.add("b/cat", "v:9")[0]
	sw.setLock(version, lock.Lock{Hold: lock.On})

	for _, days := range []int{0, 10} {
		sw.sweepAfter(days)
		assert.Equal(t, "v marker", sw.historyOf("b/cat"))
	}

	sw.setLock(version, lock.Lock{Hold: lock.Off})
	sw.sweepAfter(11)
	sw.sweepAfter(12)
	assert.Equal(t, "- -", sw.historyOf("b/cat"))
}

// TestLockedVersionCostsNoWrite checks that a bucket full of locked versions is not rewritten every day.
func TestLockedVersionCostsNoWrite(t *testing.T) {
	proxyURL, setFault := gate.HTTP(t, startIndex(t))
	sw := newTestSweeperAt(t, proxyURL)
	sw.setBucket("b", "ID", "Enabled", oldAfter3)
	sw.setLock(sw.add("b/cat", "v:9 v:9")[0], retainedUntil(lock.Compliance, today().AddDate(1, 0, 0)))

	setFault(func(r *http.Request, _ string) (int, string) {
		writesVersion := r.Method == http.MethodPut && strings.Contains(r.URL.Path, "cat_")
		assert.False(t, writesVersion || strings.HasSuffix(r.URL.Path, "/_bulk"), "%s %s", r.Method, r.URL)
		return 0, ""
	})
	sw.sweepAfter(0)
}

// TestHoldIsFasterThanRule sets a hold when the sweeper has already sent the tombstone. It must lose,
// log no removal, and go on with the next object.
func TestHoldIsFasterThanRule(t *testing.T) {
	indexURL := startIndex(t)
	proxyURL, setFault := gate.HTTP(t, indexURL)
	client := newTestSweeperAt(t, indexURL)
	client.setBucket("b", "ID", "Enabled", oldAfter3)
	cat := client.add("b/cat", "v:9 v:9")[0]
	client.add("b/dog", "v:9 v:9")

	hold := sync.OnceFunc(func() { client.setLock(cat, lock.Lock{Hold: lock.On}) })
	setFault(func(r *http.Request, _ string) (int, string) {
		if strings.HasSuffix(r.URL.Path, "/_bulk") {
			hold()
		}
		return 0, ""
	})

	var log strings.Builder
	sw := newTestSweeperAt(t, proxyURL)
	sw.log = slog.New(slog.NewTextHandler(&log, nil))
	sw.sweepAfter(0)

	assert.Equal(t, "v v", sw.historyOf("b/cat"))
	assert.Equal(t, "- v", sw.historyOf("b/dog"))
	assert.NotContains(t, log.String(), "b/cat")
	assert.Contains(t, log.String(), "b/dog")
}

// TestMarkerHasLostItsNumber removes a listed marker whose number a locked version has now, as after a
// replica has taken over without the marker. If it fails, a rule removes a locked version.
func TestMarkerHasLostItsNumber(t *testing.T) {
	sw := newTestSweeper(t)
	version := sw.add("cat", "v")[0]
	sw.setLock(version, lock.Lock{Hold: lock.On})

	marker := buckets.NewMarker("cat", buckets.Bucket{Versioning: "Enabled"})
	marker.Version = version.Version

	removed, err := sw.removeMarker(t.Context(), marker)
	require.NoError(t, err)
	assert.False(t, removed)
	assert.Equal(t, "v", sw.historyOf("cat"))
}
