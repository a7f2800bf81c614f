// Package growth tests chapter 11 and later ones: it adds data services to a store, and takes them away. A chapter runs
// these tests with the suite.
package growth

import "gostore/tests/suite"

// Tests lists the tests. The linter reports an unlisted test as unused.
func Tests() []suite.Test {
	return suite.Since(11, []suite.Test{
		{Name: "StoreGrows", Run: storeGrows, Needs: suite.Alone},
		{Name: "StoreGrowsInChaos", Run: storeGrowsInChaos, Needs: suite.Alone},
		{Name: "OnlyWhatMustMoves", Run: onlyWhatMustMoves, Needs: suite.Exclusive},
		{Name: "CorruptShardsMove", Run: corruptShardsMove, Needs: suite.Exclusive},
		{Name: "RetiringIsCanceled", Run: retiringIsCanceled, Needs: suite.Exclusive},
		{Name: "DiskKeepsItsSlots", Run: diskKeepsItsSlots, Needs: suite.Exclusive},
		{Name: "RacksAreNamed", Run: racksAreNamed, Needs: suite.Exclusive},
		{Name: "MoveRate", Run: moveRate, Needs: suite.Exclusive},
		{Name: "RepairInterruptsMoves", Run: repairInterruptsMoves, Needs: suite.Exclusive},
		{Name: "OneDiskJoinsFullStore", Run: oneDiskJoinsFullStore, Needs: suite.Exclusive},
		{Name: "FourDisksJoinFullStore", Run: fourDisksJoinFullStore, Needs: suite.Exclusive},
		{Name: "DownloadDuringMove", Run: downloadDuringMove, Needs: suite.Exclusive},
		{Name: "OldCopyHidesNoLoss", Run: oldCopyHidesNoLoss, Needs: suite.Exclusive},
		{Name: "PutsWhileTheMapIsOld", Run: putsWhileTheMapIsOld, Needs: suite.Exclusive},
		{Name: "SurplusGoesWithoutHomes", Run: surplusGoesWithoutHomes, Needs: suite.Exclusive},
		{Name: "ThreeShardsInOneRack", Run: threeShardsInOneRack, Needs: suite.Exclusive},
		{Name: "InterruptedMovesEnd", Run: interruptedMovesEnd, Needs: suite.Exclusive},
		{Name: "ReadOnlyDiskRetires", Run: readOnlyDiskRetires, Needs: suite.Exclusive},
		{Name: "LostBlobOnRetiringDisk", Run: lostBlobOnRetiringDisk, Needs: suite.Exclusive},
		{Name: "SilentMembersAreNoLoss", Run: silentMembersAreNoLoss, Needs: suite.Exclusive},
		{Name: "OtherShardsMoveOn", Run: otherShardsMoveOn, Needs: suite.Exclusive},
		{Name: "CorruptNewCopies", Run: corruptNewCopies, Needs: suite.Exclusive},
		{Name: "EmptyDisksWait", Run: emptyDisksWait, Needs: suite.Exclusive},
		{Name: "DiskOfAnotherStore", Run: diskOfAnotherStore, Needs: suite.Exclusive},
		{Name: "BadGrowthSettings", Run: badGrowthSettings, Needs: suite.Exclusive},
	})
}
