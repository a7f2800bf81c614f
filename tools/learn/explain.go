package main

import (
	"cmp"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
)

// maxLines limits the output of a failed test.
const maxLines = 8

// What Go prints if the race detector finds a race, and if a map notices one by itself.
const (
	dataRace      = "WARNING: DATA RACE\n"
	concurrentMap = "fatal error: concurrent map "
	// serviceCrash is what the suite prints before the panic of a service.
	serviceCrash = " reports a bug:\n"
	// racePass begins the output of tests that have run with the race detector.
	racePass = "go test -race\n"
)

// diagnosis is what the user is told about a failed test.
type diagnosis struct {
	sentence string // what is wrong
	place    string // FILE:LINE; may be empty
	printed  string // the test's output; empty if the sentence says it all
}

// explain says in one sentence why a lab is red. Then it says which test failed and where, what
// that test has printed, and how to run only that test.
func (u *user) explain(mine *workCopy, l lab, output string) string {
	output, withDetector := strings.CutPrefix(output, racePass)
	dir, test := l.failed(output)
	d := u.diagnose(mine, dir, test, output)

	where := test
	if d.place != "" {
		where += ", " + u.shown(d.place)
	}

	pkg := strings.TrimSuffix("./"+dir, "/.")
	command := fmt.Sprintf("cd mine/%s && go test %s -run %s -v", mine.chapter, pkg, test)
	if withDetector {
		command += " -race"
	}

	text := "    " + d.sentence + "\n"
	text += "    " + where + "\n"
	text += essence(d.printed, d.sentence)
	text += "    " + u.say("Only this test: ", "单独运行：") + command + "\n"
	return text
}

// diagnose finds out why a test in dir has failed. output is that of all tests of the lab.
func (u *user) diagnose(mine *workCopy, dir, test, output string) diagnosis {
	if _, report, found := strings.Cut(output, dataRace); found {
		return diagnosis{sentence: u.explainRace(mine, report)}
	}

	if _, stack, found := strings.Cut(output, concurrentMap); found {
		sentence := u.say("data race: two goroutines use a map at the same time, and one writes: is a lock missing?",
			"数据竞争：两个 goroutine 同时使用一个 map，其中一个在写。是不是忘了加锁？")
		return diagnosis{sentence: sentence, place: mine.firstPlace(stack)}
	}

	if d, found := u.diagnoseBuild(mine, outputOf(test, output)); found {
		return d
	}
	return u.diagnoseRun(mine, dir, test, output)
}

// diagnoseBuild explains the first error of the compiler, if printed has one.
func (u *user) diagnoseBuild(mine *workCopy, printed string) (d diagnosis, found bool) {
	match := regexp.MustCompile(`(?m)^\s*(\S+\.go:\d+):\d+: (.*)`).FindStringSubmatch(printed)
	if match == nil {
		return diagnosis{}, false
	}
	message := match[2]

	d = diagnosis{
		sentence: u.say("the code does not compile: %s", "编译不通过：%s", message),
		place:    filepath.Join(mine.dir, match[1]),
		printed:  printed,
	}

	undefined := strings.TrimPrefix(message, "undefined: ")
	if missing := standardImport(undefined); missing != "" {
		d.sentence += u.say(": if you mean the package, import %s",
			"。如果指的是包，请在 import 里加上 %s", missing)
		d.printed = ""
	}
	return d, true
}

// diagnoseRun explains a timeout, a panic or a failed check.
func (u *user) diagnoseRun(mine *workCopy, dir, test, output string) diagnosis {
	testDir := filepath.Join(mine.dir, dir)
	printed := outputOf(test, output)
	d := diagnosis{
		sentence: sentenceOf(printed),
		place:    u.placeOfFailure(testDir, printed),
		printed:  printed,
	}

	// A panic may only be the result of the failed check.
	// For example, synctest panics if that check leaves a goroutine behind.
	message, stack := findPanic(output)
	isDeadlock := strings.HasPrefix(message, "deadlock: ")
	checkCameFirst := isDeadlock || panicsAfterFailure(output, printed)
	if d.sentence != "" && checkCameFirst {
		return d
	}

	switch {
	case strings.HasPrefix(message, "test timed out"):
		d.sentence = u.say("the test did not end in time: does your code loop, or wait forever?",
			"测试超时了：代码是不是死循环了，或者一直在等？")
	case message != "":
		d.sentence = "panic: " + message
		d.place = mine.firstPlace(stack)
	case d.sentence == "":
		comment := testComment(u.root, testDir, test)
		d.sentence = u.say("this test fails: %s", "这个测试没有通过：%s", cmp.Or(comment, test))
	}
	return d
}

// explainRace names the two lines in a report of the race detector.
// The report begins with their stacks.
func (u *user) explainRace(mine *workCopy, report string) string {
	first, rest, _ := strings.Cut(report, "\n\n")
	second, _, _ := strings.Cut(rest, "\n\n")

	line := func(stack string) string {
		return cmp.Or(u.shown(mine.firstPlace(stack)), u.say("a library", "某个库"))
	}
	return u.say("data race: two goroutines use the same memory, at %s and at %s, and one writes: is a lock missing?",
		"数据竞争：两个 goroutine 分别在 %s 和 %s 访问同一块内存，其中一个在写。是不是忘了加锁？",
		line(first), line(second))
}

// sentenceOf returns what the first check that failed says about the failure, or "" if it says
// nothing that can be read by itself, such as "expected: 100, actual: 200".
func sentenceOf(printed string) string {
	patterns := []string{`(?m)^ +\S+\.go:\d+: (.+)`} // of t.Error

	testifyChecks := strings.Split(printed, "\tError Trace:")[1:]
	if len(testifyChecks) > 0 {
		printed = testifyChecks[0]
		patterns = []string{`\tMessages: +\t(.+)`, `Received unexpected error:\s+(.+)`}
	}

	for _, pattern := range patterns {
		match := regexp.MustCompile(pattern).FindStringSubmatch(printed)
		if match != nil && isSentence(match[1]) {
			return match[1]
		}
	}
	return ""
}

// isSentence reports whether a message has at least four words.
// Shorter ones only name the case that has failed.
func isSentence(message string) bool { return len(strings.Fields(message)) >= 4 }

// failed returns the first test that failed.
// If the process ended early, it returns a test that was still running, or else the first one.
func (l lab) failed(output string) (dir, test string) {
	highest := testPassed
	for _, d := range l.testDirs() {
		for _, name := range l.Test[d] {
			if level := suspicion(name, output); level > highest {
				highest = level
				dir = d
				test = name
			}
		}
	}
	return dir, test
}

// These are the levels of suspicion that a test has made its lab red, from lowest to highest.
const (
	testPassed = iota
	testNotStarted
	testUnfinished
	testCrashed // a panic ends the process, so any other failure came before it
	testFailed
)

func suspicion(test, output string) int {
	switch {
	case hasResult(output, "PASS", test):
		return testPassed
	case hasResult(output, "FAIL", test):
		if isCrashOnly(outputOf(test, output)) {
			return testCrashed
		}
		return testFailed
	case strings.Contains(output, "=== RUN   "+test+"\n"):
		return testUnfinished
	default:
		return testNotStarted
	}
}

// outputOf returns the output of a test and its subtests.
// If the test did not run, it returns the whole output.
func outputOf(test, output string) string {
	var printed string
	for _, part := range strings.Split("\n"+output, "\n=== ") {
		header, text, _ := strings.Cut(part, "\n")
		_, name, _ := strings.Cut(header, " ") // as in "RUN   TestGet"
		name = strings.TrimSpace(name)

		if name == test || strings.HasPrefix(name, test+"/") {
			printed += text + "\n"
		}
	}

	if printed == "" {
		return output
	}
	return printed
}

// findPanic returns the message and the stack of the first panic,
// of a test or in the log of a service.
func findPanic(output string) (message, stack string) {
	start := regexp.MustCompile(`(?m)^ *(?:panic|http: panic serving \S+): `).FindStringIndex(output)
	if start == nil {
		return "", ""
	}

	message, stack, _ = strings.Cut(output[start[1]:], "\n")
	return strings.TrimSuffix(message, " [recovered, repanicked]"), stack
}

// panicsAfterFailure reports whether the first panic in output is one of the test process, and
// follows a failed check in printed. The panic of a service is different:
// its log is printed after the failure that it has caused.
func panicsAfterFailure(output, printed string) bool {
	before, _, found := strings.Cut(output, "\npanic: ")
	return found && !strings.Contains(before, serviceCrash) && hasFailedCheck(printed)
}

// isCrashOnly reports whether a test has panicked before any of its checks failed.
func isCrashOnly(printed string) bool {
	return strings.Contains(printed, "\npanic: ") && !hasFailedCheck(printed)
}

func hasFailedCheck(printed string) bool { return strings.Contains(printed, "\tError Trace:") }

// firstPlace returns the first FILE:LINE of a stack that is in the copy, or "". With -trimpath, a
// stack has the name of the module instead of its directory.
func (c *workCopy) firstPlace(stack string) string {
	dirOrModule := `(?:` + regexp.QuoteMeta(c.dir) + `|\sgostore/chapter\d+)`
	found := regexp.MustCompile(dirOrModule + `(/\S+\.go:\d+)`).FindStringSubmatch(stack)
	if found == nil {
		return ""
	}
	return c.dir + found[1]
}

// placeOfFailure returns the FILE:LINE of the check that failed. dir contains the test.
func (u *user) placeOfFailure(dir, printed string) string {
	printed = strings.ReplaceAll(printed, "\tgostore/tests/", "\t"+u.root+"/tests/") // undoes -trimpath

	// testify prints the place on its own line.
	// A place with a message after it may also come from a log.
	for _, pattern := range []string{`(?m)^ +(\S+\.go:\d+): *$`, `(?m)^ +(\S+\.go:\d+): `} {
		match := regexp.MustCompile(pattern).FindStringSubmatch(printed)
		if match == nil {
			continue
		}
		place := match[1]

		// The place has no directory. If the output has a trace, that shows the whole path.
		trace := regexp.MustCompile(regexp.QuoteMeta(u.root) + `/\S+/` + regexp.QuoteMeta(place) + `\b`)
		return cmp.Or(trace.FindString(printed), filepath.Join(dir, place))
	}
	return ""
}

// essence returns the first useful lines of a failed test's output,
// except those that repeat the sentence.
func essence(output, sentence string) string {
	noise := noisePattern()

	var lines []string
	for line := range strings.Lines(output) {
		beginsStack := strings.HasPrefix(line, "goroutine ") || strings.HasSuffix(line, serviceCrash)
		isEnd := line == "FAIL\n" // the chapter's promises follow
		if beginsStack || isEnd || len(lines) == maxLines {
			break
		}

		_, said, _ := strings.Cut(strings.TrimSpace(line), ": ")
		repeatsSentence := strings.HasSuffix(": "+sentence, ": "+strings.TrimSpace(said))
		if !noise.MatchString(line) && !repeatsSentence {
			lines = append(lines, "    "+line)
		}
	}
	return strings.Join(lines, "")
}

// noisePattern matches the lines of a test's output that do not help to find the mistake.
func noisePattern() *regexp.Regexp {
	patterns := []string{
		`^\s*$`,

		// From the go command and the runtime.
		`^=== `,
		`^\s*--- `,
		`^(ok|PASS|FAIL|exit status|\?)\b`,
		`^#`,
		`^panic: `,
		`^\[signal `,

		// From testify.
		`^\s+(Error Trace|Test):`,
		`^\s+\S+\.(go|s):\d+:?\s*$`,
		`\tShould be (true|false)\s*$`,

		// From the suite.
		`^\s+(Promise of chapter|The last warnings|The logs are in) `,
		`^\s+第 \d+ 章的承诺：`,
	}
	return regexp.MustCompile(strings.Join(patterns, "|"))
}
