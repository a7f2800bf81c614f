package verdict

import (
	"cmp"
	"fmt"
	"strconv"
	"time"

	"gostore/chapter12/health/status"
)

const (
	// maxJournalLag is how far the journal of a healthy store may be behind.
	maxJournalLag = time.Minute
	// minScanDelay is how late a scan may be, however short SCAN_INTERVAL is.
	minScanDelay = 5 * time.Second
)

// checkRedundancy says whether all objects are as safe as promised, according to the last count of
// their shards.
func checkRedundancy(r status.Report) status.Check {
	c := newCheck(Redundancy, r.Counted)

	isValid := !r.Stale && !r.Counted.IsZero()
	if isValid {
		c.Detail = fmt.Sprintf("data services that may fail: %d", max(r.MayFail, 0))
	} else {
		why := cmp.Or(r.CountStopped, "something has stopped, started or changed, so wait for the next one")
		c.unknown("there is no valid count of the shards: %s", why)
	}

	if r.MayFail < 0 {
		c.fail(`some objects cannot be read: "gostore-admin at-risk" lists them`)
	} else if isValid && !r.Redundant {
		c.fail(`some objects are not fully redundant: "gostore-admin at-risk" lists them`)
	}
	return c.Check
}

// checkScan says whether all shards are verified as often as SCAN_INTERVAL demands.
func checkScan(r status.Report) status.Check {
	c := newCheck(Scan, cmp.Or(r.ScanEnded, r.ScanBegan))
	if r.ScanBegan.IsZero() {
		c.unknown("no scan has begun yet")
		return c.Check
	}
	c.Detail = describeScan(r)

	if r.ScanStopped != "" {
		c.fail("the scan has stopped: %s", r.ScanStopped)
	}
	if r.ScanGap.IsOpen() && r.Cursor == "" {
		c.unknown("the scan could not read some shards, and tries again while all data services are up")
	}
	if isScanOverdue(r) {
		c.fail("the scan is overdue: %s", orPause(r, "it has begun late, or SCAN_RATE is too low for SCAN_INTERVAL"))
	}
	return c.Check
}

// isScanOverdue reports whether the next scan should have begun, or one should have ended.
func isScanOverdue(r status.Report) bool {
	limit := r.ScanInterval + max(r.ScanInterval/10, minScanDelay)
	if r.Age(r.ScanBegan) > limit {
		return true
	}

	// A scan that begins after a long break has proved nothing yet. On schedule, a scan ends at
	// most two intervals after its predecessor.
	return !r.ScanEnded.IsZero() && r.Age(r.ScanEnded) > 2*limit
}

// describeScan says how far the scan is.
func describeScan(r status.Report) string {
	if r.Cursor == "" {
		return "ended"
	}

	// The cursor is the hash that the scan has reached, and hashes are spread evenly. So read it as
	// a hexadecimal fraction: "40" becomes 0x0.40, which is a quarter.
	done, err := strconv.ParseFloat("0x0."+r.Cursor+"p0", 64)
	if err != nil || done == 0 {
		return "0% done"
	}

	secondsLeft := r.Age(r.ScanBegan).Seconds() * (1/done - 1)
	return fmt.Sprintf("%.0f%% done, about %v left", 100*done, time.Duration(secondsLeft)*time.Second)
}

// checkCollector says whether garbage is being removed.
func checkCollector(r status.Report) status.Check {
	c := newCheck(Collector, r.LastPass)
	stopped := cmp.Or(r.Stopped, r.ExpiryPaused)

	// A pass that removes millions of orphans may take a day.
	idle := min(r.Age(r.LastPass), r.Age(r.LastRemoval))

	switch {
	case stopped != "":
		c.fail("the collector has stopped: %s", stopped)
	case r.LastPass.IsZero():
		c.unknown("the collector has not completed a pass yet")
	case idle > 3*max(r.PassInterval, time.Hour):
		c.fail("the collector is overdue: %s", orPause(r, "its pass has not ended yet"))
	}
	return c.Check
}

// orPause returns why a worker is late: because of a pause if there is one, or else for cause.
func orPause(r status.Report, cause string) string {
	if r.PauseSeconds > 0 {
		return `maintenance is paused, and "gostore-admin resume" ends that`
	}
	return cause
}

// checkJournal says whether a recovery would bring back the latest changes of the metadata.
func checkJournal(r status.Report) status.Check {
	c := newCheck(Journal, r.Journal.Complete)

	if r.RolledBack != "" {
		c.fail("%s", r.RolledBack)
	}
	if r.Journal.Stopped != "" && r.Journal.Stopped != r.RolledBack {
		c.fail("the journal has stopped: %s", r.Journal.Stopped)
	}

	if r.Journal.Complete.IsZero() {
		c.unknown("the journal is behind, or was not read yet: recovery may lose changes")
	} else if r.Age(r.Journal.Complete) > maxJournalLag {
		c.fail("the journal is behind: recovery would lose changes")
	}
	return c.Check
}
