package verdict

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"gostore/chapter12/cluster/clock"
	"gostore/chapter12/health/status"
)

// maxLag is how far the time of a healthy store may be behind its clocks. A store that was off for a
// night only gets a warning. A wrong date must raise an alert, before the store comes to believe it.
const maxLag = 24 * time.Hour

// checkClocks names each program whose clock is wrong, and says if the store's time is far behind.
func checkClocks(r status.Report) status.Check {
	c := newCheck(Clocks, r.Clocks.Began)
	if len(r.Clocks.Offsets) == 0 || r.Age(r.Clocks.Began) > maxProbeAge {
		c.unknown("no data service has told its time recently")
	} else {
		c.Detail = fmt.Sprintf("data services compared: %d", len(r.Clocks.Offsets))
	}

	for _, program := range slices.Sorted(maps.Keys(r.WrongClocks)) {
		c.fail("the clock of %s is %v most data services", program, r.WrongClocks[program])
	}

	if r.Clocks.Lag() > maxLag {
		c.fail("%s", describeLag(r.Clocks))
	}

	hasMajority := r.Clocks.IsConfirmed() || r.Clocks.OwnOffset() != 0
	median := r.Clocks.Median()

	for _, address := range slices.Sorted(maps.Keys(r.Clocks.Offsets)) {
		fromOurs := r.Clocks.Offsets[address]
		fromMost := fromOurs - median

		if hasMajority && !fromMost.IsTolerable() {
			c.fail("the clock of data service %s is %v most data services", address, fromMost)
		}
		if !hasMajority && !fromOurs.IsTolerable() {
			c.fail("the clock of data service %s is %v that of maintenance, and no majority says which is right",
				address, fromOurs)
		}
	}
	return c.Check
}

// LagWarnings says if the store's time is behind its clocks, but too little to fail a check.
func LagWarnings(r status.Report) []string {
	lag := r.Clocks.Lag()
	if lag == 0 || lag > maxLag {
		return nil
	}
	return []string{describeLag(r.Clocks)}
}

func describeLag(clocks clock.Comparison) string {
	return fmt.Sprintf("the store's time is %v its clocks, which say %s: it was off, or they have jumped, "+
		"so locks end and objects expire later until it has caught up; if that date is wrong, correct the clocks; "+
		`if it is right, "gostore-admin confirm-date YYYY-MM-DD" catches up now`,
		clock.Offset(-clocks.Lag()), clocks.Began.UTC().Format(time.RFC3339))
}
