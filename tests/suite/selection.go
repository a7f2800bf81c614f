package suite

import (
	"flag"
	"path/filepath"
	"slices"
	"testing"

	"gostore/tools/ci"
)

// selectTests splits the tests of a chapter into those that run and those that are left out.
func selectTests(chapter int, list []Test) (selected, leftOut []Test) {
	if wantsWholeSuite() {
		return list, nil
	}

	for _, test := range list {
		if slices.Contains(coreTests(), test.Name) || test.belongsToIdeaOf(chapter) {
			selected = append(selected, test)
		} else {
			leftOut = append(leftOut, test)
		}
	}
	return selected, leftOut
}

// wantsWholeSuite reports whether a flag asks for more than the core tests and those of the
// chapter's own idea.
func wantsWholeSuite() bool {
	if flag.Lookup("test.run").Value.String() != "" {
		return true // -run may name any test
	}
	if isExternal() {
		return true
	}
	return isFlagSet("all") || isFlagSet("tls") || IsLong()
}

// belongsToIdeaOf reports whether the test belongs to a chapter's own idea: it checks a promise of
// the lesson, or it is a quick test that this chapter is the first or the last to pass. A test with
// a store to itself is never quick.
func (test Test) belongsToIdeaOf(chapter int) bool {
	if slices.Contains(promises()[chapter], test.Name) {
		return true
	}

	isQuick := test.Needs == Shared && !slices.Contains(slowTests(), test.Name)
	isFirstOrLast := test.chapters.since == chapter || test.chapters.until == chapter
	return isQuick && isFirstOrLast
}

// Size returns how often a test repeats something, or how many bytes it sends: small in a run
// without flags, and otherwise, or in CI, full.
func Size(small, full int) int {
	if wantsWholeSuite() {
		return full
	}
	return ci.Size(small, full)
}

// coreTests returns the tests that every chapter runs, to show that the earlier ideas still work.
func coreTests() []string {
	return []string{
		"PutThenGet", "Overwrite", "GoodNames", "BadNames", "BodyCutShort", // from chapter 1 on
		"Restart", "KillInMidPut", "FsyncBeforeAnswer",
		"EitherAPIService", "BrokerRestart", // 2
		"Versions", "ConcurrentVersions", "DeleteObject", // 3
		"WrongBody", "EqualContentAtOnce", // 4
		"SixShards", "TwoShardsMissing", // 5
		"Ranges", "UploadInPieces", "UploadBreaksOff", // 6
		"TextTakesAQuarter", "OtherEncoding", // 7
		"OrphansGo",         // 8
		"SmallObjectForged", // 9
		"S3Put",             // 10
	}
}

// promises returns, for each chapter, the tests of what its lesson promises. Tests that begin with
// Test are unit tests, which `go test ./vN/...` runs anyway. All must pass on a very busy machine.
func promises() map[int][]string {
	return map[int][]string{
		1: {
			// A reader sees the old object or the new one.
			"OverwriteWhileReading", "BodyCutShortKeepsOld",
			// An acknowledged object survives the process, and a power cut.
			"KillInMidPut", "Restart", "StopFinishesRequests", "FsyncBeforeAnswer",
		},
		2: {
			// Any API service finds the holder by asking.
			"Locate", "LocateUnknown", "EitherAPIService",
			// A service needs only the broker's address, and no introduction.
			"AllDataServicesAreUsed", "BrokerRestart",
			// A dead one's objects get a 404. TestSilentHolder has the 503 before it counts as dead.
			"DataServiceKilled",
		},
		3: {
			// Each PUT and DELETE is a version, and old ones stay.
			"Versions", "OldVersions", "DeleteObject",
			// Of two writers, one gets the number.
			"ConcurrentVersions", "PutIfVersion",
			// First the bytes, then the metadata.
			"BodyCutShort", "ElasticsearchRestart",
		},
		4: {
			// Nothing is stored before it is verified.
			"WrongBody", "UploadInTwoPhases", "APIServiceKilledInMidPut",
			// Equal content is stored once, but a hash alone does not get a client the bytes.
			"EqualContentIsStoredOnce", "EqualContentMeets", "WrongBodyOfStoredContent", "StoredContentMustBeSentAgain",
			// A corrupt file gives an error or an incomplete download.
			"CorruptFile",
		},
		5: {
			// Six shards on six data services take one and a half times the space.
			"SixShards", "SizesAroundStripes",
			// Any two may be down, but not three.
			"TwoDataServicesDown", "ThreeDataServicesDown",
			// A PUT needs five shards, and the sixth is repaired later.
			"DataServicesKilledInMidPut",
			// A GET repairs what it runs into.
			"TwoShardsMissing", "DamagedShards", "SpreadAgain",
		},
		6: {
			// A client reads the rest of a file.
			"Ranges",
			// An upload continues where it broke off, through any API service.
			"UploadInPieces", "UploadBreaksOff", "APIServiceKilledInMidPatch",
			// Of two writers, one wins.
			"TwoPatchesAtOnce", "OldConnectionLoses",
			// An offset is never taken back.
			"FsyncBeforeOffset", "OffsetNeedsShards",
		},
		7: {
			// Text shrinks, and photos do not grow. Also TestSampleDecides.
			"TextTakesAQuarter", "CompressionIsInvisible",
			// Ranges still work, and a stored object keeps its encoding. Also TestRangeReadsOnlyItsStripes.
			"Ranges", "OtherEncoding",
		},
		8: {
			// Only what no name refers to is removed.
			"OrphansGo",
			// A lease wins. Also TestUseAfterDecision, TestLeaseEnds and TestClocksComeFirst.
			"LeasedContentStays",
			// A tombstone explains an orphan. Also TestTooManyUnexpected and TestDoubtRemovesNothing.
			"TombstonesRemember",
			// Damage is found before a reader finds it.
			"ThreeDisksReplaced", "ScanRepairs",
		},
		9: {
			// An API service guesses the homes, and falls back if the guess is wrong.
			"SmallObjectTakesOneRequestAShard", "SmallObjectsElsewhere", "SmallObjectForged",
			// A tiny object has three copies.
			"TinyObjectsTwoDown",
			// Large objects are not copied.
			"FilesGoThroughTheKernel",
		},
		10: {
			// Requests are signed. Also TestChangedByte and TestTime.
			"S3Objects", "NativeAPINeedsAccount",
			// A listing shows every write, and a folder takes one step. Also TestSharedCall.
			"S3Listing", "S3ManyFolders",
			// Parts come in any order, and If-None-Match is a lock.
			"S3Multipart", "S3Put", "S3ConditionalWrites",
		},
		11: {
			// A request asks only the homes, whatever the size.
			"SmallObjectTakesOneRequestAShard",
			// Shards move only to a new data service. Also TestSimulation.
			"OnlyWhatMustMoves",
			// Copy first, remove later. A retired data service becomes empty.
			"CorruptShardsMove",
			// An old map is harmless. TestLeaving has the racks, and TestDeadAge the reboots.
			"PutsWhileTheMapIsOld",
		},
		12: {
			// The disks alone are enough, even four of six. Also TestSimulation.
			"MetadataAndTwoDisksLost",
			// The journal wins over a snapshot, and later writes are kept.
			"JournalBeatsSnapshot",
		},
	}
}

// slowTests returns tests that take much time or memory.
func slowTests() []string {
	return append(waitingTests(), "StrangersAreRefused", "ConditionalWrites", "LinearizableVersions",
		"EveryByteOfEveryTwoShards", "CorruptionInDifferentStripes", "RangesAroundStripes", "TinyPatches",
		"UploadInTinyPieces", "UploadOfSeveralPieces", "TablesCorrupt", "ScanMakesOneEncoding",
		"S3GetsDuringDeletions", "RunMainFile")
}

// skipLeftOut reports tests as skipped, each with the command that runs it.
func skipLeftOut(t *testing.T, tests []Test) {
	for _, test := range tests {
		name := test.Name
		switch test.Needs {
		case Shared:
			name = "shared/" + name
		case Alone:
			name = "alone/" + name
		}
		t.Run(name, func(t *testing.T) {
			t.Skipf("needs -all, or: go test ./%s -run %s", filepath.Base(workingDir(t)), t.Name())
		})
	}
}
