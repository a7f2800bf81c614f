package verdict

import (
	"fmt"
	"maps"
	"slices"

	"gostore/chapter12/maintenance/status"
)

// checkClocks names each program whose clock is wrong.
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
