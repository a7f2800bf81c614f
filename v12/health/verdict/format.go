package verdict

import (
	"fmt"

	"gostore/chapter12/es"
	"gostore/chapter12/health/status"
)

// olderProgramReason takes a program and a format. Heartbeats do not tell 1.1.1, which refuses to
// work, from the releases before it.
const olderProgramReason = "%s is of a release before 1.2, but the store has format %d: stop it, and upgrade it. " +
	"Unless it is 1.1.1, it may have removed locked versions, stored versions without a lock, " +
	`and erased the object lock of any bucket: see "An older program has run" in docs/operations.md`

// CheckFormat names each program that does not know locks, if the store may have some.
func CheckFormat(r status.Report) status.Check {
	c := newCheck(Format, r.Time)

	older := OlderPrograms(r)
	c.Detail = fmt.Sprintf("programs before 1.2: %d", len(older))
	if r.IndexFormat == es.FirstFormat {
		return c.Check // an upgrade is under way, and nothing is locked
	}

	for _, program := range older {
		if r.IndexFormat == 0 {
			c.unknown("%s is of a release before 1.2, and the format of the index is not known", program)
		} else {
			c.fail(olderProgramReason, program, r.IndexFormat)
		}
	}

	if !r.API.Complete {
		c.unknown(notAllHeard)
	}
	return c.Check
}

// OlderPrograms returns the programs that are known to be of a release without locks. Data services
// do not count, because they never touch the index.
func OlderPrograms(r status.Report) []string {
	if r.KnownFormat < es.LockFormat { // its report lacks the formats of the API services
		return []string{"maintenance " + r.Address}
	}

	var older []string
	for _, service := range r.API.Services {
		if service.KnownFormat < es.LockFormat {
			older = append(older, "API service "+service.Address)
		}
	}
	return older
}
