// Package verdict decides whether the store is healthy. The report, the metrics, the alerts and the
// command admin all show these verdicts, so they cannot disagree.
//
// The package sends no requests and reads no clock: all its facts are in the report.
package verdict

import (
	"fmt"
	"time"

	"gostore/chapter12/health/status"
)

// The names of the checks.
const (
	Disks         = "disks"
	Redundancy    = "redundancy"
	Scan          = "scan"
	Collector     = "collector"
	Journal       = "journal"
	Elasticsearch = "elasticsearch"
	RabbitMQ      = "rabbitmq"
	APIServices   = "api"
	Writes        = "writes"
	Clocks        = "clocks"
)

// Judge returns all checks, as of r.Time. The store is healthy if each is OK. For an empty report,
// each is unknown.
func Judge(r status.Report) []status.Check {
	return []status.Check{
		checkDisks(r),
		checkRedundancy(r),
		checkScan(r),
		checkCollector(r),
		checkJournal(r),
		checkServer(r, Elasticsearch, r.Elasticsearch),
		checkServer(r, RabbitMQ, r.RabbitMQ),
		checkAPIServices(r),
		checkWrites(r),
		checkClocks(r),
	}
}

// AllUnknown returns the checks of a store that has no report, for the given reason.
func AllUnknown(reason string) []status.Check {
	checks := Judge(status.Report{}) // for their names
	for i, check := range checks {
		checks[i] = status.Check{Name: check.Name, Result: status.Unknown, Reasons: []string{reason}}
	}
	return checks
}

// check builds a status.Check.
type check struct {
	status.Check
}

// newCheck returns a check that is OK until there is a reason against it.
func newCheck(name string, observed time.Time) *check {
	return &check{status.Check{Name: name, Result: status.OK, Observed: observed}}
}

// fail adds something that is known to be wrong.
func (c *check) fail(format string, args ...any) {
	c.Result = status.Failed
	c.Reasons = append(c.Reasons, fmt.Sprintf(format, args...))
}

// unknown adds something that could not be checked. A check that has failed stays failed.
func (c *check) unknown(format string, args ...any) {
	if c.Result == status.OK {
		c.Result = status.Unknown
	}
	c.Reasons = append(c.Reasons, fmt.Sprintf(format, args...))
}
