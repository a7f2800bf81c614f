package service

import (
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestDescribe checks that a changed tree, or a build without Git, is not taken for a commit.
func TestDescribe(t *testing.T) {
	info := &debug.BuildInfo{GoVersion: "go1.27.0", Main: debug.Module{Path: "gostore/store"}}
	require.Equal(t, "store devel go1.27.0", describe(info))

	info.Settings = []debug.BuildSetting{
		{Key: "vcs.revision", Value: "0123456789abcdef"},
		{Key: "vcs.modified", Value: "false"},
	}
	require.Equal(t, "store 0123456789ab go1.27.0", describe(info))

	info.Settings[1].Value = "true"
	require.Equal(t, "store 0123456789ab+dirty go1.27.0", describe(info))
}

// TestDescribeProduct checks that chapter 12 knows its release, however it was built.
func TestDescribeProduct(t *testing.T) {
	module := debug.Module{Path: "gostore/chapter12"}

	info := &debug.BuildInfo{GoVersion: "go1.27.0", Main: module}
	require.Equal(t, release+" go1.27.0", describe(info))

	info.Settings = []debug.BuildSetting{{Key: "vcs.revision", Value: "0123456789abcdef"}}
	require.Equal(t, release+" 0123456789ab go1.27.0", describe(info))

	ofOneFile := &debug.BuildInfo{GoVersion: "go1.27.0", Deps: []*debug.Module{&module}}
	require.Equal(t, release+" go1.27.0", describe(ofOneFile))
}
