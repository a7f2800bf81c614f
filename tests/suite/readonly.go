package suite

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tools/ci"
	"gostore/tools/cluster"
)

// storeRootMustExist starts a second server with STORE_ROOT_MUST_EXIST. It must not create a missing directory, and
// must refuse one that the first server uses.
func storeRootMustExist(t *testing.T, s *Store) {
	p := s.storageProcesses()[0]
	start := func(command string) (line string) {
		out, err := exec.Command("sh", "-c", "STORE_ROOT_MUST_EXIST=1 "+command).CombinedOutput()
		require.Error(t, err)
		require.Equal(t, 1, strings.Count(string(out), "\n"), "%s", out)
		return string(out)
	}
	missing := filepath.Join(t.TempDir(), "missing")
	line := start(strings.Replace(p.Command(), "STORE_ROOT="+p.Root, "STORE_ROOT="+missing, 1))
	require.Contains(t, line, "STORE_ROOT="+missing+" is not an existing directory")
	require.NoDirExists(t, missing)
	require.Contains(t, start(s.secondCommand(t, p)), "in use by another process")
}

// readOnlyDisk restarts a server on a disk that has become read-only. It must serve its objects and report the
// problem, even if the disk has no ID yet.
func readOnlyDisk(t *testing.T, s *Store) {
	p, stored := s.storageProcesses()[0], map[string][]byte{}
	for range 20 {
		name, body := NewName(), NewBody(5000)
		s.Put(t, name, body)
		stored[name] = body
	}
	require.NoError(t, os.WriteFile(filepath.Join(p.Root, "temp", "left"), nil, 0o600))
	require.NoError(t, p.Stop())
	require.NoError(t, os.RemoveAll(filepath.Join(p.Root, "id")))
	writableAgain := makeReadOnly(t, p.Root)
	require.NoError(t, p.Start())
	Eventually(t, 20*time.Second, func() error { return s.checkUnhealthy(t, p, "read-only") })
	for name, body := range stored {
		Eventually(t, 10*time.Second, func() error { return s.TryGet(t.Context(), s.API[0], name, body) })
	}
	got := s.writeTo(t, p, NewBody(10))
	RequireError(t, http.StatusInsufficientStorage, got)
	require.Equal(t, "the disk is read-only\n", string(got.Body))
	if spreading().has(s.chapter) { // the others take the new objects
		for range 10 {
			s.Put(t, NewName(), NewBody(5000))
		}
	}
	require.Contains(t, requireExit(t, 1, s.secondCommand(t, p)), "in use by another process")

	require.NoError(t, p.Stop())
	writableAgain()
	s.restartAll(t)
	require.NoFileExists(t, filepath.Join(p.Root, "temp", "left"))
	s.Put(t, NewName(), NewBody(10))
}

// objectsNotWritable forbids a data service to write to its objects directory. It must say so and report no space,
// until it may write again.
func objectsNotWritable(t *testing.T, s *Store) {
	forbid, allow := []string{"chmod", "u-w"}, []string{"chmod", "u+w"}
	if os.Geteuid() == 0 { // root ignores permissions, and not every file system has attributes
		forbid, allow = []string{"chattr", "+i"}, []string{"chattr", "-i"}
		s = s.Another(t, func(cfg *cluster.Config) { MountImage(t, filepath.Join(cfg.Dir, "1")) })
	} else {
		s = s.Another(t, func(*cluster.Config) {})
	}
	p := s.Cluster.Data[0]
	held, dir := s.putOnAll(t), filepath.Join(p.Root, "objects")
	require.NoError(t, exec.Command(forbid[0], forbid[1], dir).Run())
	Eventually(t, countsTimeout, func() error { return s.checkUnhealthy(t, p, "cannot write to STORE_ROOT/objects") })
	s.awaitSpace(t, p, false)
	require.NoError(t, s.GetAll(t, held))
	require.NoError(t, exec.Command(allow[0], allow[1], dir).Run())
	s.awaitSpace(t, p, true)
	require.NoError(t, p.AwaitHealthy(t.Context()))
}

// checkUnhealthy returns nil if the health check of a service fails for this reason.
func (s *Store) checkUnhealthy(t *testing.T, p *cluster.Process, reason string) error {
	got, err := s.Do(t.Context(), http.MethodGet, p.URL()+"/healthz", nil)
	if err == nil && (got.Status != http.StatusServiceUnavailable || !strings.Contains(string(got.Body), reason)) {
		err = fmt.Errorf("healthz: %d %s", got.Status, got.Body)
	}
	return err
}

// writeTo asks a server with a STORE_ROOT to store body. From chapter 4 on, it only starts the upload.
func (s *Store) writeTo(t *testing.T, p *cluster.Process, body []byte) Answer {
	t.Helper()
	name := hash.Of(body).Hex()
	switch {
	case s.chapter < 4:
		return s.Send(t, http.MethodPut, p.URL()+"/objects/"+name, body)
	case s.chapter > 4:
		name += ".0"
	}
	return s.SendWith(t, http.MethodPost, p.URL()+"/temp/"+name, http.Header{"Size": {fmt.Sprint(len(body))}}, nil)
}

// makeReadOnly uses a bind mount to make a directory read-only until undo is called. It skips the test if that is
// impossible.
func makeReadOnly(t *testing.T, dir string) (undo func()) {
	t.Helper()
	mount := func(args ...string) {
		if out, err := exec.Command("mount", args...).CombinedOutput(); err != nil {
			ci.Missing(t, "not tested: a read-only disk needs the right to mount: %v: %s", err, out)
		}
	}
	mount("--bind", dir, dir)
	t.Cleanup(func() { _ = exec.Command("umount", "--lazy", dir).Run() }) // undo may have been called
	mount("-o", "remount,bind,ro", dir)
	return func() { require.NoError(t, exec.Command("umount", dir).Run()) }
}
