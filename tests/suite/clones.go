package suite

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/cluster"
)

// copyOfDiskExits starts a data service on a copy of a disk that is in use. It must exit, and no API service may send
// it content, not even one that asks for heartbeats meanwhile. The original must keep running, and log the copy once.
func copyOfDiskExits(t *testing.T, s *Store) {
	s = s.Another(t, func(*cluster.Config) {})
	s.putOnAll(t)
	s.AwaitJournal(t)
	s.RequireNoTemp(t)
	original, clone := s.Cluster.Data[0], s.Cluster.Data[1]
	s.copyRoot(t, original, clone)
	before, err := StoredFiles(clone.Root)
	require.NoError(t, err)
	require.NoError(t, errors.Join(s.Cluster.API[0].Stop(), clone.Start(), s.Cluster.API[0].Start()))
	require.NoError(t, s.Cluster.API[0].AwaitHealthy(t.Context()))
	for range 30 {
		Eventually(t, recoveryTimeout, func() error { return s.TryPut(t.Context(), s.API[0], NewName(), NewBody(100)) })
	}
	require.ErrorContains(t, clone.AwaitHealthy(t.Context()), "error: STORE_ROOT has the same ID as that of "+
		original.Address)
	after, err := StoredFiles(clone.Root)
	require.NoError(t, err)
	require.Equal(t, before, after)

	require.NoError(t, original.AwaitHealthy(t.Context()))
	log, err := os.ReadFile(original.LogFile())
	require.NoError(t, err)
	require.Equal(t, 1, strings.Count(string(log), `on the copy" address=`+clone.Address))
}

// clonesStartTogether starts a disk and its copy while the broker is down, so that neither sends heartbeats when it is
// back. At most one of them may join the store.
func clonesStartTogether(t *testing.T, s *Store) {
	data := s.Another(t, func(*cluster.Config) {}).Cluster.Data
	require.NoError(t, data[0].Stop())
	s.copyRoot(t, data[0], data[1])
	s.Inject(t, s.Servers.StopBroker(t.Context()))
	require.NoError(t, errors.Join(data[0].Start(), data[1].Start(), s.Servers.StartBroker(t.Context())))
	require.ErrorContains(t, errors.Join(data[0].AwaitHealthy(t.Context()), data[1].AwaitHealthy(t.Context())),
		"has the same ID")
}

// diskMoves kills a data service and immediately starts it at another address. It must not take itself for a copy.
func diskMoves(t *testing.T, s *Store) {
	s = s.Another(t, func(*cluster.Config) {})
	held, p := s.putOnAll(t), s.Cluster.Data[0]
	p.Kill()
	s.ChangeAddress(t, p)
	require.NoError(t, p.Start())
	require.NoError(t, p.AwaitHealthy(t.Context()))
	Eventually(t, recoveryTimeout, func() error { return s.GetAll(t, held) })
}

// copyRoot stops the data service to, and gives it a new address and a copy of the root of from.
func (s *Store) copyRoot(t *testing.T, from, to *cluster.Process) {
	t.Helper()
	require.NoError(t, errors.Join(to.Stop(), os.RemoveAll(to.Root), os.CopyFS(to.Root, os.DirFS(from.Root))))
	s.ChangeAddress(t, to)
}

// ChangeAddress makes a stopped service listen on another port when it starts again.
func (s *Store) ChangeAddress(t *testing.T, p *cluster.Process) {
	t.Helper()
	p.Address = s.NewAddress(t)
	t.Cleanup(p.Kill)                                  // before its port is released
	p.Env = append(p.Env, "LISTEN_ADDRESS="+p.Address) // the last value of a variable counts
}
