package service

import (
	"cmp"
	"fmt"
	"path"
	"runtime/debug"
)

// version is the release, like "1.0.0". Only the linker sets it: see deploy/package/release.sh.
var version string

// Version says which build is running. For a release that is like "1.0.0 go1.27.0", and otherwise
// like "chapter12 aeee7f12c0de+dirty go1.27.0". The revision is "devel" unless the program was
// built in a Git repository.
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
	revision := "devel"
	dirty := ""
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			revision = s.Value
		case s.Key == "vcs.modified" && s.Value == "true":
			dirty = "+dirty"
		}
	}

	module := cmp.Or(info.Main.Path, "gostore") // "go run main.go" records none
	return fmt.Sprintf("%s %.12s%s %s", path.Base(module), revision, dirty, info.GoVersion)
}
