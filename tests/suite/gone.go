package suite

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/cluster"
)

// fileComesBack moves a file away, requests its object, and moves the file back. The object must
// become readable again without a restart.
func fileComesBack(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	name := NewName()
	body := NewBody(1000)
	s.Put(t, name, body)

	file := s.RequireFiles(t, 1, body[:prefixLen])[0]
	moved := filepath.Join(s.OwnerOf(t, file).Root, NewName())
	require.NoError(t, os.Rename(file, moved))
	for range 2 { // the first GET makes the data service forget the file
		s.requireNoHolder(t, name, "the GET of an object whose file is missing")
	}

	require.NoError(t, os.Rename(moved, file))
	Eventually(t, recoveryTimeout, func() error { return s.TryGet(t.Context(), s.API[0], name, body) })
}

// storeRootGone renames the STORE_ROOT of a data service, then puts an empty directory in its
// place. The data service must report that it is not ready, get no new objects, and not say that
// its objects do not exist. When the root is back, the objects must be readable again.
func storeRootGone(t *testing.T, s *Store) {
	held, p := s.putOnEach(t)
	gone := p.Root + ".gone"
	require.NoError(t, os.Rename(p.Root, gone))
	for name := range held {
		got := s.Get(t, name)
		require.Contains(t, []int{http.StatusOK, http.StatusServiceUnavailable}, got.Status, "%s", got.Body)
	}
	Eventually(t, recoveryTimeout, func() error { return s.checkRootGone(t, p) })
	if wholeObjects().has(s.chapter) {
		s.awaitAllReplies(t)
	}
	for _, dir := range []string{"objects", "temp"} {
		require.NoError(t, os.MkdirAll(filepath.Join(p.Root, dir), 0o755))
	}
	require.NoError(t, os.WriteFile(filepath.Join(p.Root, "lock"), nil, 0o600))
	Eventually(t, 2*recoveryTimeout, func() error { return s.checkUnused(t, p) })
	require.NoError(t, s.checkRootGone(t, p))
	require.NoError(t, os.RemoveAll(p.Root))
	require.NoError(t, os.Rename(gone, p.Root))
	Eventually(t, 2*recoveryTimeout, func() error { return s.GetAll(t, held) })
	require.NoError(t, s.Cluster.AwaitHealthy(t.Context()))
}

// putOnEach puts objects until the third data service holds one. It returns the objects and that
// service.
func (s *Store) putOnEach(t *testing.T) (held map[string][]byte, p *cluster.Process) {
	t.Helper()
	held, p = map[string][]byte{}, s.Cluster.Data[2]
	Eventually(t, 2*recoveryTimeout, func() error {
		name, body := NewName(), NewBody(1000)
		s.Put(t, name, body)
		held[name] = body
		if len(s.ObjectFiles(t, p)) == 0 {
			return fmt.Errorf("%s has none of %d objects", p.Name, len(held))
		}
		return nil
	})
	return held, p
}

// checkRootGone returns nil if a data service reports that its root is gone.
func (s *Store) checkRootGone(t *testing.T, p *cluster.Process) error {
	got, err := s.Do(t.Context(), http.MethodGet, p.URL()+"/healthz", nil)
	if err == nil && (got.Status != http.StatusServiceUnavailable || !strings.Contains(string(got.Body),
		"the store root is gone")) {
		err = fmt.Errorf("healthz: %d %s", got.Status, got.Body)
	}
	return err
}

// checkUnused returns nil if ten objects can be stored, none of them in the root of p.
func (s *Store) checkUnused(t *testing.T, p *cluster.Process) error {
	for range 10 {
		if err := s.TryPut(t.Context(), s.API[0], NewName(), NewBody(1000)); err != nil {
			return err
		}
	}
	files, err := filesBelow(p.Root)
	if err == nil && len(files) > 1 { // one file is the lock
		err = errors.New("files are in a root that is not the one that was opened")
	}
	return err
}
