package verdict

import (
	"testing"

	"gostore/chapter12/cluster/vitals"
	"gostore/chapter12/health/status"
)

// withFormats returns a report of the maintenance program "m:1" on the API service "a:1".
func withFormats(index, maintenance, api int) status.Report {
	service := vitals.Service{State: vitals.State{Address: "a:1", KnownFormat: api}}
	return status.Report{
		Address:     "m:1",
		IndexFormat: index,
		KnownFormat: maintenance,
		API:         vitals.Summary{Complete: true, Services: []vitals.Service{service}},
	}
}

// TestFormat fails if a store is healthy beside a program that ignores its locks, or if an upgrade
// makes it unhealthy.
func TestFormat(t *testing.T) {
	requireCheck(t, "^ok", CheckFormat(withFormats(2, 2, 2)))
	requireCheck(t, "^ok", CheckFormat(withFormats(0, 2, 2)))
	requireCheck(t, "^ok", CheckFormat(withFormats(1, 2, 0)))
	requireCheck(t, "^ok", CheckFormat(withFormats(1, 0, 0)))

	requireCheck(t, `^failed.*\[API service a:1 .*locked versions.*any bucket`, CheckFormat(withFormats(2, 2, 0)))
	requireCheck(t, `^failed.*\[maintenance m:1 .*locked versions`, CheckFormat(withFormats(2, 0, 0)))

	requireCheck(t, "^unknown.*a:1", CheckFormat(withFormats(0, 2, 0)))
	requireCheck(t, "^unknown.*heartbeats", CheckFormat(status.Report{KnownFormat: 2}))
}
