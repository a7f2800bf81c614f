// Package admin tests the operator's command of chapter 12, except for recovery. A chapter runs these tests with the
// suite.
package admin

import (
	"fmt"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// Tests lists the tests. The linter reports an unlisted test as unused.
func Tests() []suite.Test {
	return suite.Since(12, []suite.Test{
		{Name: "ProgramsPrintVersion", Run: programsPrintVersion, Needs: suite.Shared},
		{Name: "AdminSeesFailures", Run: adminSeesFailures, Needs: suite.OwnStore | suite.Simulated},
		{Name: "AdminSeesFullDisks", Run: adminSeesFullDisks, Needs: suite.OwnStore},
		{Name: "StopSeesCrowdedDomain", Run: stopSeesCrowdedDomain, Needs: suite.OwnStore},
		{Name: "StopCountsAfterQuestion", Run: stopCountsAfterQuestion, Needs: suite.OwnStore | suite.Simulated},
		{Name: "StopWaitsForSlowCount", Run: stopWaitsForSlowCount, Needs: suite.OwnStore | suite.Simulated},
		{Name: "UnreadableDirectoryAtStart", Run: unreadableDirectoryAtStart, Needs: suite.OwnStore},
		{Name: "UnreadableDiskRetires", Run: unreadableDiskRetires, Needs: suite.OwnStore | suite.Simulated},
		{Name: "UnreadableIsNotLost", Run: unreadableIsNotLost, Needs: suite.OwnStore | suite.Simulated},
		{Name: "AdminListsLeastSafe", Run: adminListsLeastSafe, Needs: suite.OwnStore | suite.Simulated},
		{Name: "LostObjectReturns", Run: lostObjectReturns, Needs: suite.OwnStore | suite.Simulated},
		{Name: "RepairAnyCut", Run: repairAnyCut, Needs: suite.OwnStore | suite.Simulated},
		{Name: "RepairRefuses", Run: repairRefuses, Needs: suite.OwnStore | suite.Simulated},
		{Name: "RepairEndsLoss", Run: repairEndsLoss, Needs: suite.OwnStore | suite.Simulated},
		{Name: "RepairWithFourDisks", Run: repairWithFourDisks, Needs: suite.OwnStore | suite.Simulated},
		{Name: "RepairOnFullDisks", Run: repairOnFullDisks, Needs: suite.OwnStore},
		{Name: "StatusSeesAPIServices", Run: statusSeesAPIServices, Needs: suite.OwnStore | suite.Simulated},
		{Name: "StatusSeesServerErrors", Run: statusSeesServerErrors, Needs: suite.OwnStore | suite.Simulated},
		{Name: "StatusSeesFailedWrites", Run: statusSeesFailedWrites, Needs: suite.OwnStore},
		{Name: "StatusSeesFailedReads", Run: statusSeesFailedReads, Needs: suite.OwnStore | suite.Simulated},
		{Name: "StatusSeesFailedRepair", Run: statusSeesFailedRepair, Needs: suite.OwnStore},
		{Name: "StatusSeesDegradedWrites", Run: statusSeesDegradedWrites, Needs: suite.OwnStore},
		{Name: "AdminSeesDeadNodes", Run: adminSeesDeadNodes, Needs: suite.OwnStore | suite.Simulated},
		{Name: "AdminSeesUnlistedNodes", Run: adminSeesUnlistedNodes, Needs: suite.OwnStore | suite.Simulated},
		{Name: "AdminSeesBlockedIndex", Run: adminSeesBlockedIndex, Needs: suite.OwnStore | suite.Simulated},
		{Name: "StatusSeesUnsyncedIndex", Run: statusSeesUnsyncedIndex, Needs: suite.OwnStore | suite.Simulated},
		{Name: "AdminSeesAlarm", Run: adminSeesAlarm, Needs: suite.OwnServers | suite.OwnStore | suite.Simulated},
		{Name: "AdminNamesRecover", Run: adminNamesRecover, Needs: suite.OwnStore | suite.Simulated},
		{Name: "StatusListsChecks", Run: statusListsChecks, Needs: suite.OwnStore | suite.Simulated},
		{Name: "StatusSeesRefusedWrites", Run: statusSeesRefusedWrites, Needs: suite.OwnStore},
		{Name: "StatusSeesOverdueScan", Run: statusSeesOverdueScan, Needs: suite.OwnStore | suite.Simulated},
		{Name: "StatusSeesCrashes", Run: statusSeesCrashes, Needs: suite.OwnStore | suite.Simulated},
		{Name: "StatusWarnsOfCertificates", Run: statusWarnsOfCertificates, Needs: suite.OwnStore},
		{Name: "AnyCAServesClients", Run: anyCAServesClients, Needs: suite.OwnStore},
		{Name: "KeyClosesPorts", Run: keyClosesPorts, Needs: suite.OwnStore | suite.Simulated},
		{Name: "KeyChangesInTurn", Run: keyChangesInTurn, Needs: suite.OwnStore | suite.Simulated},
		{Name: "ServersDemandKey", Run: serversDemandKey, Needs: suite.OwnStore},
		{Name: "StatusWarnsOfSpace", Run: statusWarnsOfSpace, Needs: suite.OwnStore},
		{Name: "ClockJumpsAhead", Run: clockJumpsAhead, Needs: suite.OwnStore},
		{Name: "BootWithWrongDate", Run: bootWithWrongDate, Needs: suite.OwnStore},
		{Name: "ClockJumpKeepsQuarantine", Run: clockJumpKeepsQuarantine, Needs: suite.OwnStore},
		{Name: "OneMachineHasWrongClock", Run: oneMachineHasWrongClock, Needs: suite.OwnStore},
		{Name: "StatusAfterPowerFailure", Run: statusAfterPowerFailure, Needs: suite.OwnStore | suite.Simulated},
		{Name: "AdminCountsUsage", Run: adminCountsUsage, Needs: suite.OwnStore | suite.Simulated},
		{Name: "UsageMeasuresDisks", Run: usageMeasuresDisks, Needs: suite.OwnStore | suite.Simulated},
		{Name: "AdminChangesAreLogged", Run: adminChangesAreLogged, Needs: suite.OwnStore | suite.Simulated},
		{Name: "AdminRecordsWait", Run: adminRecordsWait, Needs: suite.OwnStore | suite.Simulated},
		{Name: "AdminPauses", Run: adminPauses, Needs: suite.OwnStore | suite.Simulated},
		{Name: "AdminPausesTwoPrograms", Run: adminPausesTwoPrograms, Needs: suite.OwnStore | suite.Simulated},
		{Name: "SettingsTakeUnits", Run: settingsTakeUnits, Needs: suite.OwnStore | suite.Simulated},
		{Name: "DaysAreDecimal", Run: daysAreDecimal, Needs: suite.OwnStore | suite.Simulated},
		{Name: "RewindTakesPrintedTimes", Run: rewindTakesPrintedTimes, Needs: suite.OwnStore | suite.Simulated},
		{Name: "SecretsComeFromFiles", Run: secretsComeFromFiles, Needs: suite.OwnStore | suite.Simulated},
		{Name: "CertificatesAreCopiedAsText", Run: certificatesAreCopiedAsText, Needs: suite.Shared},
		{Name: "WritesGoHome", Run: writesGoHome, Needs: suite.OwnStore | suite.Simulated},
		{Name: "MachinesRestartInTurn", Run: machinesRestartInTurn, Needs: suite.OwnStore | suite.Simulated},
		{Name: "StandbyTakesOver", Run: standbyTakesOver, Needs: suite.OwnStore | suite.Simulated},
		{Name: "CutOffHolderHandsOver", Run: cutOffHolderHandsOver, Needs: suite.OwnStore | suite.Simulated},
		{Name: "HolderKeepsRenewing", Run: holderKeepsRenewing, Needs: suite.OwnStore},
		{Name: "RewindBringsBack", Run: rewindBringsBack, Needs: suite.OwnStore | suite.Simulated},
		{Name: "RewindRefuses", Run: rewindRefuses, Needs: suite.OwnStore | suite.Simulated},
		{Name: "RewindNamesDoubts", Run: rewindNamesDoubts, Needs: suite.OwnStore | suite.Simulated},
		{Name: "RewindKnowsRemovals", Run: rewindKnowsRemovals, Needs: suite.OwnStore | suite.Simulated},
		{Name: "RewindSparesFormerBucket", Run: rewindSparesFormerBucket, Needs: suite.OwnStore | suite.Simulated},
		{Name: "RewindKeepsLocks", Run: rewindKeepsLocks, Needs: suite.OwnStore | suite.Simulated},
		{Name: "RewindBesideRules", Run: rewindBesideRules, Needs: suite.OwnStore | suite.Simulated},
		{Name: "RewindBesideKeepVersions", Run: rewindBesideKeepVersions, Needs: suite.OwnStore | suite.Simulated},
		{Name: "RewindBesideWriter", Run: rewindBesideWriter, Needs: suite.OwnStore | suite.Simulated},
		{Name: "RewindIsInterrupted", Run: rewindIsInterrupted, Needs: suite.OwnStore | suite.Simulated},
		{Name: "RewindModel", Run: rewindModel, Needs: suite.OwnStore | suite.Simulated},
		{Name: "ExtendWeakensNoLock", Run: extendWeakensNoLock, Needs: suite.OwnStore | suite.Simulated},
		{Name: "ExtendReports", Run: extendReports, Needs: suite.OwnStore | suite.Simulated},
		{Name: "ExtendBesideClient", Run: extendBesideClient, Needs: suite.OwnStore | suite.Simulated},
		{Name: "RewindAndExtendCheckStore", Run: rewindAndExtendCheckStore, Needs: suite.OwnStore | suite.Simulated},
		{Name: "RewindAndExtendLongestList", Run: rewindAndExtendLongestList, Needs: suite.OwnStore},
		{Name: "RewindAndExtendManyKeys", Run: rewindAndExtendManyKeys, Needs: suite.OwnStore | suite.Alone},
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
	out, err := s.Cluster.Admin(t.Context(), args...).CombinedOutput()
	if cluster.ExitCode(err) != want.code || !regexp.MustCompile(want.output).Match(out) {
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
