package suite

import (
	"flag"
	"fmt"
	"maps"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tools/cluster"
	"gostore/tools/stack"
)

// With -server, each store is the one process "gostore server". No list says which tests can run
// there. A test is skipped as soon as it asks for something that needs separate programs, and a
// subject with too few tests left is a failure.

// serverLanes is how many servers run at a time. Most tests wait for passes of the collector.
const serverLanes = 5

// NeedsProxy is a reason for NeedPrograms.
const NeedsProxy = "it puts a proxy between the parts"

// Other reasons why a test is left out.
const (
	needsOwnProcess = "it stops, freezes or starts a single service"
	needsOwnDisks   = "it gives each data service a file system or settings of its own"
	needsOwnServers = "it stops or changes RabbitMQ or Elasticsearch"
)

// IsServer reports whether the stores are "gostore server".
func IsServer() bool { return isFlagSet("server") }

// Subject is a group of tests for -server. A test may belong to several.
type Subject struct {
	Name  string
	Tests []Test
	Least int // how many of them must run to their end
}

// Named returns the tests whose names match a regular expression.
func Named(pattern string, lists ...[]Test) []Test {
	name := regexp.MustCompile(pattern)
	matching, _ := split(slices.Concat(lists...), func(test Test) bool { return name.MatchString(test.Name) })
	return matching
}

// RunOnServer is Run for -server. It runs only the tests of these subjects.
func RunOnServer(t *testing.T, number int, subjects ...Subject) {
	require.False(t, isFlagSet("tls") || isExternal() || testing.Short(), "-server excludes -tls, -api and -short")

	b := newBuild(number, false)
	b.buildPrograms(t)

	byName := map[string]Test{}
	for i := range subjects {
		subjects[i].Tests = forChapter(number, subjects[i].Tests)
		for _, test := range subjects[i].Tests {
			byName[test.Name] = test
		}
	}
	all := slices.SortedFunc(maps.Values(byName), func(a, b Test) int { return strings.Compare(a.Name, b.Name) })

	alone, others := split(all, needing(Alone))
	own, shared := split(others, needing(Exclusive|OwnServers|OwnStore))
	t.Run("shared", func(t *testing.T) { b.runShared(t, shared) })
	b.runOnOwnServers(t, serverLanes, own)
	t.Run("alone", func(t *testing.T) { b.runOnOwnServers(t, 1, alone) })

	summary += b.report.serverSummary(subjects, all)
	if !selectsSubtests() {
		assert.Empty(t, b.report.shortSubjects(subjects), "too many tests were left out")
	}
}

// runOnOwnServers runs n tests at a time. No two share a store, so that a refusal skips the right one.
func (b *build) runOnOwnServers(parent *testing.T, n int, tests []Test) {
	pending := queue(tests)
	runLanes(n, func() {
		for test := range pending {
			parent.Run(test.Name, func(t *testing.T) {
				b.report.begin(t, test.Name)

				s := b.withoutStore(t, nil)
				if test.Needs.has(OwnServers) {
					s.Skip(t, needsOwnServers)
				}
				if !test.Needs.has(OwnStore) {
					s = s.startGiven(t)
				}
				test.Run(t, s)
			})
		}
	})
}

// selectsSubtests reports whether -run or -skip may leave out some tests.
func selectsSubtests() bool {
	patterns := flag.Lookup("test.run").Value.String() + flag.Lookup("test.skip").Value.String()
	return strings.Contains(patterns, "/")
}

// NeedPrograms skips the test with -server. Call it if the harness cannot see by itself that a test
// needs separate programs.
func (s *Store) NeedPrograms(t *testing.T, reason string) {
	t.Helper()
	if IsServer() {
		s.Skip(t, reason)
	}
}

// useServer changes a configuration to "gostore server", or skips the test.
func (s *Store) useServer(t testing.TB, cfg *cluster.Config) {
	prepared, err := os.ReadDir(cfg.Dir)
	require.NoError(t, err)

	switch {
	case cfg.Chapter != workingDir(t):
		s.Skip(t, "it runs the programs of another chapter")
	case len(cfg.Advertise) > 0:
		s.Skip(t, NeedsProxy)
	case len(prepared) > 0 || len(cfg.DataEnv) > 0 || len(cfg.DataServices) != dataServices:
		s.Skip(t, needsOwnDisks)
	}

	for i, setting := range cfg.Env {
		cfg.Env[i] = forWholeProcess(setting)
	}
	cfg.Server = true
	cfg.Refused = func() { s.Skip(t, needsOwnProcess) }
}

// forWholeProcess doubles a limit on memory. Tests choose it for the API service, which gets half.
func forWholeProcess(setting string) string {
	var mib int
	if _, err := fmt.Sscanf(setting, "GOMEMLIMIT=%dMiB", &mib); err != nil {
		return setting
	}
	return fmt.Sprintf("GOMEMLIMIT=%dMiB", 2*mib)
}

// serversToCome are the Servers of a test without a store. A server's own do not exist before it
// starts, and it cannot be told to use a proxy in their place.
type serversToCome struct {
	stack.Servers // nil, because tests with OwnServers are skipped
	skip          func()
}

func (s serversToCome) URLs() stack.URLs {
	s.skip()
	return stack.URLs{}
}

// innerServers are the Servers in a running server.
type innerServers struct {
	stack.Servers // nil, because tests with OwnServers are skipped
}

func (innerServers) URLs() stack.URLs { return cluster.ServerURLs() }

// attachToServer lets a test reach the sockets of the server that s has started.
func (s *Store) attachToServer() {
	s.Servers = innerServers{}
	s.Network = s.Cluster.Network()
	s.Gates.Network = s.Network
}

// setPaused pauses or resumes a server's maintenance. The journal goes on.
func (s *Store) setPaused(t *testing.T, isPaused bool) {
	command := "resume"
	if isPaused {
		command = "pause"
	}

	out, err := s.Cluster.Admin(t.Context(), command).CombinedOutput()
	require.NoError(t, err, "%s", out)
	s.isPaused = isPaused
}

// namedSegments is Store.segments for a server, whose data services log no requests. It waits until
// the journal has named every segment that may be on the disks.
func (s *Store) namedSegments(t *testing.T) map[string]bool {
	t.Helper()
	s.AwaitJournal(t)

	index := s.IndexURL() + "-journal"
	RequireStatus(t, http.StatusOK, s.Send(t, http.MethodPost, index+"/_refresh", nil))
	header := http.Header{"Content-Type": {"application/json"}}
	versions := s.SendWith(t, http.MethodPost, index+"/_search", header, []byte(`{"size":1000}`))
	RequireStatus(t, http.StatusOK, versions)

	hashes := map[string]bool{}
	for _, found := range regexp.MustCompile(`[0-9a-f]{64}`).FindAll(versions.Body, -1) {
		hashes[string(found)] = true
	}
	return hashes
}

// forAllParts returns a setting of maintenance that the other parts of a server can share. Tests
// shorten ORPHAN_AGE to get frequent passes, but on data services it also limits how long a PUT may take.
func forAllParts(setting string) string {
	const leastAge = 6 * time.Second // as in Collected

	value, isAge := strings.CutPrefix(setting, "ORPHAN_AGE=")
	age, err := time.ParseDuration(value)
	if isAge && err == nil && age < leastAge {
		return "ORPHAN_AGE=" + leastAge.String()
	}
	return setting
}

// serverSummary returns the counts for each subject and for all tests, and why tests were left out.
func (r *report) serverSummary(subjects []Subject, all []Test) string {
	r.mu.Lock()
	defer r.mu.Unlock()

	text := "\nTests of \"gostore server\":\n"
	for _, line := range r.explainSkips(r.with(skipped, namesOf(all))) {
		text += "  " + line + "\n"
	}

	const format = "  %-10s %7v %7v %9v\n"
	text += "\n" + fmt.Sprintf(format, "", "passed", "failed", "left out")
	for _, subject := range slices.Concat(subjects, []Subject{{Name: "all", Tests: all}}) {
		count := func(result testResult) int { return len(r.with(result, namesOf(subject.Tests))) }
		text += fmt.Sprintf(format, subject.Name, count(passed), count(failed), count(skipped))
	}
	return text
}

// shortSubjects returns a sentence for each subject in which too few tests have run to their end.
func (r *report) shortSubjects(subjects []Subject) []string {
	r.mu.Lock()
	defer r.mu.Unlock()

	var sentences []string
	for _, subject := range subjects {
		names := namesOf(subject.Tests)
		ran := len(r.with(passed, names)) + len(r.with(failed, names))
		if ran < subject.Least {
			sentences = append(sentences, fmt.Sprintf("%s: %d tests have run, need %d", subject.Name, ran, subject.Least))
		}
	}
	return sentences
}

func namesOf(tests []Test) []string {
	var names []string
	for _, test := range tests {
		names = append(names, test.Name)
	}
	return names
}
