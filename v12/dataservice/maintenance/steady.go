package maintenance

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"time"

	"gostore/chapter12/cluster/clock"
	"gostore/common/files"
	"gostore/common/httpd"
	"gostore/common/peer"
)

// saveStep is how far the steady time may move before it is saved again. A restart loses that much,
// so it is well below clock.Tolerance.
const saveStep = 5 * time.Minute

// SteadyClock runs the steady time of a data service, and saves it in a file: see clock.Steady. It
// is safe for concurrent use.
type SteadyClock struct {
	path string
	dir  *files.Dir
	log  *slog.Logger

	saving sync.Mutex // held while the disk may hang, unlike mu
	saved  time.Time  // the steady time at the last attempt to save it

	mu       sync.Mutex
	steady   clock.Steady
	advanced time.Time // when steady was last advanced
}

// OpenSteadyClock continues from the time that is saved in root, which is open as dir.
func OpenSteadyClock(root string, dir *files.Dir, log *slog.Logger) *SteadyClock {
	c := &SteadyClock{path: filepath.Join(root, "time"), dir: dir, log: log, advanced: time.Now()}

	var err error
	c.steady, err = readSteady(c.path)
	if err != nil { // the disk has no such file yet, or it is damaged
		c.steady = clock.Steady{Time: lastUse(root)}
	}

	c.SaveIfMoved()
	return c
}

func readSteady(path string) (clock.Steady, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return clock.Steady{}, err
	}

	var saved clock.Steady
	if err := json.Unmarshal(content, &saved); err != nil {
		return clock.Steady{}, err
	}
	return saved, nil
}

// lastUse returns a time at which a disk was in use, or the present for a new disk. Maintenance
// writes the counter every minute. A disk without one has joined its store when "store" was written.
func lastUse(root string) time.Time {
	for _, name := range []string{"counter", "store"} {
		if info, err := os.Stat(filepath.Join(root, name)); err == nil {
			return info.ModTime()
		}
	}
	return time.Now().Round(0)
}

// Now returns the time that decides whether something is old. It does not wait for the disk.
func (c *SteadyClock) Now() time.Time {
	steady, wall := c.advance()
	return wall.Add(-steady.Lag(wall))
}

// Lag returns how far Now is behind the wall clock. It does not wait for the disk.
func (c *SteadyClock) Lag() time.Duration {
	steady, wall := c.advance()
	return steady.Lag(wall)
}

// advance brings the steady time up to date, and returns it with the time of the wall clock.
func (c *SteadyClock) advance() (steady clock.Steady, wall time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()

	now := time.Now()
	c.steady = c.steady.Advance(now.Sub(c.advanced), now)
	c.advanced = now
	return c.steady, now.Round(0)
}

// SaveIfMoved saves the steady time if it has moved by saveStep, ahead or back. It only logs an
// error, because a disk that is full or read-only must go on serving.
func (c *SteadyClock) SaveIfMoved() {
	c.saving.Lock()
	defer c.saving.Unlock()

	steady, _ := c.advance()
	if steady.Time.Sub(c.saved).Abs() < saveStep {
		return
	}
	c.saved = steady.Time

	content, _ := json.Marshal(steady) // fails only after the year 9999
	if err := c.dir.Write(c.path, fmt.Appendf(nil, "%s\n", content)); err != nil {
		c.log.Warn("cannot save the steady time", "error", err)
	}
}

// confirm handles the request of "gostore-admin confirm-date".
func (c *SteadyClock) confirm(_ http.ResponseWriter, r *http.Request) error {
	if r.Header.Get(peer.StoreHeader) == "" {
		return httpd.Errorf(http.StatusBadRequest, "the request names no store")
	}

	const maxSeconds = 1 << 37 // in the year 6325
	seconds, err := httpd.QueryNumber(r, "confirmed", 1, maxSeconds)
	if err != nil {
		return err
	}
	confirmed := time.Unix(seconds, 0)

	c.mu.Lock()
	c.steady = c.steady.Confirm(confirmed, time.Now())
	c.mu.Unlock()

	c.log.Info("the operator has confirmed the date", "date", confirmed)
	c.SaveIfMoved()
	return nil
}
