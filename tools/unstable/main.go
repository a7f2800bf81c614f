// Command unstable prints the tests that failed and then passed. Its input is what gotestsum --rerun-fails writes to
// its --jsonfile: the events of go test -json, followed by those of the reruns.
//
//	unstable < events.json
//
// gotestsum reruns only the innermost failed tests, and is content if none fails again. That can hide a real failure,
// in which case unstable exits with 1.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
)

func main() {
	names, err := unstable(os.Stdin)
	for _, name := range names {
		fmt.Println(name)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

// history is what happened to a test in all its runs.
type history struct {
	running     int    // runs that began and did not end
	last        string // result of the last run
	failed      bool
	childFailed bool
	ownError    bool // one of its own assertions failed
	race        bool
}

// unstable returns the unstable tests as PACKAGE.TEST, and an error for each failure that a rerun does not excuse.
func unstable(events io.Reader) (names []string, err error) {
	tests, err := read(events)
	errs := []error{err}
	for _, name := range slices.Sorted(maps.Keys(tests)) {
		switch h := tests[name]; {
		case h.running > 0:
			errs = append(errs, fmt.Errorf("%s crashed, so later tests did not run", name))
		case !h.failed:
		case h.race:
			errs = append(errs, fmt.Errorf("%s found a data race", name))
		case h.childFailed && h.ownError:
			errs = append(errs, fmt.Errorf("%s failed too, and only its subtest ran again", name))
		case h.childFailed:
		case h.last != "pass":
			errs = append(errs, fmt.Errorf("%s did not pass the second time", name))
		default:
			names = append(names, name)
		}
	}
	return names, errors.Join(errs...)
}

// event is a line of go test -json; see go doc cmd/test2json.
type event struct{ Action, Package, Test, Output string }

func read(events io.Reader) (map[string]*history, error) {
	tests := map[string]*history{}
	for decoder := json.NewDecoder(events); decoder.More(); {
		var e event
		if err := decoder.Decode(&e); err != nil {
			return nil, fmt.Errorf("read the events of go test: %w", err)
		}
		if e.Test == "" {
			continue
		}
		name := e.Package + "." + e.Test
		if tests[name] == nil {
			tests[name] = &history{}
		}
		tests[name].add(e)
		for parent := path.Dir(name); e.Action == "fail" && parent != "."; parent = path.Dir(parent) {
			if h := tests[parent]; h != nil {
				h.childFailed = true
			}
		}
	}
	return tests, nil
}

func (h *history) add(e event) {
	const raceExit = "exit status 66" // of a service that was built with -race
	switch e.Action {
	case "run":
		h.running++
	case "pass", "fail", "skip":
		h.running--
		h.last, h.failed = e.Action, h.failed || e.Action == "fail"
	case "output":
		h.ownError = h.ownError || strings.Contains(e.Output, "Error Trace:") // printed by testify
		h.race = h.race || strings.Contains(e.Output, raceExit)
	}
}
