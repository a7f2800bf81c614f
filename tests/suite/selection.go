package suite

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/chapterdiff/step"
	"gostore/tools/ci"
	"gostore/tools/stack"
)

// core returns the tests that every chapter always runs.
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
		"OrphansGo", // 8
	}
}

// selectTests splits the tests of a chapter into those that run and those that are left out. The newest chapter and
// changed chapters run all tests. So does any chapter with -all, -long, -api or -run. Otherwise a chapter runs the core
// and the Shared tests that no later chapter runs. With the real servers (STACK=docker), which keep two processors
// busy, the newest and the changed chapters do the same.
func (b *build) selectTests(t *testing.T, list []Test) (selected, leftOut []Test) {
	asked := isSet("all") || IsLong() || isExternal() || flag.Lookup("test.run").Value.String() != ""
	onDocker := os.Getenv("STACK") == string(stack.Docker)
	if asked || !onDocker && (b.isNewest(t) || ci.Changed(fmt.Sprint("v", b.chapter))) {
		return list, nil
	}
	for _, test := range list {
		if test.chapters.until == b.chapter && test.Needs == Shared || slices.Contains(core(), test.Name) {
			selected = append(selected, test)
		} else {
			leftOut = append(leftOut, test)
		}
	}
	return selected, leftOut
}

func (b *build) isNewest(t *testing.T) bool {
	newest, err := step.Newest(filepath.Dir(workingDir(t)))
	require.NoError(t, err)
	return newest == fmt.Sprint("v", b.chapter)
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
			t.Skipf("left to the newest chapter: go test ./%s -run %s", filepath.Base(workingDir(t)), t.Name())
		})
	}
}
