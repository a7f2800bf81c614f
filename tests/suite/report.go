package suite

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
)

// report collects the results of a chapter's tests. It is safe for concurrent use.
type report struct {
	chapter int

	mu      sync.Mutex
	results map[string]testResult // by the name of the test
}

type testResult int

const (
	notRun testResult = iota
	passed
	failed
	skipped
)

func newReport(chapter int) *report {
	return &report{chapter: chapter, results: map[string]testResult{}}
}

// begin prints the promise that a test checks, and records the result when the test ends.
func (r *report) begin(t *testing.T, test string) {
	r.printPromise(t, test)

	t.Cleanup(func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.results[test] = resultOf(t)
	})
}

// printPromise puts a test's promise before the message of its failure.
func (r *report) printPromise(t *testing.T, test string) {
	sentence, madeIn := promiseOf(test, r.chapter)
	if madeIn == 0 {
		return
	}

	if !testing.Verbose() { // go shows this only if the test fails
		printf(t, "Broken promise of chapter %d: %s\n", madeIn, sentence)
		return
	}

	// Without a newline, go holds the line back until the test logs, fails or ends. So the lines of
	// other tests do not come between the promise and the failure.
	printf(t, "Promise of chapter %d: %s", madeIn, sentence)
}

// printf is t.Logf without the name of the source file.
func printf(t testing.TB, format string, args ...any) {
	_, _ = fmt.Fprintf(t.Output(), format, args...) // never fails
}

func resultOf(t *testing.T) testResult {
	switch {
	case t.Failed():
		return failed
	case t.Skipped():
		return skipped
	}
	return passed
}

// summary returns the chapter's promises, each with the result of its tests. leftOut is the number
// of tests that the flags have not selected.
func (r *report) summary(leftOut int, hasFailed bool) string {
	r.mu.Lock()
	defer r.mu.Unlock()

	text := fmt.Sprintf("\nChapter %d promises:\n", r.chapter)
	for _, p := range promises()[r.chapter] {
		text += r.row(p)
	}

	var earlier, others []string
	finished := slices.Sorted(maps.Keys(r.results))
	for _, test := range finished {
		_, madeIn := promiseOf(test, r.chapter)
		if madeIn == 0 {
			others = append(others, test)
		} else if madeIn < r.chapter {
			earlier = append(earlier, test)
		}
	}
	text += r.row(promise{"The promises of earlier chapters still hold.", earlier})
	text += r.row(promise{"The rest of the suite passes.", others})

	if hasFailed && len(r.with(failed, finished)) == 0 {
		text += "A check before or after the tests has failed: see above.\n"
	}
	if leftOut > 0 {
		text += fmt.Sprintf("%d tests were left out. To run them, %s.\n", leftOut, howToRunAll())
	}
	return text
}

// row returns a promise with its result, and how many of its tests have passed. It is "ok" only if
// all have. A promise without tests has no row.
func (r *report) row(p promise) string {
	if len(p.tests) == 0 {
		return ""
	}

	passes := r.with(passed, p.tests)
	failures := r.with(failed, p.tests)
	skips := r.with(skipped, p.tests)

	verdict := "-"
	if len(failures) > 0 {
		verdict = "FAIL"
	} else if len(passes) == len(p.tests) {
		verdict = "ok"
	}

	const format = "  %-4s %7s  %s\n"
	count := fmt.Sprintf("%d/%d", len(passes), len(p.tests))
	row := fmt.Sprintf(format, verdict, count, p.sentence)
	if len(failures) > 0 {
		row += fmt.Sprintf(format, "", "", "failed: "+strings.Join(failures, ", "))
	}
	if len(skips) > 0 {
		row += fmt.Sprintf(format, "", "", "skipped: "+strings.Join(skips, ", "))
	}
	return row
}

// with returns the tests that have a result. The caller holds r.mu.
func (r *report) with(want testResult, tests []string) []string {
	return slices.DeleteFunc(slices.Clone(tests), func(test string) bool { return r.results[test] != want })
}
