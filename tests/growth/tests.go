// Package growth tests chapter 11 and later ones: it adds data services to a store, and takes them away. A chapter runs
// these tests with the suite.
package growth

import "gostore/tests/suite"

// Tests lists the tests. The linter reports an unlisted test as unused.
func Tests() []suite.Test {
	return suite.Since(11, []suite.Test{
		{Name: "StoreGrows", Run: storeGrows, Needs: suite.Alone | suite.OwnStore},
		{Name: "StoreGrowsInChaos", Run: storeGrowsInChaos, Needs: suite.Alone | suite.OwnStore},
		{Name: "OnlyWhatMustMoves", Run: onlyWhatMustMoves, Needs: suite.OwnStore},
		{Name: "CorruptShardsMove", Run: corruptShardsMove, Needs: suite.OwnStore},
		{Name: "RetiringIsCanceled", Run: retiringIsCanceled, Needs: suite.OwnStore},
		{Name: "DiskKeepsItsSlots", Run: diskKeepsItsSlots, Needs: suite.OwnStore},
		{Name: "RacksAreNamed", Run: racksAreNamed, Needs: suite.OwnStore},
		{Name: "MoveRate", Run: moveRate, Needs: suite.OwnStore},
		{Name: "RepairInterruptsMoves", Run: repairInterruptsMoves, Needs: suite.OwnStore},
		{Name: "OneDiskJoinsFullStore", Run: oneDiskJoinsFullStore, Needs: suite.OwnStore},
		{Name: "FourDisksJoinFullStore", Run: fourDisksJoinFullStore, Needs: suite.OwnStore},
		{Name: "DownloadDuringMove", Run: downloadDuringMove, Needs: suite.OwnStore},
		{Name: "OldCopyHidesNoLoss", Run: oldCopyHidesNoLoss, Needs: suite.OwnStore},
		{Name: "PutsWhileTheMapIsOld", Run: putsWhileTheMapIsOld, Needs: suite.OwnStore},
		{Name: "SurplusGoesWithoutHomes", Run: surplusGoesWithoutHomes, Needs: suite.OwnStore},
		{Name: "ThreeShardsInOneRack", Run: threeShardsInOneRack, Needs: suite.OwnStore},
		{Name: "InterruptedMovesEnd", Run: interruptedMovesEnd, Needs: suite.OwnStore},
		{Name: "ReadOnlyDiskRetires", Run: readOnlyDiskRetires, Needs: suite.OwnStore},
		{Name: "LostBlobOnRetiringDisk", Run: lostBlobOnRetiringDisk, Needs: suite.OwnStore},
		{Name: "SilentMembersAreNoLoss", Run: silentMembersAreNoLoss, Needs: suite.OwnStore},
		{Name: "OtherShardsMoveOn", Run: otherShardsMoveOn, Needs: suite.OwnStore},
		{Name: "CorruptNewCopies", Run: corruptNewCopies, Needs: suite.OwnStore},
		{Name: "EmptyDisksWait", Run: emptyDisksWait, Needs: suite.OwnStore},
		{Name: "DiskOfAnotherStore", Run: diskOfAnotherStore, Needs: suite.OwnStore},
		{Name: "BadGrowthSettings", Run: badGrowthSettings, Needs: suite.Exclusive},
	})
}
