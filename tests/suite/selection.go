package suite

import (
	"flag"
	"slices"
	"testing"

	"gostore/tools/ci"
	"gostore/tools/locale"
)

// isSelected reports whether the flags let a chapter run this test.
func (test Test) isSelected(chapter int) bool {
	if test.Needs != Shared && (testing.Short() || isExternal()) {
		return false // it needs a store to itself
	}
	return wantsWholeSuite() || test.runsByDefault(chapter)
}

// runsByDefault reports whether a chapter runs this test without flags.
func (test Test) runsByDefault(chapter int) bool {
	_, madeIn := promiseOf(test.Name, chapter)
	return madeIn == chapter || slices.Contains(coreTests(), test.Name)
}

// howToRunAll says how to run the tests that are not selected.
func howToRunAll() string {
	const flags = "-all -timeout 1h"
	switch {
	case isExternal():
		return locale.Say("remove -api, and add %s", "去掉 -api，再加上 %s", flags)
	case testing.Short():
		return locale.Say("remove -short, and add %s", "去掉 -short，再加上 %s", flags)
	}
	return locale.Say("add %s", "加上 %s", flags)
}

// wantsWholeSuite reports whether a flag asks for more than the core tests and those of the
// chapter's promises.
func wantsWholeSuite() bool {
	if flag.Lookup("test.run").Value.String() != "" {
		return true // -run may name any test
	}
	if isExternal() {
		return true
	}
	return isFlagSet("all") || isFlagSet("tls") || IsLong() || IsServer()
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
		"Ranges", "UploadInPieces", "ShortPiecesAreMerged", "UploadBreaksOff", // 6
		"TextTakesAQuarter", "OtherEncoding", // 7
		"OrphansGo",         // 8
		"SmallObjectForged", // 9
		"S3Put",             // 10
	}
}
