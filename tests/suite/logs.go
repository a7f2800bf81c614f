package suite

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"gostore/tools/cluster"
)

// How many lines of the logs a failed test shows.
const (
	warningLines = 5
	crashLines   = 50
)

// showLogsIfFailed makes a test that fails end with what the store has logged meanwhile.
func (s *Store) showLogsIfFailed(t *testing.T) {
	start := time.Now().Truncate(time.Millisecond) // as in the logs
	t.Cleanup(func() {
		if t.Failed() && s.Cluster != nil {
			s.logs.show(t, s.Cluster, start)
		}
	})
}

// failureLogs shows failed tests the important lines of the services' logs, and saves all lines in
// one file that outlives the tests. The zero value is ready, and safe for concurrent use.
type failureLogs struct {
	mu            sync.Mutex
	file          string // empty until the first failure
	shownStores   []*cluster.Cluster
	shownWarnings []string // concurrent tests on one store end with the same ones
	hasShownCrash bool     // one bug often crashes in every test
}

// show prints the first crash of a store, and its last warnings and errors since a time.
func (l *failureLogs) show(t testing.TB, store *cluster.Cluster, since time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.shownStores = append(l.shownStores, store)

	printf(t, "\n") // the line with the promise may still be open

	var lines []logLine
	for _, p := range store.Running() {
		log, err := os.ReadFile(p.LogFile())
		if err != nil {
			printf(t, "%s has no log: %v\n", p.Name, err)
			continue
		}

		if crash := firstCrash(string(log)); crash != "" && !l.hasShownCrash {
			printf(t, "The log of %s reports a bug:\n%s\n", p.Name, crash)
			l.hasShownCrash = true
		}
		lines = append(lines, linesSince(p.Name, string(log), since)...)
	}
	slices.SortStableFunc(lines, func(a, b logLine) int { return a.time.Compare(b.time) })

	if warnings := l.lastWarnings(lines); warnings != "" {
		printf(t, "The last warnings and errors (tests cause some on purpose):\n%s", warnings)
	}

	if err := l.save(t.Name(), store, lines); err != nil {
		printf(t, "The logs were not saved: %v\n", err)
		return
	}
	printf(t, "The logs are in %s\n", l.file)
}

func (l *failureLogs) wereShown(store *cluster.Cluster) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Contains(l.shownStores, store)
}

// save appends the lines of a test to the file. The caller holds l.mu.
func (l *failureLogs) save(test string, store *cluster.Cluster, lines []logLine) error {
	var text strings.Builder
	fmt.Fprintf(&text, "==== %s\n", test)
	for _, p := range store.Running() {
		fmt.Fprintf(&text, "%s is at %s\n", p.Name, p.Address)
	}
	for _, line := range lines {
		fmt.Fprintln(&text, line)
	}

	file, err := l.open()
	if err != nil {
		return err
	}
	l.file = file.Name()

	_, err = file.WriteString(text.String())
	return errors.Join(err, file.Close())
}

func (l *failureLogs) open() (*os.File, error) {
	if l.file == "" {
		return os.CreateTemp("", "gostore-failure-*.log")
	}
	return os.OpenFile(l.file, os.O_APPEND|os.O_WRONLY, 0)
}

// logLine is a line in the log of a service.
type logLine struct {
	service string
	time    time.Time
	text    string // without the time
}

func (l logLine) String() string {
	return l.time.Format("15:04:05.000") + " " + l.service + " " + l.text
}

// linesSince returns the lines of a log from a time on, and all that have no time, such as those of
// a panic. These get the time of the line before them.
func linesSince(service, log string, since time.Time) []logLine {
	var lines []logLine
	var last time.Time
	for text := range strings.Lines(log) {
		text = strings.TrimSuffix(text, "\n")
		firstWord, rest, _ := strings.Cut(text, " ")

		logged, err := time.Parse("time="+time.RFC3339, firstWord)
		if err != nil {
			lines = append(lines, logLine{service, last, text})
			continue
		}

		last = logged
		if !logged.Before(since) {
			lines = append(lines, logLine{service, logged, rest})
		}
	}
	return lines
}

// lastWarnings returns the last warnings and errors, except those that it has returned before. The
// caller holds l.mu.
func (l *failureLogs) lastWarnings(lines []logLine) string {
	var warnings []string
	for _, line := range lines {
		if strings.HasPrefix(line.text, "level=WARN") || strings.HasPrefix(line.text, "level=ERROR") {
			warnings = append(warnings, line.String())
		}
	}

	var text string
	first := max(0, len(warnings)-warningLines)
	for _, warning := range warnings[first:] {
		if !slices.Contains(l.shownWarnings, warning) {
			text += fmt.Sprintf("  %.400s\n", warning)
			l.shownWarnings = append(l.shownWarnings, warning)
		}
	}
	return text
}

// firstCrash returns the beginning of the first panic, fatal error or data race in a log, or "".
func firstCrash(log string) string {
	start := regexp.MustCompile(`(?m)^panic: |^fatal error: |^WARNING: DATA RACE|http: panic serving `)
	found := start.FindStringIndex(log)
	if found == nil {
		return ""
	}

	// If a handler panics, the service logs the whole stack in one line.
	crash, _, _ := strings.Cut(log[found[0]:], "\ntime=")
	crash = strings.NewReplacer(`\n`, "\n", `\t`, "\t").Replace(crash)

	lines := strings.Split(crash, "\n")
	return strings.Join(lines[:min(len(lines), crashLines)], "\n")
}
