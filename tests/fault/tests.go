// Package fault tests what a store must survive from chapter 5 on: killed and frozen services, corrupt and missing
// shards, slow, cut and silent networks, restarts of the broker and Elasticsearch, all of that under load, and
// objects much larger than memory. A chapter runs these tests with the suite:
//
//	go test ./v5 -all -timeout 1h      each test in its short form
//	go test ./v5 -long -timeout 2h     each in its long form; needs 20 GB of disk
//	go test ./v5 -run TestChapter/alone/MixedLoad -long
//
// Faults are injected by package cluster (processes), package gate (networks), package stack (the
// broker and Elasticsearch), and this package (files). To add a test, write a function of
// (*testing.T, *suite.Store) and list it in this file.
package fault

import (
	"slices"

	"gostore/tests/suite"
)

// Tests lists the tests. The linter reports an unlisted test as unused.
func Tests() []suite.Test {
	return slices.Concat(suite.Since(5, shardTests()), suite.Since(6, resumeTests()), suite.Since(8, maintenanceTests()))
}

// shardTests lists the tests for what chapter 5 adds.
func shardTests() []suite.Test {
	return []suite.Test{
		{Name: "TwoShardsMissing", Run: twoShardsMissing},
		{Name: "ThreeShardsMissing", Run: threeShardsMissing},
		{Name: "ShardsEndInMidGet", Run: shardsEndInMidGet},
		{Name: "MismatchedShard", Run: mismatchedShard},
		{Name: "TwoMismatchedShards", Run: twoMismatchedShards},
		{Name: "MismatchedShardIsNotMultiplied", Run: mismatchedShardIsNotMultiplied},
		{Name: "MismatchedShardIsFoundByPut", Run: mismatchedShardIsFoundByPut},
		{Name: "ParityIsCheckedByPut", Run: parityIsCheckedByPut},
		{Name: "ThreeShardsCorrupt", Run: threeShardsCorrupt},
		{Name: "EveryByteOfEveryTwoShards", Run: everyByteOfEveryTwoShards},
		{Name: "DamagedShards", Run: damagedShards},
		{Name: "CorruptionInDifferentStripes", Run: corruptionInDifferentStripes},
		{Name: "Network", Run: network, Needs: suite.OwnStore | suite.Simulated},
		{Name: "UnreadableShards", Run: unreadableShards},
		{Name: "SilentDataServices", Run: silentDataServices, Needs: suite.Alone | suite.OwnStore | suite.Simulated},
		{Name: "ThreeShardsReturn", Run: threeShardsReturn, Needs: suite.Exclusive | suite.Simulated},
		{Name: "TwoDataServicesDown", Run: twoDataServicesDown, Needs: suite.Exclusive | suite.Simulated},
		{Name: "ThreeDataServicesDown", Run: threeDataServicesDown, Needs: suite.Exclusive | suite.Simulated},
		{Name: "DataServicesDownInMidGet", Run: dataServicesDownInMidGet, Needs: suite.Exclusive | suite.Simulated},
		{Name: "LargeObject", Run: largeObject, Needs: suite.OwnStore},
		{Name: "RepairAvoidsFullDisk", Run: repairAvoidsFullDisk, Needs: suite.OwnStore},

		// Only a real kill leaves temporary files behind.
		{Name: "OneKilledInMidPut", Run: oneKilledInMidPut, Needs: suite.OwnStore},
		{Name: "TwoKilledInMidPut", Run: twoKilledInMidPut, Needs: suite.OwnStore},

		// The clients of these two never pause, so a simulated second costs more than a real one.
		{Name: "RollingRestart", Run: rollingRestart, Needs: suite.Alone | suite.OwnStore},
		{Name: "MixedLoad", Run: mixedLoad, Needs: suite.Alone | suite.OwnStore},
	}
}
