package suite

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/locale"
)

// TestServerSummary fails if a run on "gostore server" could leave out tests unnoticed.
func TestServerSummary(t *testing.T) {
	t.Setenv(locale.Variable, "en")
	all := []Test{{Name: "LockHolds"}, {Name: "LockFails"}, {Name: "LockNeedsProxy"}, {Name: "RewindNeverBegins"}}
	subjects := []Subject{
		{Name: "locks", Tests: Named("^Lock", all), Least: 2},
		{Name: "rewind", Tests: Named("^Rewind", all), Least: 1},
		{Name: "accounts", Tests: Named("^Account", all), Least: 1},
	}

	r := newReport(12)
	r.results = map[string]testResult{"LockHolds": passed, "LockFails": failed, "LockNeedsProxy": skipped}
	r.reasons["LockNeedsProxy"] = NeedsProxy

	text := r.serverSummary(subjects, all)
	require.Contains(t, text, "not checked: LockNeedsProxy ("+NeedsProxy+")\n")
	require.Regexp(t, `locks +1 +1 +1\n +rewind +0 +0 +0\n`, text)

	short := []string{"rewind: 0 tests have run, need 1", "accounts: 0 tests have run, need 1"}
	require.Equal(t, short, r.shortSubjects(subjects))

	r.results["LockHolds"] = skipped
	require.Contains(t, r.shortSubjects(subjects), "locks: 1 tests have run, need 2")
}
