// Package growth tests chapter 11 and later ones: it adds data services to a store, and takes them away. A chapter runs
// these tests with the suite.
package growth

import (
	"slices"

	"gostore/tests/suite"
)

// Tests lists the tests. The linter reports an unlisted test as unused.
func Tests() []suite.Test {
	return slices.Concat(suite.Since(11, moveTests()), suite.Since(12, productTests()))
}

func moveTests() []suite.Test {
	return []suite.Test{
		{Name: "StoreGrows", Run: storeGrows, Needs: suite.Alone | suite.OwnStore | suite.Simulated},
		{Name: "StoreGrowsInChaos", Run: storeGrowsInChaos, Needs: suite.Alone | suite.OwnStore | suite.Simulated},
		{Name: "OnlyWhatMustMoves", Run: onlyWhatMustMoves, Needs: suite.OwnStore | suite.Simulated},
		{Name: "CorruptShardsMove", Run: corruptShardsMove, Needs: suite.OwnStore | suite.Simulated},
		{Name: "RetiringIsCanceled", Run: retiringIsCanceled, Needs: suite.OwnStore | suite.Simulated},
		{Name: "DiskKeepsItsSlots", Run: diskKeepsItsSlots, Needs: suite.OwnStore | suite.Simulated},
		{Name: "RacksAreNamed", Run: racksAreNamed, Needs: suite.OwnStore | suite.Simulated},
		{Name: "MoveRate", Run: moveRate, Needs: suite.OwnStore | suite.Simulated},
		{Name: "RepairInterruptsMoves", Run: repairInterruptsMoves, Needs: suite.OwnStore | suite.Simulated},
		{Name: "OneDiskJoinsFullStore", Run: oneDiskJoinsFullStore, Needs: suite.OwnStore},
		{Name: "FourDisksJoinFullStore", Run: fourDisksJoinFullStore, Needs: suite.OwnStore},
		{Name: "DownloadDuringMove", Run: downloadDuringMove, Needs: suite.OwnStore | suite.Simulated},
		{Name: "OldCopyHidesNoLoss", Run: oldCopyHidesNoLoss, Needs: suite.OwnStore | suite.Simulated},
		{Name: "PutsWhileTheMapIsOld", Run: putsWhileTheMapIsOld, Needs: suite.OwnStore | suite.Simulated},
		{Name: "SurplusGoesWithoutHomes", Run: surplusGoesWithoutHomes, Needs: suite.OwnStore | suite.Simulated},
		{Name: "ThreeShardsInOneRack", Run: threeShardsInOneRack, Needs: suite.OwnStore | suite.Simulated},
		{Name: "TwoMachinesTakeEveryObject", Run: twoMachinesTakeEveryObject, Needs: suite.OwnStore | suite.Simulated},
		{Name: "DeadMachineStopsNoObject", Run: deadMachineStopsNoObject, Needs: suite.OwnStore | suite.Simulated},
		{Name: "EmptyStoreNeedsItsMachines", Run: emptyStoreNeedsItsMachines, Needs: suite.OwnStore | suite.Simulated},
		{Name: "InterruptedMovesEnd", Run: interruptedMovesEnd, Needs: suite.OwnStore | suite.Simulated},
		{Name: "ReadOnlyDiskRetires", Run: readOnlyDiskRetires, Needs: suite.OwnStore},
		{Name: "LostBlobOnRetiringDisk", Run: lostBlobOnRetiringDisk, Needs: suite.OwnStore | suite.Simulated},
		{Name: "SilentMembersAreNoLoss", Run: silentMembersAreNoLoss, Needs: suite.OwnStore | suite.Simulated},
		{Name: "OtherShardsMoveOn", Run: otherShardsMoveOn, Needs: suite.OwnStore},
		{Name: "CorruptNewCopies", Run: corruptNewCopies, Needs: suite.OwnStore | suite.Simulated},
		{Name: "EmptyDisksWait", Run: emptyDisksWait, Needs: suite.OwnStore | suite.Simulated},
		{Name: "DiskOfAnotherStore", Run: diskOfAnotherStore, Needs: suite.OwnStore | suite.Simulated},
		{Name: "BadGrowthSettings", Run: badGrowthSettings, Needs: suite.Exclusive},
	}
}

func productTests() []suite.Test {
	return []suite.Test{
		{Name: "HostsBecomeDomains", Run: hostsBecomeDomains, Needs: suite.OwnStore | suite.Simulated},
		{Name: "HostOfEachDisk", Run: hostOfEachDisk, Needs: suite.OwnStore | suite.Simulated},
		{Name: "DomainBeatsHost", Run: domainBeatsHost, Needs: suite.OwnStore | suite.Simulated},
		{Name: "OneHost", Run: oneHost, Needs: suite.OwnStore | suite.Simulated},
		{Name: "TwoHosts", Run: twoHosts, Needs: suite.OwnStore | suite.Simulated},
		{Name: "UnevenHosts", Run: unevenHosts, Needs: suite.OwnStore | suite.Simulated},
		{Name: "InflatedWeightsMoveNothing", Run: inflatedWeightsMoveNothing, Needs: suite.OwnStore},
	}
}
