package verdict

import (
	"fmt"
	"time"

	"gostore/chapter12/health/servers"
	"gostore/chapter12/health/status"
)

const (
	// maxProbeAge is how long a probe is evidence. A report asks for a new one, but does not wait for a
	// timeout. So an older one means that something is slow to respond.
	maxProbeAge = 8 * time.Second
	// maxFailedProbeAge is the same for a probe that has found a problem. It allows for two that time
	// out.
	maxFailedProbeAge = 30 * time.Second
)

// checkServer says whether Elasticsearch or RabbitMQ has all its nodes, and accepts writes.
func checkServer(r status.Report, name string, facts servers.Facts) status.Check {
	c := newCheck(name, facts.Checked)
	c.requireProbe(r, name, facts)
	for _, problem := range facts.Problems() {
		c.fail("%s", problem)
	}

	if facts.Nodes > 0 {
		c.Detail = fmt.Sprintf("nodes: %d", facts.Nodes)
	}
	return c.Check
}

// requireServer fails if a server would make a PUT fail. One dead node of three does not.
func (c *check) requireServer(r status.Report, name string, facts servers.Facts) {
	c.requireProbe(r, name, facts)
	if facts.Err != nil || facts.BlocksPuts {
		c.fail("a PUT needs %s, which accepts no writes", name)
	}
}

func (c *check) requireProbe(r status.Report, name string, facts servers.Facts) {
	maxAge := maxProbeAge
	if len(facts.Problems()) > 0 {
		maxAge = maxFailedProbeAge
	}

	if facts.Checked.IsZero() || r.Age(facts.Checked) > maxAge {
		c.unknown("%s has not been checked recently, and is slow to respond: ask again", name)
	}
}
