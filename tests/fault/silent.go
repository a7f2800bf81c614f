package fault

import (
	"fmt"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
)

// silentDataServices makes two of six data services accept connections and never respond, while
// their heartbeats continue. They must be skipped, so that most PUTs and GETs do not wait for a
// timeout of five seconds, and used again once they respond.
func silentDataServices(t *testing.T, s *suite.Store) {
	s, gates := s.BehindGates(t)
	s.AwaitSix(t)
	stored := suite.NewBody(100_000)
	normal := s.TimeRequests(t, stored)
	for _, g := range gates[1:3] {
		g.ShutAfter(0)
	}
	for what, took := range s.TimeRequests(t, stored) {
		suite.RequireAsFast(t, what, took, normal[what])
	}
	suite.OpenAll(gates)
	s.AwaitSix(t)
}

// unreadableShards replaces two shards with FIFOs, which a data service refuses to read. The object
// must stay readable and writable, and both shards must be rebuilt.
func unreadableShards(t *testing.T, s *suite.Store) {
	s.NeedProcesses(t)
	body := suite.NewBody(suite.Stripe + 1000)
	name, files, contents := s.PutShards(t, body)

	replaceWithFIFOs(t, files[0], files[1])
	start := time.Now()
	s.Put(t, suite.NewName(), body)
	require.Less(t, time.Since(start), suite.RepairTimeout, "a PUT waits for a FIFO")
	awaitRegularFiles(t, files[0], files[1])
	s.RequireShards(t, body, contents)

	replaceWithFIFOs(t, files[1], files[2])
	start = time.Now()
	s.RequireObject(t, name, body)
	require.Less(t, time.Since(start), suite.RepairTimeout, "a GET waits for a FIFO")
	awaitRegularFiles(t, files[1], files[2])
	s.RequireShards(t, body, contents)
}

func replaceWithFIFOs(t *testing.T, files ...string) {
	t.Helper()
	for _, file := range files {
		remove(t, file)
		require.NoError(t, syscall.Mkfifo(file, 0o644))
	}
}

// awaitRegularFiles waits until repairs have replaced the FIFOs. Reading one would hang the test.
func awaitRegularFiles(t *testing.T, files ...string) {
	t.Helper()
	for _, file := range files {
		suite.Eventually(t, suite.RepairTimeout, func() error {
			info, err := os.Lstat(file)
			if err != nil {
				return err
			}
			if !info.Mode().IsRegular() {
				return fmt.Errorf("an unreadable shard was not rebuilt: %s", file)
			}
			return nil
		})
	}
}
