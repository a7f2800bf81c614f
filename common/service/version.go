package service

import (
	"cmp"
	"fmt"
	"path"
	"runtime/debug"
	"slices"
)

// release is the number of chapter 12. It ends with "-dev" between releases.
// deploy/package/version.sh reads this line.
const release = "2.0.0"

// product is the module of chapter 12. The other chapters have no releases.
const product = "gostore/chapter12"

// version is that of an archive or a package. Only the linker sets it: see deploy/package/release.sh.
var version string

// Version says which build is running. In chapter 12 that is like "1.0.0 go1.27.0", or like
// "1.0.0 aeee7f12c0de+dirty go1.27.0" if Go has recorded a commit. In the other chapters it is like
// "chapter5 aeee7f12c0de+dirty go1.27.0", with "devel" in place of an unknown commit.
func Version() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "unknown"
	}
	if version != "" {
		return version + " " + info.GoVersion
	}
	return describe(info)
}

func describe(info *debug.BuildInfo) string {
	commit := commitOf(info)
	if !isProduct(info) {
		module := cmp.Or(info.Main.Path, "gostore") // "go run main.go" records none
		return path.Base(module) + " " + cmp.Or(commit, "devel") + " " + info.GoVersion
	}

	if commit == "" {
		return release + " " + info.GoVersion
	}
	return release + " " + commit + " " + info.GoVersion
}

// isProduct also searches the dependencies, because "go run main.go" lists its own module there.
func isProduct(info *debug.BuildInfo) bool {
	matches := func(module *debug.Module) bool { return module.Path == product }
	return matches(&info.Main) || slices.ContainsFunc(info.Deps, matches)
}

// commitOf returns "" unless the program was built in a Git repository.
func commitOf(info *debug.BuildInfo) string {
	revision := ""
	dirty := ""
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			revision = s.Value
		case s.Key == "vcs.modified" && s.Value == "true":
			dirty = "+dirty"
		}
	}

	if revision == "" {
		return ""
	}
	return fmt.Sprintf("%.12s%s", revision, dirty)
}
