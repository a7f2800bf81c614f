// Package stop answers "admin ok-to-stop": may a data service or a failure domain be stopped now?
//
// The report cannot tell, because clients have stored objects since its count. So a yes rests only
// on evidence that is newer than the question. Whatever cannot be checked is a reason for a no.
package stop

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gostore/chapter12/cluster/heartbeat"
	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/cluster/vitals"
	"gostore/chapter12/health/servers"
	"gostore/chapter12/health/status"
	"gostore/chapter12/health/verdict"
	"gostore/chapter12/internal/task"
	"gostore/chapter12/maintenance/inventory"
	"gostore/chapter12/maintenance/repair"
	"gostore/chapter12/rs"
	"gostore/common/hash"
)

const (
	// measureInterval is how often a busy data service measures the free space for its heartbeats.
	measureInterval = time.Second
	// heartbeatTimeout is how long a question waits for new heartbeats.
	heartbeatTimeout = 6 * time.Second
)

// no returns the answer with err as its reason.
func no(err error) status.StopAnswer {
	return status.StopAnswer{Reasons: []string{err.Error()}}
}

// dataServices is implemented by members.Members.
type dataServices interface {
	Last(address string) heartbeat.Beat
	Map() *placement.Map
	Order(blob rs.Blob, needed int) (placement.Order, error)
}

// Checker answers questions. It is safe for concurrent use.
type Checker struct {
	repairer     *repair.Repairer
	dataServices dataServices
	checkServers func(context.Context, servers.Stop) servers.Answer
	address      string // of this program
	report       func(context.Context) status.Report
	probeDisks   func(context.Context)

	samples  int           // how many hashes checkWrites tries with each size
	counting chan struct{} // a semaphore: many questions load the store no more than one
}

// New returns a Checker. report returns the current report, with its checks.
func New(repairer *repair.Repairer, dataServices dataServices, prober *servers.Prober, disks *inventory.Disks,
	report func(context.Context) status.Report) *Checker {
	return &Checker{
		repairer:     repairer,
		dataServices: dataServices,
		checkServers: prober.CheckStop,
		address:      prober.Address,
		report:       report,
		probeDisks:   disks.ProbeNow,
		samples:      samplesPerSize,
		counting:     make(chan struct{}, 1),
	}
}

// answer says whether name may be stopped. It calls progress with what it is doing.
func (c *Checker) answer(ctx context.Context, name string, progress func(string)) status.StopAnswer {
	outage, err := c.repairer.NewOutage(ctx, name)
	if err != nil {
		return no(err)
	}
	if answer := c.checkQuickly(ctx, name, outage); len(answer.Reasons) > 0 {
		return answer
	}

	if err := c.count(ctx, outage, progress); err != nil {
		return no(err)
	}

	// The count may have taken minutes, so check the rest again.
	progress("all shards are counted; checking that nothing has changed")
	if err := c.awaitHeartbeats(ctx, outage.Staying); err != nil {
		return no(err)
	}
	answer := c.checkQuickly(ctx, name, outage)
	if err := outage.CheckUnchanged(ctx); err != nil {
		return no(err)
	}
	if !outage.IsDoubted() {
		return answer
	}

	// Where every write may be degraded, a client that keeps writing would prevent every yes.
	if c.expectsDegradedWrites(outage) {
		answer.Notes = append(answer.Notes, "not checked: objects that were stored or damaged during the count")
	} else {
		answer.Reasons = append(answer.Reasons, "a write was degraded or a read met damage during the count: ask again")
	}
	return answer
}

// checkQuickly makes the checks that need no count.
func (c *Checker) checkQuickly(ctx context.Context, name string, outage *repair.Outage) status.StopAnswer {
	machines := describeStop(outage)
	ofServers := c.checkServers(ctx, machines)
	answer := status.StopAnswer{Reasons: ofServers.Refusals, Notes: ofServers.Caveats}

	report := c.report(ctx)
	answer.Reasons = append(answer.Reasons, journalProblems(report)...)

	if err := checkAPIServices(ctx, report.API, machines); err != nil {
		answer.Reasons = append(answer.Reasons, err.Error())
	}
	if err := c.checkWrites(name, outage); err != nil {
		answer.Reasons = append(answer.Reasons, err.Error())
	}

	if machines.TakesAll(ctx, c.address) {
		answer.Notes = append(answer.Notes,
			"not checked: whether a standby will replace this machine's maintenance. Without one, the journal stops")
	}
	return answer
}

// journalProblems returns why the metadata is not safe. The store need not be healthy otherwise: a
// reboot may be the cure.
func journalProblems(report status.Report) []string {
	for _, check := range report.Checks {
		if check.Name == verdict.Journal {
			return check.Reasons
		}
	}
	return []string{"the journal was not checked"}
}

// checkAPIServices returns an error if they may know of damage that a count cannot see, or if the
// last ones would stop.
func checkAPIServices(ctx context.Context, api vitals.Summary, machines servers.Stop) error {
	if !api.Complete {
		return errors.New("the API services are not known yet: ask again")
	}
	if api.Suspects > 0 {
		return errors.New("reads have met damage that maintenance has not verified yet: ask again")
	}

	var ready []string
	for _, service := range api.Services {
		if service.Problem == "" {
			ready = append(ready, service.Address)
		}
	}
	if machines.TakesAll(ctx, ready...) {
		return errors.New("no API service would be left: start one on another machine")
	}
	return nil
}

// describeStop returns an outage in the form that package servers needs.
func describeStop(outage *repair.Outage) servers.Stop {
	othersDown := slices.DeleteFunc(slices.Clone(outage.Down), outage.Stops)
	numStopped := len(outage.Down) - len(othersDown)

	return servers.Stop{
		Stopping: outage.Stopping,
		Staying:  slices.Concat(outage.Staying, othersDown),
		IsDown:   numStopped == len(outage.Stopping),
	}
}

// count waits until no other question is counting, and then checks all blobs.
func (c *Checker) count(ctx context.Context, outage *repair.Outage, progress func(string)) error {
	progress("waiting for the count of an earlier question")
	select {
	case c.counting <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { <-c.counting }()

	progress("counting the shards: 0%")
	return outage.Count(ctx, func(reached hash.Hash) {
		percent := 100 * int(reached[0]) / 256 // hashes are spread evenly
		progress(fmt.Sprintf("counting the shards: %d%%", percent))
	})
}

// awaitHeartbeats waits until each data service has looked at its disk again, and has sent the
// result. An earlier heartbeat would hide a disk that has just filled up or failed.
func (c *Checker) awaitHeartbeats(ctx context.Context, addresses []string) error {
	ctx, cancel := context.WithTimeout(ctx, heartbeatTimeout)
	defer cancel()

	measured := time.Now().Add(measureInterval)
	c.probeDisks(ctx) // an idle data service must be asked

	for _, address := range addresses {
		for c.dataServices.Last(address).Heard.Before(measured) {
			if ctx.Err() != nil {
				return fmt.Errorf("no new heartbeat from %s: ask again", address)
			}
			task.Sleep(ctx, 50*time.Millisecond)
		}

		// The disk may have hung while it was idle. Its heartbeats then stop only after the probe.
		if time.Since(c.dataServices.Last(address).Probed) > heartbeatTimeout {
			return fmt.Errorf("%s has not checked its disk: ask again", address)
		}
	}
	return nil
}
