// Package suite is the black-box test suite of go-store. It talks HTTP to real processes and
// injects real faults into their files and servers. Each chapter runs the tests that fit its
// capabilities, from its chapter_test.go:
//
//	func TestMain(m *testing.M)     { suite.Main(m) }
//	func TestChapter(t *testing.T)  { suite.Run(t, 2) }
//
// A running server can be tested too. Tests that need its processes or files are left out:
//
//	go test ./v2 -api localhost:12351
//
// With -tls, all tests run. All connections between services use certificates (docs/deploy.md), and
// so do theirs:
//
//	go test ./v2 -tls -timeout 1h
//
// Without flags, a chapter runs the core tests and those of its promises (promises.go). This runs
// all of them:
//
//	go test ./v2 -all -timeout 1h
//
// In chapter 12, the tests that mostly wait run in simulated time (simulation.go). With the real
// servers, with -tls and with this flag they use processes too:
//
//	go test ./v12 -all -processes -timeout 1h
//
// This runs its tests of S3, accounts, locks, rewind and recovery on "gostore server" (server.go):
//
//	go test ./v12 -server -timeout 1h
//
// To add a test, write a function with the parameters (*testing.T, *Store) and list it in tests.go.
package suite

import (
	"context"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/cluster"
	"gostore/tools/stack"
)

// How many tests of each isolation level run at a time. They wait more than they compute.
const (
	sharedLanes     = 8
	exclusiveLanes  = 7
	ownServersLanes = 2
	fewLanes        = 3 // if processor time is scarce
)

// summary is what Main prints after the tests. Whatever a test prints itself comes before the long
// list of results.
var summary string //nolint:gochecknoglobals // package testing passes nothing from a test to TestMain

// Main is the TestMain of a chapter. It adds the flags -all, -api, -long, -processes, -seed, -server
// and -tls. After the tests it prints the chapter's promises with their results.
func Main(m *testing.M) {
	flag.Bool("all", false, "run the whole suite, not only the core tests and the chapter's own; add -timeout 1h")
	flag.String("api", "", "test the running server at `HOST:PORT[,HOST:PORT]` instead of a cluster started by the tests")
	flag.Bool("long", false, "run the long form of tests that have one")
	flag.Bool("processes", false, "run every test with processes, and none in simulated time")
	flag.Uint64("seed", 0, "let this `NUMBER` choose the requests and faults of the tests Hours and RewindModel")
	flag.Bool("server", false, "run each store as the one process \"gostore server\"; only chapter 12 has it")
	flag.Bool("tls", false, "run the services with certificates, and the tests over TLS")

	exitCode := m.Run()
	fmt.Print(summary)
	os.Exit(exitCode)
}

// IsLong reports whether tests run in their long form.
func IsLong() bool { return isFlagSet("long") }

// Seed returns the value of -seed, or 0.
func Seed() uint64 { return flag.Lookup("seed").Value.(flag.Getter).Get().(uint64) }

func isFlagSet(name string) bool {
	set := flag.Lookup(name)
	return set != nil && set.Value.String() == "true"
}

// Run builds the chapter in the working directory. It runs the suite's tests for this chapter and
// those in more, as far as the flags select them. Tests are grouped by isolation. The groups
// share no store and run concurrently; the tests that depend on timing follow, one at a time. In
// the long form all tests run one at a time, because they load the whole machine.
func Run(t *testing.T, number int, more ...[]Test) { RunWith(t, number, nil, more...) }

// RunWith is like Run, for a chapter whose programs can be called. Its Simulated tests run first.
func RunWith(t *testing.T, number int, mains cluster.Mains, more ...[]Test) {
	require.False(t, IsServer(), "chapter %d has no tests for -server", number)

	b := buildChapter(t, number)
	b.mains = mains

	all := slices.Concat(more...)
	all = append(all, tests()...)
	all = forChapter(number, all)
	selected := slices.DeleteFunc(slices.Clone(all), func(test Test) bool { return !test.isSelected(number) })
	t.Cleanup(func() {
		summary += b.report.summary(len(all)-len(selected), t.Failed())
		summary += b.rereads.summary()
	})

	simulated, withProcesses := split(selected, b.isSimulated)
	b.runSimulated(t, simulated)

	alone, others := split(withProcesses, needing(Alone))
	b.runAllButAlone(t, others)
	if len(alone) > 0 {
		t.Run("alone", func(t *testing.T) { b.runOnStores(t, 1, alone, b.ownServers) })
	}

	// The count also measures the machine, and includes the repairs that never came.
	if isFlagSet("all") && !t.Failed() {
		b.rereads.requireFew(t)
	}
}

// runAllButAlone runs the tests in list, as many at a time as the machine can bear.
func (b *build) runAllButAlone(t *testing.T, list []Test) {
	ownServersTests, list := split(list, needing(OwnServers))
	exclusiveTests, sharedTests := split(list, needing(Exclusive|OwnStore))

	shared := func() {
		t.Run("shared", func(t *testing.T) { b.runShared(t, sharedTests) })
	}
	exclusive := func(lanes int) {
		b.runOnStores(t, lanes, exclusiveTests, b.sharedServers)
	}
	withOwnServers := func() {
		b.runOnStores(t, ownServersLanes, ownServersTests, b.ownServers)
	}

	switch {
	case cluster.RaceEnabled:
		// The programs need several times the processor time, and their timeouts stay the same.
		shared()
		exclusive(fewLanes)
		withOwnServers()
	case b.onReal && journaling().has(b.chapter):
		// A pass of the collector is a long chain of requests to Elasticsearch. Beside the shared
		// tests, each of them would wait for the processors.
		shared()
		exclusive(fewLanes)
		withOwnServers()
	case b.onReal:
		// A real Elasticsearch creates one index at a time, and stalls if many stores start at
		// once. While another one boots, it takes all processors, and delays the broker of the
		// other tests by seconds.
		runGroups(shared, func() { exclusive(fewLanes) })
		withOwnServers()
	case journaling().has(b.chapter):
		// Even an idle store polls its index and its disks. Twenty stores would leave the tests no
		// processor time.
		sharedThenOwnServers := func() {
			shared()
			withOwnServers()
		}
		runGroups(sharedThenOwnServers, func() { exclusive(exclusiveLanes - 2) })
	default:
		runGroups(shared, func() { exclusive(exclusiveLanes) }, withOwnServers)
	}
}

// runGroups runs all groups and waits for them. They run concurrently, or one after the other in
// the long form.
func runGroups(groups ...func()) {
	var running sync.WaitGroup
	defer running.Wait()
	for _, group := range groups {
		if IsLong() {
			group()
		} else {
			running.Go(group)
		}
	}
}

// forChapter returns the tests in list that apply to the chapter with this number.
func forChapter(number int, list []Test) []Test {
	return slices.DeleteFunc(list, func(test Test) bool { return !test.chapters.has(number) })
}

// split returns the tests in list that match, and the others.
func split(list []Test, matches func(Test) bool) (matching, others []Test) {
	for _, test := range list {
		if matches(test) {
			matching = append(matching, test)
		} else {
			others = append(others, test)
		}
	}
	return matching, others
}

// needing returns a function that reports whether a test has any of these needs.
func needing(needs Needs) func(Test) bool {
	return func(test Test) bool { return test.Needs.has(needs) }
}

// waitingTests returns the tests that wait about ten seconds or more, mostly for timeouts of the store.
func waitingTests() []string {
	return []string{
		"ClientStalls", "ClientSendsSlowly", "ClientTakesSlowly", "WriterGivesUp", "ElasticsearchSilent", "Network",
		"ScanRate", "DoubtRemovesNothing", "PutStallsOverAPass", "S3Maintenance", "NothingIsLeaked", "BrokerAlarm",
		"OwnOutageKillsNobody",
		"OrphansGo", "LeasedContentStays", "ScanRepairs", "TinyObjectsTwoDown", "DataServiceKilled", "TwoDataServicesDown",
		"CorruptShardsMove", "OnlyWhatMustMoves", "DeadAge", "ThreeDisksReplaced", "OneOfSevenNeverReturns",
		"JournalBeatsSnapshot", "MetadataAndTwoDisksLost", "OnceGivesUp", "S3BodyPauses", "S3SlowReaders",
		"S3FormPauses", "S3SlowLinkReaders", "UnexpectedOrphansStay",
		"ShardUploadsFail", "ShardDownloadsFail", "DataServicesHang", "SpreadAgain",
		"Hours", // the last one starts first
	}
}

// queue returns a closed channel with the tests in the order in which they start. Those that wait
// come first, so that the others run meanwhile. The tests that get a running store come in a row, so
// that a lane starts its store only once.
func queue(list []Test) <-chan Test {
	// Sort by descending index. A test that does not wait has the index -1.
	waiting := waitingTests()
	slices.SortStableFunc(list, func(a, b Test) int {
		return slices.Index(waiting, b.Name) - slices.Index(waiting, a.Name)
	})

	own, given := split(list, needing(OwnStore))
	ownWaiting, ownQuick := split(own, func(test Test) bool { return slices.Contains(waiting, test.Name) })
	list = slices.Concat(ownWaiting, given, ownQuick)

	tests := make(chan Test, len(list))
	for _, test := range list {
		tests <- test
	}
	close(tests)
	return tests
}

// runShared runs the tests concurrently on one store. They must leave no temporary file.
func (b *build) runShared(t *testing.T, tests []Test) {
	store := b.open(t)
	t.Cleanup(func() { store.RequireNoTemp(t) })

	pending := queue(tests)
	runLanes(sharedLanes, func() {
		for test := range pending {
			t.Run(test.Name, func(t *testing.T) {
				b.report.begin(t, test.Name)
				store.showLogsIfFailed(t)
				test.Run(t, store)
			})
		}
	})
}

// runLanes calls lane n times, concurrently except in the long form, and waits for all calls.
func runLanes(n int, lane func()) {
	var lanes []func()
	for range n {
		lanes = append(lanes, lane)
	}
	runGroups(lanes...)
}

// runOnStores spreads the tests over up to n stores, because most tests spend their time waiting. A
// store that tests could share is not worth starting for a single one.
func (b *build) runOnStores(t *testing.T, n int, tests []Test, servers func(t testing.TB) stack.Servers) {
	own, given := split(tests, needing(OwnStore))
	stores := min(n, len(own)+(len(given)+1)/2)
	pending := queue(tests)
	runLanes(stores, func() { b.runOneByOne(t, pending, servers) })
}

// runOneByOne runs tests one after the other, on one pair of servers. Those that need a running
// store get the same one. It runs only from the first of them to the last, because even an idle
// store slows other tests down.
func (b *build) runOneByOne(parent *testing.T, tests <-chan Test, servers func(t testing.TB) stack.Servers) {
	serversOwner := &outliving{parent: parent}
	defer serversOwner.cleanUp()
	storeOwner := &outliving{parent: parent}
	defer storeOwner.cleanUp()

	var empty, running *Store
	for test := range tests {
		ok := parent.Run(test.Name, func(t *testing.T) {
			if empty == nil {
				serversOwner.T = t
				empty = b.withoutStore(serversOwner, servers)
			}

			b.report.begin(t, test.Name)
			if test.Needs.has(OwnServers) {
				defer empty.restoreServers(t)
			}

			if test.Needs.has(OwnStore) {
				storeOwner.cleanUp()
				running = nil
				test.Run(t, empty)
				return
			}

			if running == nil {
				storeOwner.T = t
				running = empty.startGiven(storeOwner)
			}
			running.showLogsIfFailed(t)
			test.Run(t, running.withProcesses(t))
		})
		if !ok && empty == nil {
			return // the servers do not start, so the other tests would fail in the same way
		}
	}
}

// outliving lets a test start a store that later tests also use. An error fails the test that
// starts the store. The store runs until cleanUp, and its files stay until the end of parent.
type outliving struct {
	*testing.T // gets the errors

	parent   *testing.T
	cleanups []func()
}

func (o *outliving) Cleanup(f func())         { o.cleanups = append(o.cleanups, f) }
func (o *outliving) Failed() bool             { return false } // each test shows the logs of its own failure
func (o *outliving) Context() context.Context { return o.parent.Context() }
func (o *outliving) TempDir() string          { return o.parent.TempDir() }

// cleanUp calls the functions that were passed to Cleanup, the last one first. It may run in any
// goroutine, so they must report errors with assert, not with require.
func (o *outliving) cleanUp() {
	o.T = o.parent // the test that started the store has ended, and failing it now would panic

	for _, cleanup := range slices.Backward(o.cleanups) {
		cleanup()
	}
	o.cleanups = nil
}

// isExternal reports whether the tests run against a server that they did not start (-api).
func isExternal() bool { return len(externalAddresses()) > 0 }

// externalAddresses returns the addresses in -api, or nil.
func externalAddresses() []string {
	api := flag.Lookup("api")
	if api == nil || api.Value.String() == "" {
		return nil
	}
	return strings.Split(api.Value.String(), ",")
}
