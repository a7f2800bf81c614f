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
	for _, test := range list {
		if isAsked() || slices.Contains(core(), test.Name) || test.isOwnOf(chapter) {
			selected = append(selected, test)
		} else {
			leftOut = append(leftOut, test)
		}
	}
	return selected, leftOut
}

// isAsked reports whether a flag asks for more than the core tests and those of the chapter's own idea.
func isAsked() bool {
	return isSet("all") || isSet("tls") || IsLong() || isExternal() || flag.Lookup("test.run").Value.String() != ""
}

// isOwnOf reports whether the test belongs to a chapter's own idea: it checks a promise of the lesson, or it is a
// quick test that this chapter is the first or the last to pass. A test with a store to itself is never quick.
func (test Test) isOwnOf(chapter int) bool {
	isQuick := test.Needs == Shared && !slices.Contains(slow(), test.Name)
	return slices.Contains(promises()[chapter], test.Name) ||
		isQuick && (test.chapters.since == chapter || test.chapters.until == chapter)
}

// Size returns how often a test repeats something, or how many bytes it sends: small in a run without flags, and
// otherwise, or in CI, full.
func Size(small, full int) int {
	if isAsked() {
		return full
	}
	return ci.Size(small, full)
}

// core returns the tests that every chapter runs, to show that the earlier ideas still work.
func core() []string {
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

// promises returns, for each chapter, the tests of what its lesson promises. Tests that begin with Test are unit tests,
// which `go test ./vN/...` runs anyway. All must pass on a very busy machine.
func promises() map[int][]string {
	return map[int][]string{
		1: {
			"OverwriteWhileReading", "BodyCutShortKeepsOld", // a reader sees the old object or the new one
			"KillInMidPut", "Restart", "StopFinishesRequests", // an acknowledged object survives the process
			"FsyncBeforeAnswer", // and a power cut
		},
		2: {
			"Locate", "LocateUnknown", "EitherAPIService", // any API service finds the holder by asking
			"AllDataServicesAreUsed", // a data service needs no introduction
			"DataServiceKilled",      // 404 once it counts as dead; TestSilentHolder has the 503 before that
			"BrokerRestart",          // everybody needs only the broker's address
		},
		3: {
			"Versions", "OldVersions", "DeleteObject", // each PUT and DELETE is a version, and old ones stay
			"ConcurrentVersions", "PutIfVersion", // of two writers, one gets the number
			"BodyCutShort", "ElasticsearchRestart", // first the bytes, then the metadata
		},
		4: {
			"WrongBody", "UploadInTwoPhases", "APIServiceKilledInMidPut", // nothing is stored before it is verified
			"EqualContentIsStoredOnce", "EqualContentMeets", // equal content is stored once
			"WrongBodyOfStoredContent", "StoredContentMustBeSentAgain", // but a hash alone gets nobody the bytes
			"CorruptFile", // a corrupt file gives an error or an incomplete download
		},
		5: {
			"SixShards", "SizesAroundStripes", // six shards on six data services, in one and a half times the space
			"TwoDataServicesDown", "ThreeDataServicesDown", // any two may be down, but not three
			"DataServicesKilledInMidPut",                       // a PUT needs five shards, and the sixth is repaired later
			"TwoShardsMissing", "DamagedShards", "SpreadAgain", // a GET repairs what it runs into
		},
		6: {
			"Ranges",                            // a client reads the rest of a file
			"UploadInPieces", "UploadBreaksOff", // an upload continues where it broke off
			"APIServiceKilledInMidPatch",             // through any API service
			"TwoPatchesAtOnce", "OldConnectionLoses", // of two writers, one wins
			"FsyncBeforeOffset", "OffsetNeedsShards", // an offset is never taken back
		},
		7: {
			"TextTakesAQuarter", "CompressionIsInvisible", // text shrinks, and photos do not grow; TestSampleDecides
			"Ranges",        // ranges still work; TestRangeReadsOnlyItsStripes
			"OtherEncoding", // a stored object keeps its encoding
		},
		8: {
			"OrphansGo",                         // only what no name refers to is removed
			"ClaimedContentStays",               // a claim wins; TestUseAfterDecision, TestClaimEnds, TestClocksComeFirst
			"StubsRemember",                     // a stub explains an orphan; TestTooManyUnexpected, TestDoubtRemovesNothing
			"ThreeDisksReplaced", "ScanRepairs", // damage is found before a reader finds it
		},
		9: {
			"SmallObjectTakesOneRequestAShard",           // an API service guesses the homes
			"SmallObjectsElsewhere", "SmallObjectForged", // and falls back if the guess is wrong
			"TinyObjectsTwoDown",      // a tiny object has three copies
			"FilesGoThroughTheKernel", // large objects are not copied
		},
		10: {
			"S3Objects", "NativeAPINeedsAccount", // requests are signed; TestChangedByte, TestTime
			"S3Listing", "S3ManyFolders", // a listing shows every write, and a folder takes one step; TestSharedCall
			"S3Multipart",                  // parts come in any order
			"S3Put", "S3ConditionalWrites", // If-None-Match is a lock
		},
		11: {
			"SmallObjectTakesOneRequestAShard", // a request asks only the homes, whatever the size
			"OnlyWhatMustMoves",                // shards move only to a new data service; TestSimulation
			"CorruptShardsMove",                // copy first, remove later; a retired data service becomes empty
			"PutsWhileTheMapIsOld",             // an old map is harmless; TestLeaving has racks, TestDeadAge reboots
		},
	}
}

// slow returns tests that take much time or memory.
func slow() []string {
	return append(waiting(), "StrangersAreRefused", "ConditionalWrites", "LinearizableVersions",
		"EveryByteOfEveryTwoShards", "CorruptionInDifferentStripes", "RangesAroundStripes", "TinyPatches",
		"UploadInTinyPieces", "UploadOfSeveralPieces", "TablesCorrupt", "ScanMakesOneEncoding",
		"S3GetsDuringDeletions")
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
