// Package rest tests a store without clients. It must send few requests, and yet respond to a fault as
// soon as a busy store does. budgets.go lists what its programs may do, and how often.
//
//	go test ./v12 -run 'TestChapter/Rest(For|With|Then)' -v
//
// A request for /report, /metrics or /healthz makes a program fetch facts. So these tests send none
// while they wait, and look at the disks and the index instead.
package rest

import (
	"fmt"
	"net/http"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
)

const (
	// An idle program repeats each check one minute after the last. So after this silence it has just
	// done that, and a fault has the longest time to go unnoticed.
	simulatedSilence = 2*time.Minute + 5*time.Second
	// realSilence is for processes. No fact counts for that long.
	realSilence = 10 * time.Second

	// realLimit replaces the time limits of a simulation. It allows for a busy machine, but ends before
	// the next check of an idle program.
	realLimit = 45 * time.Second

	// noticeTime is how old a fault may be before the first request must see it.
	noticeTime = 2 * time.Second
)

// Tests lists the tests. The linter reports an unlisted test as unused.
func Tests() []suite.Test {
	const needs = suite.OwnStore | suite.Simulated

	return suite.Since(12, []suite.Test{
		{Name: "RestForAnHour", Run: restForAnHour, Needs: needs},
		{Name: "RestWithQuota", Run: restWithQuota, Needs: needs},
		{Name: "RestWithHealthChecks", Run: restWithHealthChecks, Needs: needs},
		{Name: "RestThenCrowd", Run: restThenCrowd, Needs: needs},
		{Name: "RestThenProbes", Run: restThenProbes, Needs: needs},
		{Name: "RestThenAccess", Run: restThenAccess, Needs: needs},
		{Name: "RestThenQuota", Run: restThenQuota, Needs: needs},
		{Name: "RestThenBadIndex", Run: restThenBadIndex, Needs: needs},
		{Name: "RestThenSilentDisks", Run: restThenSilentDisks, Needs: needs},
		{Name: "RestThenCutOffNode", Run: restThenCutOffNode, Needs: needs},
		{Name: "RestThenWrongClock", Run: restThenWrongClock, Needs: needs},
		{Name: "RestThenClockJump", Run: restThenClockJump, Needs: suite.OwnStore},
		{Name: "RestThenJournal", Run: restThenJournal, Needs: needs},
		{Name: "RestThenHungUploads", Run: restThenHungUploads, Needs: needs},
		{Name: "RestThenPause", Run: restThenPause, Needs: needs},
		{Name: "RestThenLostDisk", Run: restThenLostDisk, Needs: needs},
		{Name: "RestThenLostPartition", Run: restThenLostPartition, Needs: needs},
		{Name: "RestThenHungDisk", Run: restThenHungDisk, Needs: suite.OwnStore},
		{Name: "RestThenLostHolder", Run: restThenLostHolder, Needs: needs},
		{Name: "RestThenCutOffHolder", Run: restThenCutOffHolder, Needs: needs},
		{Name: "RestThenStatus", Run: restThenStatus, Needs: needs},
		{Name: "RestThenOKToStop", Run: restThenOKToStop, Needs: needs},
		{Name: "RestThenLostBindings", Run: restThenLostBindings, Needs: needs},
		{Name: "RestThenAlarm", Run: restThenAlarm, Needs: needs | suite.OwnServers},
	})
}

// store is a running store with one object, whose name is photo.
type store struct {
	*suite.Store
	t    *testing.T
	body []byte
}

const photo = "photo"

// start runs a store with default settings.
func start(t *testing.T, s *suite.Store) *store {
	return withPhoto(t, s.Maintained(t))
}

func withPhoto(t *testing.T, s *suite.Store) *store {
	started := &store{Store: s, t: t, body: suite.NewBody(suite.Wide)}
	s.AwaitSix(t)
	s.PutSix(t, photo, started.body)
	return started
}

// rest waits until the store is healthy, and uses all its programs. Then it leaves the store alone.
func (s *store) rest() {
	s.t.Helper()
	s.awaitHealthy()

	for _, api := range s.API {
		get := func() error { return s.TryGet(s.t.Context(), api, photo, s.body) }
		suite.Eventually(s.t, suite.MaintenanceTimeout, get)
	}

	if s.IsSimulated() {
		time.Sleep(simulatedSilence)
	} else {
		time.Sleep(realSilence)
	}
}

func (s *store) awaitHealthy() {
	s.t.Helper()
	suite.Eventually(s.t, suite.MaintenanceTimeout, func() error { return s.checkAdmin(0, "^healthy", "status") })
}

// within waits until check returns nil. check must send no request to the store's programs, unless
// that request is the subject of the test.
func (s *store) within(limit time.Duration, what string, check func() error) {
	s.t.Helper()
	if !s.IsSimulated() {
		limit = realLimit
	}

	began := time.Now()
	suite.Eventually(s.t, limit, func() error {
		if err := check(); err != nil {
			return fmt.Errorf("%s takes too long: %w", what, err)
		}
		return nil
	})

	took := time.Since(began)
	s.t.Logf("%s: %v of %v", what, took.Round(100*time.Millisecond), limit)
	require.LessOrEqual(s.t, took, limit, "%s takes too long", what) // the last check may have been slow
}

// needSimulation skips a test that looks into the network.
func needSimulation(t *testing.T, s *suite.Store) {
	if !s.IsSimulated() {
		s.Skip(t, "needs the simulated network: STACK=embedded, and neither -processes nor -tls")
	}
}

// checkAdmin runs admin once. It must exit with code, and print a match of a regular expression.
func (s *store) checkAdmin(code int, output string, args ...string) error {
	out, err := s.Cluster.Admin(s.t.Context(), args...).CombinedOutput()
	if cluster.ExitCode(err) != code || !regexp.MustCompile(output).Match(out) {
		return fmt.Errorf("admin %s: want exit code %d and %q, got error %v and:\n%s", args, code, output, err, out)
	}
	return nil
}

// admin runs a command that must succeed.
func (s *store) admin(args ...string) {
	s.t.Helper()
	require.NoError(s.t, s.checkAdmin(0, "", args...))
}

// elastic sends a request that must succeed. path follows the name of the index.
func (s *store) elastic(method, path, body string) []byte {
	s.t.Helper()
	header := http.Header{"Content-Type": {"application/json"}}
	got := s.SendWith(s.t, method, s.IndexURL()+path, header, []byte(body))
	require.Less(s.t, got.Status, http.StatusMultipleChoices, "%s %s: %s", method, path, got.Body)
	return got.Body
}

// requireRefused checks that the first API service refuses its first GET, and the second its first PUT.
func (s *store) requireRefused(reason string) {
	s.t.Helper()
	requireUnavailable(s.t, reason, s.Send(s.t, http.MethodGet, suite.ObjectURL(s.API[0], photo), nil))
	requireUnavailable(s.t, reason, s.put(s.API[1]))
}

// put sends a small new object.
func (s *store) put(api string) suite.Answer {
	return s.Send(s.t, http.MethodPut, suite.ObjectURL(api, suite.NewName()), suite.NewBody(100))
}

func requireUnavailable(t *testing.T, reason string, got suite.Answer) {
	t.Helper()
	suite.RequireStatus(t, http.StatusServiceUnavailable, got, "the first request after a silence")
	require.Contains(t, string(got.Body), reason)
}
