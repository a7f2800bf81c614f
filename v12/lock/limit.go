package lock

import "gostore/common/service"

// ReadMaxDays returns the setting that limits how far ahead COMPLIANCE may reach. Every program
// that sets a date must obey it, because nobody can free the space of such a version.
func ReadMaxDays(env *service.Env) int64 {
	const tenYears = 3653 // days
	return env.Number("MAX_COMPLIANCE_DAYS", tenYears, 1, "how far ahead a COMPLIANCE lock may reach")
}
