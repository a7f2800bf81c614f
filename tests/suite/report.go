package suite

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"

	"gostore/tools/ci"
	"gostore/tools/locale"
	"gostore/tools/stack"
)

// report collects the results of a chapter's tests. It is safe for concurrent use.
type report struct {
	chapter int

	mu      sync.Mutex
	results map[string]testResult // by the name of the test
	reasons map[string]string     // why a test was skipped, by its name; some are missing
	servers []string              // the versions of each pair that tests have used
}

type testResult int

const (
	notRun testResult = iota
	passed
	failed
	skipped
)

func newReport(chapter int) *report {
	return &report{chapter: chapter, results: map[string]testResult{}, reasons: map[string]string{}}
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
		printf(t, "%s\n", locale.Say("Broken promise of chapter %d: %s", "第 %d 章的承诺没有做到：%s", madeIn, sentence))
		return
	}

	// Without a newline, go holds the line back until the test logs, fails or ends. So the lines of
	// other tests do not come between the promise and the failure.
	printf(t, "%s", locale.Say("Promise of chapter %d: %s", "第 %d 章的承诺：%s", madeIn, sentence))
}

// Skip ends a test that cannot check anything in this run. The reason appears below its promise.
func (s *Store) Skip(t testing.TB, reason string) {
	t.Helper()
	s.report.addReason(t, reason)
	t.Skip(notChecked(reason))
}

// Missing is like Skip, for a tool or a permission that the machine lacks. In CI the test fails.
func (s *Store) Missing(t *testing.T, reason string) {
	t.Helper()
	s.report.addReason(t, reason)
	ci.Missing(t, "%s", notChecked(reason))
}

func notChecked(what string) string { return locale.Say("not checked: %s", "未检查：%s", what) }

// addReason records why a test is skipped. On a nil report it does nothing.
func (r *report) addReason(t testing.TB, reason string) {
	if r == nil {
		return
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	r.reasons[path.Base(t.Name())] = reason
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

	text := locale.Say("\nChapter %d promises:\n", "\n第 %d 章的承诺：\n", r.chapter)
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
	text += r.row(promise{"The promises of earlier chapters still hold.", "前面各章的承诺仍然成立。", earlier})
	text += r.row(promise{"The rest of the suite passes.", "其余测试全部通过。", others})
	text += r.describeServers()

	if hasFailed && len(r.with(failed, finished)) == 0 {
		text += locale.Say("A check before or after the tests has failed: see above.\n",
			"测试之前或之后的某项检查没有通过，详见上文。\n")
	}
	if leftOut > 0 {
		text += locale.Say("%d tests were left out. To run them, %s.\n", "还有 %d 个测试没有运行。要运行它们，请%s。\n",
			leftOut, howToRunAll())
	}
	return text
}

// addServers records that tests run on servers with these versions.
func (r *report) addServers(versions string) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if !slices.Contains(r.servers, versions) {
		r.servers = append(r.servers, versions)
	}
}

// describeServers returns a sentence about the servers, or "" if no test has used any. It calls
// them real only if all were. The caller holds r.mu.
func (r *report) describeServers() string {
	if len(r.servers) == 0 {
		return ""
	}

	all := strings.Join(r.servers, "; ")
	if !stack.HasStandIn(all) {
		return locale.Say("The tests ran on real servers: %s.\n", "测试用的是真正的服务器：%s。\n", all)
	}
	return locale.Say(
		"The tests ran on built-in stand-ins: for the real servers, start Docker and set STACK=docker.\n",
		"测试用的是内置替代品：要用真正的服务器，请启动 Docker，并设置 STACK=docker。\n")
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
	row := fmt.Sprintf(format, verdict, count, p.sentence())
	if len(failures) > 0 {
		row += fmt.Sprintf(format, "", "", locale.Say("failed: %s", "没有通过：%s", strings.Join(failures, ", ")))
	}
	for _, line := range r.explainSkips(skips) {
		row += fmt.Sprintf(format, "", "", line)
	}
	return row
}

// explainSkips returns a line for each reason, with the tests that were skipped for it. The caller
// holds r.mu.
func (r *report) explainSkips(tests []string) []string {
	byReason := map[string][]string{}
	for _, test := range tests {
		reason := r.reasons[test]
		byReason[reason] = append(byReason[reason], test)
	}

	var lines []string
	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		line := notChecked(strings.Join(byReason[reason], ", "))
		if reason != "" {
			line += " (" + reason + ")"
		}
		lines = append(lines, line)
	}
	return lines
}

// with returns the tests that have a result. The caller holds r.mu.
func (r *report) with(want testResult, tests []string) []string {
	return slices.DeleteFunc(slices.Clone(tests), func(test string) bool { return r.results[test] != want })
}
