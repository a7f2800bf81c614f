package suite

import (
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"gostore/tools/cluster"

	"github.com/stretchr/testify/require"
)

// restartAll restarts every service.
func (s *Store) restartAll(t *testing.T) {
	t.Helper()
	for _, p := range s.Cluster.All() {
		require.NoError(t, p.Stop()) // Stop accepts a process that has stopped
	}
	require.NoError(t, s.Cluster.Resume(t.Context()))
}

// restart stops and starts every service. All objects must still be there.
func restart(t *testing.T, s *Store) {
	stored := map[string][]byte{}
	for range Size(6, 20) {
		name := NewName()
		body := NewBody(5000)
		s.Put(t, name, body)
		stored[name] = body
	}

	s.restartAll(t)

	for name, body := range stored {
		s.RequireObject(t, name, body)
	}
}

// stopFinishesRequests stops a service during a PUT. The PUT must succeed.
func stopFinishesRequests(t *testing.T, s *Store) {
	s.awaitPuts(t)
	name := NewName()
	body := NewBody(2 << 20)
	half := len(body) / 2
	put := s.BeginPut(t, s.API[0], name, body, half)
	s.RequireFiles(t, 1, body[:prefixLen])

	service := s.Cluster.API[0]
	stopped := make(chan error, 1)
	go func() { stopped <- service.Stop() }()
	Eventually(t, 5*time.Second, func() error { return checkNotListening(service.Address) })

	put.Write(t, body[half:])
	got, err := put.Answer(10 * time.Second)
	require.NoError(t, err, "a service that stops does not finish a running PUT")
	RequireStatus(t, http.StatusOK, got, "a PUT that runs while its service stops")
	require.NoError(t, <-stopped)

	s.restartAll(t)
	s.RequireObject(t, name, body)
}

// checkNotListening returns nil if address does not accept connections.
func checkNotListening(address string) error {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return nil
	}
	_ = conn.Close() // nothing was sent
	return fmt.Errorf("%s still listens", address)
}

// killInMidPut kills (-9) the process that has written half of an object. After a restart, no part
// of it may be left. It needs a new store: the faults of earlier tests may have left uploads, which
// stay for half an hour, and repairs.
func killInMidPut(t *testing.T, s *Store) {
	s = s.Another(t, func(*cluster.Config) {})
	s.awaitPuts(t)

	name := NewName()
	body := NewBody(2 << 20)
	put := s.BeginPut(t, s.API[0], name, body, len(body)/2)
	halfWritten := s.RequireFiles(t, 1, body[:prefixLen])[0]

	victim := s.OwnerOf(t, halfWritten)
	victim.Kill()
	s.RequireFiles(t, 1, body[:prefixLen]) // without a half-written file this test proves nothing
	_ = put.conn.Close()                   // with TLS this fails if the victim was the other end

	require.NoError(t, victim.Start())
	require.NoError(t, s.Cluster.AwaitHealthy(t.Context()))
	s.RequireNoTemp(t)
	s.requireNothingStored(t, name, body[:prefixLen])
}

// storeRootInUse starts a second server on a STORE_ROOT that is in use. It must refuse to start.
func storeRootInUse(t *testing.T, s *Store) {
	out := requireExit(t, 1, s.secondCommand(t, s.storageProcesses()[0]))
	require.Contains(t, out, "in use by another process")
	require.Equal(t, 1, strings.Count(out, "\n"), out)
}

// restartWith restarts processes with an additional environment variable.
func (s *Store) restartWith(t *testing.T, processes []*cluster.Process, setting string) {
	t.Helper()
	if s.isPaused { // in place of a stopped maintenance program, which would start now
		s.setPaused(t, false)
	}

	for _, p := range processes {
		p = p.Whole()
		require.NoError(t, p.Stop())
		p.Env = append(p.Env, setting)
	}
	require.NoError(t, s.Cluster.Resume(t.Context()))
}
