package suite

import (
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/cluster"
)

// diskHasFailed is what a server says about a disk whose fsync returns EIO.
const diskHasFailed = "fsync has failed: input/output error"

// failingFsync makes every fsync fail on two of nine disks, or on the only one. They must report that, take no new
// files and still serve reads. PUTs must succeed on the other disks. The two must recover without a restart.
func failingFsync(t *testing.T, s *Store) {
	s = s.Another(t, func(cfg *cluster.Config) {
		if len(cfg.DataServices) > 0 {
			more := takePorts(t, 6)
			cfg.DataServices = append(more[:3:3], cfg.DataServices...)
			cfg.DebugAddresses = append(more[3:], cfg.DebugAddresses...)
		}
	})
	failing := s.storageProcesses()[:min(2, len(s.storageProcesses()))]
	held := map[string][]byte{}
	for range 10 {
		name := NewName()
		held[name] = NewBody(Wide)
		s.Put(t, name, held[name])
	}
	var repairs []func()
	for _, p := range failing {
		repairs = append(repairs, s.failFsync(t, p))
	}
	for _, p := range failing {
		Eventually(t, countsTimeout, func() error { return s.checkUnhealthy(t, p, diskHasFailed) })
		Eventually(t, countsTimeout, func() error { return hasLine(p, "the disk has failed") })
		awaitSpace(t, p, false)
		RequireError(t, http.StatusServiceUnavailable, s.writeTo(t, p, NewBody(10)))
	}
	require.NoError(t, s.GetAll(t, held))
	if spreading().has(s.chapter) {
		for range 10 {
			s.Put(t, NewName(), NewBody(2<<20))
		}
	}
	for _, repair := range repairs {
		repair()
	}
	for _, p := range failing {
		awaitSpace(t, p, true)
		require.NoError(t, p.AwaitHealthy(t.Context()))
		require.Equal(t, http.StatusOK, s.writeTo(t, p, NewBody(10)).Status)
	}
}

// failingFsyncOfDirectory fails the fsync that follows the rename. The new file must not stay in objects/, where a
// retry would find it and succeed. A corrupt file that it has replaced must be back.
func failingFsyncOfDirectory(t *testing.T, s *Store) {
	s = s.Quiet(t)
	body := NewBody(Wide)
	s.Put(t, NewName(), body)
	original := s.contentFiles(t, body)[0]
	holder, name := s.OwnerOf(t, original), filepath.Base(original)
	file, err := os.ReadFile(original)
	require.NoError(t, err)
	var others []*cluster.Process // each is used once, because it refuses everything after a failure
	for _, p := range s.Cluster.Data {
		if p != holder {
			others = append(others, p)
		}
	}
	fail := func(p *cluster.Process, by delivery) {
		s.failFsync(t, p, "-P", filepath.Dir(s.PathOf(p.Root, name)))
		for range 2 {
			RequireError(t, http.StatusServiceUnavailable, s.deliver(t, p, by, name, file), by.route)
		}
		Eventually(t, countsTimeout, func() error { return s.checkUnhealthy(t, p, diskHasFailed) })
	}
	for i, by := range s.deliveries() {
		fail(others[i], by)
		require.NoFileExists(t, s.PathOf(others[i].Root, name), by.route)
	}
	require.NoError(t, os.WriteFile(original, file[1:], 0o644))
	fail(holder, s.deliveries()[0])
	requireFile(t, original, file[1:])

	require.NoError(t, os.WriteFile(original, file, 0o644)) // as if the disk had failed to remove it
	for _, by := range s.deliveries() {
		RequireError(t, http.StatusServiceUnavailable, s.deliver(t, holder, by, name, file), by.route)
	}
	if storedOnce().has(s.chapter) {
		RequireError(t, http.StatusServiceUnavailable, s.Send(t, http.MethodPost, holder.URL()+"/objects/"+name, nil))
	}
	s.RequireNoTemp(t)
}

// failFsync makes the fsyncs of a process return EIO until repair is called or the test ends. The options of strace
// may select some of them.
func (s *Store) failFsync(t *testing.T, p *cluster.Process, options ...string) (repair func()) {
	t.Helper()
	options = append(options, "-e", "trace=fsync", "-e", "inject=fsync:error=EIO", "-o", os.DevNull)
	return s.attachStrace(t, p, options...)
}

func requireFile(t *testing.T, path string, want []byte) {
	t.Helper()
	now, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, want, now, "the file %s has the wrong bytes", path)
}
