package verdict

import (
	"fmt"
	"time"

	"gostore/chapter12/health/status"
)

// failedReadAge is how long a failed read counts against its API service. It can be short: if the
// blob is at fault, the check of the redundancy fails for as long as it is damaged.
const failedReadAge = 10 * time.Second

const notAllHeard = "the API services are not known: maintenance may have missed their heartbeats"

// checkAPIServices requires an API service, and that all that run serve their clients.
func checkAPIServices(r status.Report) status.Check {
	c := newCheck(APIServices, r.Time)
	c.requireAPIService(r)

	var degradedWrites, failedReads uint64
	for _, service := range r.API.Services {
		degradedWrites += service.DegradedWrites
		failedReads += service.FailedReads
		if service.Heard.Before(c.Observed) {
			c.Observed = service.Heard
		}

		if service.Problem != "" {
			c.fail("API service %s is not ready: %s", service.Address, service.Problem)
		}
		if service.FailingWith != 0 {
			c.fail("API service %s keeps answering requests with %d: level=WARN in its log names the cause",
				service.Address, service.FailingWith)
		}
		if r.Age(service.ReadFailed) < failedReadAge {
			c.fail(`API service %s has just failed to read an object: see its log, and "gostore-admin at-risk"`,
				service.Address)
		}
	}

	if r.API.Suspects > 0 {
		c.unknown("reads have met damage in %d blobs, which maintenance has not verified yet", r.API.Suspects)
	}

	c.Detail = fmt.Sprintf("running: %d, degraded writes: %d, failed reads: %d",
		len(r.API.Services), degradedWrites, failedReads)
	return c.Check
}

// requireAPIService fails unless some API service is ready for clients.
func (c *check) requireAPIService(r status.Report) {
	if !r.API.Complete {
		c.unknown(notAllHeard)
		return
	}

	for _, service := range r.API.Services {
		if service.Problem == "" {
			return
		}
	}
	c.fail("no API service is ready")
}
