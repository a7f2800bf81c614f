// Package version says which build of a program is running.
package version

import (
	"fmt"
	"os"
	"path"
	"runtime/debug"
	"slices"
)

// PrintIfAsked prints the version and exits if an argument is -version or --version.
func PrintIfAsked() {
	if slices.Contains(os.Args, "-version") || slices.Contains(os.Args, "--version") {
		fmt.Println(path.Base(os.Args[0]), "version", String())
		os.Exit(0)
	}
}

// String returns the version, like "chapter12 aeee7f12c0de+dirty go1.26.0". The revision is "devel" unless the
// program was built in a Git repository.
func String() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "unknown"
	}
	return describe(info)
}

func describe(info *debug.BuildInfo) string {
	revision, dirty := "devel", ""
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			revision = s.Value
		case s.Key == "vcs.modified" && s.Value == "true":
			dirty = "+dirty"
		}
	}
	return fmt.Sprintf("%s %.12s%s %s", path.Base(info.Main.Path), revision, dirty, info.GoVersion)
}
