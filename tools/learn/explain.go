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

// explain says in one sentence why a lab is red. Then it says which test failed and where, what that test has printed,
// and how to run only that test.
func (u *user) explain(mine *workCopy, l lab, output string) string {
	flags := "-v"
	if rest, found := strings.CutPrefix(output, racePass); found {
		output, flags = rest, "-v -race"
	}
	dir, test := l.failed(output)
	printed := outputOf(test, output)
	sentence, place := sentenceOf(printed), u.placeOfFailure(filepath.Join(mine.dir, dir), printed)
	message, stack := findPanic(output)
	isDeadlock := strings.HasPrefix(message, "deadlock: ") // synctest panics if a failed check leaves a goroutine
	if sentence != "" && (isDeadlock || panicsAfterFailure(output, printed)) {
		message = ""
	}
	compiler := regexp.MustCompile(`(?m)^\s*(\S+\.go:\d+):\d+: (.*)`).FindStringSubmatch(printed)
	if _, report, found := strings.Cut(output, dataRace); found {
		sentence, place, printed = u.explainRace(mine, report), "", ""
	} else if _, crash, found := strings.Cut(output, concurrentMap); found {
		sentence = u.say("data race: two goroutines use a map at the same time, and one writes: is a lock missing?",
			"数据竞争：两个 goroutine 同时使用一个 map，其中一个在写。是不是忘了加锁？")
		place, printed = mine.firstPlace(crash), ""
	} else if compiler != nil {
		sentence = u.say("the code does not compile: %s", "编译不通过：%s", compiler[2])
		if missing := standardImport(strings.TrimPrefix(compiler[2], "undefined: ")); missing != "" {
			sentence += u.say(": if you mean the package, import %s", "。如果指的是包，请在 import 里加上 %s", missing)
			printed = ""
		}
		place = filepath.Join(mine.dir, compiler[1])
	} else if strings.HasPrefix(message, "test timed out") {
		sentence = u.say("the test did not end in time: does your code loop, or wait forever?",
			"测试超时了：代码是不是死循环了，或者一直在等？")
	} else if message != "" {
		sentence, place = "panic: "+message, mine.firstPlace(stack)
	} else if sentence == "" {
		comment := testComment(u.root, filepath.Join(mine.dir, dir), test)
		sentence = u.say("this test fails: %s", "这个测试没有通过：%s", cmp.Or(comment, test))
	}
	if place != "" {
		place = ", " + u.shown(place)
	}
	alone := fmt.Sprintf("cd mine/%s && go test %s -run %s %s", mine.chapter, strings.TrimSuffix("./"+dir, "/."), test,
		flags)
	return fmt.Sprintf("    %s\n    %s%s\n%s    %s%s\n", sentence, test, place, essence(printed, sentence),
		u.say("Only this test: ", "单独运行："), alone)
}

// explainRace names the two lines in a report of the race detector. The report begins with their stacks.
func (u *user) explainRace(mine *workCopy, report string) string {
	first, rest, _ := strings.Cut(report, "\n\n")
	second, _, _ := strings.Cut(rest, "\n\n")
	line := func(stack string) string {
		return cmp.Or(u.shown(mine.firstPlace(stack)), u.say("a library", "某个库"))
	}
	return u.say("data race: two goroutines use the same memory, at %s and at %s, and one writes: is a lock missing?",
		"数据竞争：两个 goroutine 分别在 %s 和 %s 访问同一块内存，其中一个在写。是不是忘了加锁？", line(first), line(second))
}

// sentenceOf returns what the first check that failed says about the failure, or "" if it says nothing that can be read
// by itself, such as "expected: 100, actual: 200".
func sentenceOf(printed string) string {
	patterns := []string{`(?m)^ +\S+\.go:\d+: (.+)`} // of t.Error
	if checks := strings.Split(printed, "\tError Trace:"); len(checks) > 1 {
		printed, patterns = checks[1], []string{`\tMessages: +\t(.+)`, `Received unexpected error:\s+(.+)`} // of testify
	}
	for _, pattern := range patterns {
		if found := regexp.MustCompile(pattern).FindStringSubmatch(printed); found != nil && isSentence(found[1]) {
			return found[1]
		}
	}
	return ""
}

// isSentence reports whether a message has at least four words. Shorter ones only name the case that has failed.
func isSentence(message string) bool { return len(strings.Fields(message)) >= 4 }

// failed returns the first test that failed. If the process ended early, it returns a test that was still running, or
// else the first one.
func (l lab) failed(output string) (dir, test string) {
	best := -1
	for _, d := range l.testDirs() {
		for _, name := range l.Test[d] {
			suspicion := 0
			switch {
			case strings.Contains(output, "--- PASS: "+name+" "):
				continue
			case strings.Contains(output, "--- FAIL: "+name+" "):
				suspicion = 3
				if isCrashOnly(outputOf(name, output)) {
					suspicion = 2 // a panic ends the process, so any other failure came before it
				}
			case strings.Contains(output, "=== RUN   "+name+"\n"):
				suspicion = 1
			}
			if suspicion > best {
				dir, test, best = d, name, suspicion
			}
		}
	}
	return dir, test
}

// outputOf returns the output of a test and its subtests. If the test did not run, it returns the whole output.
func outputOf(test, output string) string {
	var printed string
	for _, part := range strings.Split("\n"+output, "\n=== ") {
		header, text, _ := strings.Cut(part, "\n")
		if _, name, _ := strings.Cut(header, " "); strings.HasPrefix(strings.TrimSpace(name)+"/", test+"/") {
			printed += text + "\n"
		}
	}
	if printed == "" {
		return output
	}
	return printed
}

// findPanic returns the message and the stack of the first panic, of a test or in the log of a service.
func findPanic(output string) (message, stack string) {
	start := regexp.MustCompile(`(?m)^ *(?:panic|http: panic serving \S+): `).FindStringIndex(output)
	if start == nil {
		return "", ""
	}
	message, stack, _ = strings.Cut(output[start[1]:], "\n")
	return strings.TrimSuffix(message, " [recovered, repanicked]"), stack
}

// panicsAfterFailure reports whether the first panic in output is one of the test process, and follows a failed check
// in printed. The panic of a service is different: its log is printed after the failure that it has caused.
func panicsAfterFailure(output, printed string) bool {
	before, _, found := strings.Cut(output, "\npanic: ")
	return found && !strings.Contains(before, serviceCrash) && hasFailedCheck(printed)
}

// isCrashOnly reports whether a test has panicked before any of its checks failed.
func isCrashOnly(printed string) bool {
	return strings.Contains(printed, "\npanic: ") && !hasFailedCheck(printed)
}

func hasFailedCheck(printed string) bool { return strings.Contains(printed, "\tError Trace:") }

// firstPlace returns the first FILE:LINE of a stack that is in the copy, or "". With -trimpath, a stack has the
// name of the module instead of its directory.
func (c *workCopy) firstPlace(stack string) string {
	found := regexp.MustCompile(`(?:` + regexp.QuoteMeta(c.dir) + `|\sgostore/chapter\d+)(/\S+\.go:\d+)`).
		FindStringSubmatch(stack)
	if found == nil {
		return ""
	}
	return c.dir + found[1]
}

// placeOfFailure returns the FILE:LINE of the check that failed. dir contains the test.
func (u *user) placeOfFailure(dir, printed string) string {
	printed = strings.ReplaceAll(printed, "\tgostore/tests/", "\t"+u.root+"/tests/") // undoes -trimpath

	// testify prints the place on its own line. A place with a message after it may also come from a log.
	for _, pattern := range []string{`(?m)^ +(\S+\.go:\d+): *$`, `(?m)^ +(\S+\.go:\d+): `} {
		if check := regexp.MustCompile(pattern).FindStringSubmatch(printed); check != nil {
			trace := regexp.MustCompile(regexp.QuoteMeta(u.root) + `/\S+/` + regexp.QuoteMeta(check[1]) + `\b`)
			return cmp.Or(trace.FindString(printed), filepath.Join(dir, check[1]))
		}
	}
	return ""
}

// essence returns the first useful lines of a failed test's output, except those that repeat the sentence.
func essence(output, sentence string) string {
	noise := regexp.MustCompile(`^\s*$|^=== |^\s*--- |^(ok|PASS|FAIL|exit status|\?)\b|^\s+(Error Trace|Test):|` +
		`^\s+\S+\.(go|s):\d+:?\s*$|^#|^panic: |^\[signal |^\s+(Promise of chapter|The last warnings|The logs are in) |` +
		`^\s+第 \d+ 章的承诺：|\tShould be (true|false)\s*$`)
	var lines []string
	for line := range strings.Lines(output) {
		beginsStack := strings.HasPrefix(line, "goroutine ") || strings.HasSuffix(line, serviceCrash)
		isEnd := line == "FAIL\n" // the chapter's promises follow
		if beginsStack || isEnd || len(lines) == maxLines {
			break
		}
		_, said, _ := strings.Cut(strings.TrimSpace(line), ": ")
		if !noise.MatchString(line) && !strings.HasSuffix(": "+sentence, ": "+strings.TrimSpace(said)) {
			lines = append(lines, "    "+line)
		}
	}
	return strings.Join(lines, "")
}
