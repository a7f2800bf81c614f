package journal

import (
	"net/http"
	"os"
	"path/filepath"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
)

// With -server, maintenance cannot stop alone. A test that stops it only to lose or restore the index
// stops Maintenance.Whole(). Then the index is a directory that it removes or replaces, as an
// operator would, and the command recovers a server that is not running.

// isServerStopped is false for a store of several programs.
func (j journaled) isServerStopped() bool {
	if !suite.IsServer() {
		return false
	}

	select {
	case <-j.Cluster.Server.Exited():
		return true
	default:
		return false
	}
}

// startStoppedServer does nothing in a store of several programs.
func (j journaled) startStoppedServer() {
	if j.isServerStopped() {
		require.NoError(j.t, j.Cluster.Resume(j.t.Context()))
	}
}

func (j journaled) indexDir() string { return filepath.Join(j.Cluster.ServerDir(), "index") }

// copyIndexDir is snapshot for a server. restore starts it on the copy, and waits until it responds.
func (j journaled) copyIndexDir() (restore func()) {
	server := j.Cluster.Server
	backup := j.t.TempDir()

	require.NoError(j.t, server.Stop())
	require.NoError(j.t, os.CopyFS(backup, os.DirFS(j.indexDir())))
	require.NoError(j.t, j.Cluster.Resume(j.t.Context()))

	return func() {
		require.NoError(j.t, server.Stop())
		require.NoError(j.t, os.RemoveAll(j.indexDir()))
		require.NoError(j.t, os.CopyFS(j.indexDir(), os.DirFS(backup)))

		require.NoError(j.t, server.Start())
		suite.Eventually(j.t, suite.MaintenanceTimeout, func() error {
			_, err := j.Do(j.t.Context(), http.MethodGet, server.URL()+"/healthz", nil)
			return err
		})
	}
}

// preventCheckpoints kills maintenance, because a checkpoint would drop documents that the test
// deletes. In a server it runs on, so the test must have written too little for a checkpoint.
func (j journaled) preventCheckpoints() {
	if !suite.IsServer() {
		j.Cluster.Maintenance.Kill()
	}
}
