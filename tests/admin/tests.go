// Package admin tests the operator's command of chapter 12, except for recovery. A chapter runs these tests with the
// suite.
package admin

import (
	"fmt"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
)

// Tests lists the tests. The linter reports an unlisted test as unused.
func Tests() []suite.Test {
	return suite.Since(12, []suite.Test{
		{Name: "ProgramsPrintVersion", Run: programsPrintVersion, Needs: suite.Shared},
		{Name: "AdminSeesFailures", Run: adminSeesFailures, Needs: suite.Exclusive},
		{Name: "AdminSeesFullDisks", Run: adminSeesFullDisks, Needs: suite.Exclusive},
		{Name: "StopSeesCrowdedDomain", Run: stopSeesCrowdedDomain, Needs: suite.Exclusive},
		{Name: "StopCountsAfterQuestion", Run: stopCountsAfterQuestion, Needs: suite.Exclusive},
		{Name: "StopWaitsForSlowCount", Run: stopWaitsForSlowCount, Needs: suite.Exclusive},
		{Name: "UnreadableDirectoryAtStart", Run: unreadableDirectoryAtStart, Needs: suite.Exclusive},
		{Name: "UnreadableDiskRetires", Run: unreadableDiskRetires, Needs: suite.Exclusive},
		{Name: "UnreadableIsNotLost", Run: unreadableIsNotLost, Needs: suite.Exclusive},
		{Name: "AdminListsLeastSafe", Run: adminListsLeastSafe, Needs: suite.Exclusive},
		{Name: "LostObjectReturns", Run: lostObjectReturns, Needs: suite.Exclusive},
		{Name: "StatusSeesAPIServices", Run: statusSeesAPIServices, Needs: suite.Exclusive},
		{Name: "StatusSeesServerErrors", Run: statusSeesServerErrors, Needs: suite.Exclusive},
		{Name: "StatusSeesFailedWrites", Run: statusSeesFailedWrites, Needs: suite.Exclusive},
		{Name: "StatusSeesFailedReads", Run: statusSeesFailedReads, Needs: suite.Exclusive},
		{Name: "StatusSeesFailedRepair", Run: statusSeesFailedRepair, Needs: suite.Exclusive},
		{Name: "StatusSeesDegradedWrites", Run: statusSeesDegradedWrites, Needs: suite.Exclusive},
		{Name: "AdminSeesDeadNodes", Run: adminSeesDeadNodes, Needs: suite.Exclusive},
		{Name: "AdminSeesUnlistedNodes", Run: adminSeesUnlistedNodes, Needs: suite.Exclusive},
		{Name: "AdminSeesBlockedIndex", Run: adminSeesBlockedIndex, Needs: suite.Exclusive},
		{Name: "AdminSeesAlarm", Run: adminSeesAlarm, Needs: suite.OwnServers},
		{Name: "AdminNamesRecover", Run: adminNamesRecover, Needs: suite.Exclusive},
		{Name: "StatusListsChecks", Run: statusListsChecks, Needs: suite.Exclusive},
		{Name: "StatusSeesRefusedWrites", Run: statusSeesRefusedWrites, Needs: suite.Exclusive},
		{Name: "StatusSeesOverdueScan", Run: statusSeesOverdueScan, Needs: suite.Exclusive},
		{Name: "StatusSeesCrashes", Run: statusSeesCrashes, Needs: suite.Exclusive},
		{Name: "StatusWarnsOfCertificates", Run: statusWarnsOfCertificates, Needs: suite.Exclusive},
		{Name: "StatusWarnsOfSpace", Run: statusWarnsOfSpace, Needs: suite.Exclusive},
		{Name: "ClockJumpsAhead", Run: clockJumpsAhead, Needs: suite.Exclusive},
		{Name: "ClockJumpKeepsQuarantine", Run: clockJumpKeepsQuarantine, Needs: suite.Exclusive},
		{Name: "OneMachineHasWrongClock", Run: oneMachineHasWrongClock, Needs: suite.Exclusive},
		{Name: "StatusAfterPowerFailure", Run: statusAfterPowerFailure, Needs: suite.Exclusive},
		{Name: "AdminCountsUsage", Run: adminCountsUsage, Needs: suite.Exclusive},
		{Name: "AdminPauses", Run: adminPauses, Needs: suite.Exclusive},
		{Name: "AdminPausesTwoPrograms", Run: adminPausesTwoPrograms, Needs: suite.Exclusive},
		{Name: "StandbyTakesOver", Run: standbyTakesOver, Needs: suite.Exclusive},
		{Name: "CutOffHolderHandsOver", Run: cutOffHolderHandsOver, Needs: suite.Exclusive},
		{Name: "HolderKeepsRenewing", Run: holderKeepsRenewing, Needs: suite.Exclusive},
	})
}

// result is the exit code of admin, and a regular expression for its output.
type result struct {
	code   int
	output string
}

func yes(output string) result { return result{0, output} }
func no(output string) result  { return result{1, output} }

func check(t *testing.T, s *suite.Store, want result, args ...string) error {
	cmd := s.Cluster.Admin(t.Context(), args...)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != want.code || !regexp.MustCompile(want.output).Match(out) {
		return fmt.Errorf("admin %s: want %+v, got error %v and:\n%s", args, want, err, out)
	}
	return nil
}

// run runs admin once.
func run(t *testing.T, s *suite.Store, want result, args ...string) {
	t.Helper()
	require.NoError(t, check(t, s, want, args...))
}

// await runs admin until it has the result.
func await(t *testing.T, s *suite.Store, want result, args ...string) {
	t.Helper()
	suite.Eventually(t, suite.MaintenanceTimeout, func() error { return check(t, s, want, args...) })
}
