// Package journal tests that chapter 12 can rebuild its index from the disks. The tests use both
// APIs, and take their S3 client from package s3. The chapter runs them with the suite:
//
//	go test ./v12 -run TestChapter/MetadataAndTwoDisksLost
package journal

import "gostore/tests/suite"

// Tests lists the tests. The linter reports an unlisted test as unused.
func Tests() []suite.Test {
	return suite.Since(12, []suite.Test{
		{Name: "MetadataAndTwoDisksLost", Run: metadataAndTwoDisksLost, Needs: suite.Exclusive},
		{Name: "QuotaSurvivesRecovery", Run: quotaSurvivesRecovery, Needs: suite.Exclusive},
		{Name: "RecoveryAfterSplit", Run: recoveryAfterSplit, Needs: suite.Exclusive},
		{Name: "SweepFollowsChanges", Run: sweepFollowsChanges, Needs: suite.Exclusive},
		{Name: "CheckpointIsKilled", Run: checkpointIsKilled, Needs: suite.Exclusive},
		{Name: "TwoJournalWriters", Run: twoJournalWriters, Needs: suite.Exclusive},
		{Name: "JournalBeatsSnapshot", Run: journalBeatsSnapshot, Needs: suite.Exclusive},
		{Name: "SnapshotFromBeforeRecovery", Run: snapshotFromBeforeRecovery, Needs: suite.Exclusive},
		{Name: "RecoveryAdmitsLoss", Run: recoveryAdmitsLoss, Needs: suite.Exclusive},
		{Name: "RollbackIsPrivate", Run: rollbackIsPrivate, Needs: suite.Exclusive},
		{Name: "AccountsAreRecovered", Run: accountsAreRecovered, Needs: suite.Exclusive},
		{Name: "AccountsInSnapshot", Run: accountsInSnapshot, Needs: suite.Exclusive},
		{Name: "AccountsAreUndeleted", Run: accountsAreUndeleted, Needs: suite.Exclusive},
		{Name: "ReturnToOldServer", Run: returnToOldServer, Needs: suite.Exclusive},
		{Name: "StoreMovesOnDuringRecovery", Run: storeMovesOnDuringRecovery, Needs: suite.Exclusive},
		{Name: "Undelete", Run: undelete, Needs: suite.Exclusive},
		{Name: "UndeleteKeepsNewer", Run: undeleteKeepsNewer, Needs: suite.Exclusive},
		{Name: "UndeleteAmongTombstones", Run: undeleteAmongTombstones, Needs: suite.Exclusive},
		{Name: "RollbackOnPurpose", Run: rollbackOnPurpose, Needs: suite.Exclusive},
		{Name: "ChoiceOfNewerIndex", Run: choiceOfNewerIndex, Needs: suite.Exclusive},
		{Name: "ChoiceOfOlderIndex", Run: choiceOfOlderIndex, Needs: suite.Exclusive},
		{Name: "ChoiceAfterLostWrites", Run: choiceAfterLostWrites, Needs: suite.Exclusive},
		{Name: "ChoiceWithLostSegment", Run: choiceWithLostSegment, Needs: suite.Exclusive},
		{Name: "RollbackFillsGaps", Run: rollbackFillsGaps, Needs: suite.Exclusive},
		{Name: "DisksHaveNewAddresses", Run: disksHaveNewAddresses, Needs: suite.Exclusive},
		{Name: "RehearsalChangesNothing", Run: rehearsalChangesNothing, Needs: suite.Exclusive},
		{Name: "JournalHasMovedOn", Run: journalHasMovedOn, Needs: suite.Exclusive},
		{Name: "OldServerIsRefused", Run: oldServerIsRefused, Needs: suite.Exclusive},
		{Name: "RestoreWithoutMaintenance", Run: restoreWithoutMaintenance, Needs: suite.Exclusive},
		{Name: "StaleCounterDoesNotLatch", Run: staleCounterDoesNotLatch, Needs: suite.Exclusive},
		{Name: "OneDiskIsWrong", Run: oneDiskIsWrong, Needs: suite.Exclusive},
		{Name: "EmptyElasticsearch", Run: emptyElasticsearch, Needs: suite.Exclusive},
		{Name: "InitialBucketsAwaitRecovery", Run: initialBucketsAwaitRecovery, Needs: suite.Exclusive},
		{Name: "StoreIsReplaced", Run: storeIsReplaced, Needs: suite.Exclusive},
		{Name: "RecoveryIsKilled", Run: recoveryIsKilled, Needs: suite.Exclusive},
		{Name: "TwoRecoveries", Run: twoRecoveries, Needs: suite.Exclusive},
		{Name: "SegmentsAreLost", Run: segmentsAreLost, Needs: suite.Exclusive},
		{Name: "VersionIDsAreNotReused", Run: versionIDsAreNotReused, Needs: suite.Exclusive},
		{Name: "ManyBucketsAreRecovered", Run: manyBucketsAreRecovered, Needs: suite.Exclusive},
		{Name: "LastRound", Run: lastRound, Needs: suite.Exclusive},
		{Name: "SegmentsAreAbsorbed", Run: segmentsAreAbsorbed, Needs: suite.Exclusive},
		{Name: "AbsorbingSegmentIsLost", Run: absorbingSegmentIsLost, Needs: suite.Exclusive},
		{Name: "ClientsCannotTouchSegments", Run: clientsCannotTouchSegments, Needs: suite.Exclusive},
		{Name: "JournalLooksAfterItself", Run: journalLooksAfterItself, Needs: suite.Exclusive},
		{Name: "LaterFormatIsRefused", Run: laterFormatIsRefused, Needs: suite.Exclusive},
		{Name: "LaterFormatStopsPass", Run: laterFormatStopsPass, Needs: suite.Exclusive},
		{Name: "LaterJournalIsRefused", Run: laterJournalIsRefused, Needs: suite.Exclusive},
		{Name: "RecoveryKeepsMeta", Run: recoveryKeepsMeta, Needs: suite.Exclusive},
		{Name: "JournalUsesReserve", Run: journalUsesReserve, Needs: suite.Exclusive},
		{Name: "ClientsLeaveReserve", Run: clientsLeaveReserve, Needs: suite.Exclusive},
		{Name: "RepairsUseHalfOfReserve", Run: repairsUseHalfOfReserve, Needs: suite.Exclusive},
		{Name: "CheckpointsUseHalfOfReserve", Run: checkpointsUseHalfOfReserve, Needs: suite.Exclusive},
		{Name: "FirstCheckpointWaitsForSpace", Run: firstCheckpointWaitsForSpace, Needs: suite.Exclusive},
	})
}
