package suite

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
	"gostore/tools/cluster"
	"gostore/tools/gate"
)

// diskSize is the size of a small disk, in MiB.
const diskSize = 24

// OnSmallDisks starts another store with a small tmpfs for each data service. It skips the test if it cannot mount
// them.
func (s *Store) OnSmallDisks(t *testing.T) *Store {
	t.Helper()
	return s.OnDisksOf(t, diskSize)
}

// OnDisksOf is like OnSmallDisks, with disks of so many MiB.
func (s *Store) OnDisksOf(t *testing.T, mib int) *Store {
	t.Helper()
	return s.Another(t, func(cfg *cluster.Config) {
		for i := range cfg.DataServices {
			mountTmpfs(t, filepath.Join(cfg.Dir, strconv.Itoa(i+1)), mib)
		}
	})
}

// InterfereOnSmallDisks is like Interfere, with the disks of OnSmallDisks.
func (s *Store) InterfereOnSmallDisks(t *testing.T, settings ...string) (another *Store, set func(gate.Fault)) {
	t.Helper()
	address, set := s.Gates.HTTP(t, s.Servers.URLs().Elasticsearch)
	another = s.Another(t, func(cfg *cluster.Config) {
		cfg.Servers = gated{s.Servers, address}
		cfg.Env = settings
		for i := range cfg.DataServices {
			mountTmpfs(t, filepath.Join(cfg.Dir, strconv.Itoa(i+1)), diskSize)
		}
	})
	return another, set
}

// OnNineSmallDisks is like OnSmallDisks, with three data services in each of three failure domains. The first three are
// in host0, the next in host1, and the last in host2.
func (s *Store) OnNineSmallDisks(t *testing.T, settings ...string) *Store {
	t.Helper()
	return s.Another(t, func(cfg *cluster.Config) {
		cfg.DataServices = s.NewAddresses(t, 9)
		cfg.Env = append(cfg.Env, settings...)
		for i := range cfg.DataServices {
			mountTmpfs(t, filepath.Join(cfg.Dir, strconv.Itoa(i+1)), diskSize)
			cfg.DataEnv = append(cfg.DataEnv, []string{"FAILURE_DOMAIN=host" + strconv.Itoa(i/3)})
		}
	})
}

func mountTmpfs(t *testing.T, dir string, mib int) {
	t.Helper()
	require.NoError(t, os.Mkdir(dir, 0o755))
	size := "size=" + strconv.Itoa(mib) + "m"
	if out, err := exec.Command("mount", "-t", "tmpfs", "-o", size, "gostore", dir).CombinedOutput(); err != nil {
		ci.Missing(t, "not tested: full disks need the right to mount a tmpfs: %v: %s", err, out)
	}
	unmountAtEnd(t, dir)
}

// unmountAtEnd unmounts a file system at the end of the test, even if it is frozen. A separate process does this
// when its input ends, so it also works if the test is killed.
func unmountAtEnd(t *testing.T, dir string) {
	t.Helper()
	const script = `cat; fsfreeze -u "$0" 2>/dev/null; umount "$0" || umount -l "$0"`
	cmd := exec.Command("sh", "-c", script, dir)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // signals to the test must not reach it
	input, err := cmd.StdinPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		_ = input.Close() // Wait reports whether the script succeeded
		require.NoError(t, cmd.Wait())
	})
}

// Fill fills the disk of a data service. free undoes that.
func Fill(t *testing.T, p *cluster.Process) (free func()) {
	t.Helper()
	ballast := filepath.Join(p.Root, "ballast")
	require.ErrorIs(t, os.WriteFile(ballast, make([]byte, (diskSize+1)<<20), 0o644), syscall.ENOSPC)
	return func() { require.NoError(t, os.Remove(ballast)) }
}

// PutRefused sends a PUT that the server may answer before it has read the body. The server then closes the
// connection, so net/http would return the error of its next write, if that comes first, instead of the response.
func (s *Store) PutRefused(t *testing.T, name string, body []byte) Answer {
	t.Helper()
	p := s.BeginPut(t, s.API[0], name, body, 0)
	_, _ = p.conn.Write(body) // fails if the response came first
	got, err := p.Answer(time.Minute)
	require.NoError(t, err)
	return got
}

// fullDisks fills two of six disks. Every PUT must succeed on the others. Then it fills all disks. A PUT must get 507
// and leave no files, and objects must stay readable. Once there is space, PUTs must succeed again.
func fullDisks(t *testing.T, s *Store) {
	s = s.OnSmallDisks(t)
	var frees []func()
	fill := func(from, to int) {
		for _, p := range s.Cluster.Data[from:to] {
			frees = append(frees, Fill(t, p))
		}
	}
	bodies := map[string][]byte{}
	fill(0, 2)
	for range 8 { // some before heartbeats report the full disks, some after
		name, body := NewName(), NewBody(3<<20)
		s.Put(t, name, body)
		bodies[name] = body
	}
	require.NoError(t, s.GetAll(t, bodies))

	fill(2, len(s.Cluster.Data))
	for range 2 {
		name := NewName()
		start := time.Now()
		got := s.PutRefused(t, name, NewBody(3<<20))
		RequireError(t, http.StatusInsufficientStorage, got)
		require.Equal(t, "the disk is full\n", string(got.Body))
		require.Less(t, time.Since(start), 5*time.Second, "no timeout is waited for")
		RequireError(t, http.StatusNotFound, s.Get(t, name))
	}
	require.NoError(t, s.GetAll(t, bodies))
	for _, free := range frees {
		free()
	}
	s.Put(t, NewName(), NewBody(1<<20))
	s.RequireNoTemp(t)
}

// noFreeInodes uses up the inodes of a disk that has plenty of free bytes. Its data service must report no space until
// there are inodes again, and PUTs must go to the others.
func noFreeInodes(t *testing.T, s *Store) {
	s = s.OnSmallDisks(t)
	p := s.Cluster.Data[0]
	ballast := filepath.Join(p.Root, "ballast")
	require.NoError(t, exec.Command("mount", "-o", "remount,nr_inodes=100", p.Root).Run())
	err := os.Mkdir(ballast, 0o755)
	for err == nil {
		err = os.WriteFile(filepath.Join(ballast, NewName()), nil, 0o600)
	}
	require.ErrorIs(t, err, syscall.ENOSPC)
	s.awaitSpace(t, p, false)
	for range 10 {
		s.Put(t, NewName(), NewBody(1000))
	}
	require.NoError(t, os.RemoveAll(ballast))
	s.awaitSpace(t, p, true)
}

// awaitSpace waits until a data service reports that it has space, or that it has none.
func (s *Store) awaitSpace(t *testing.T, p *cluster.Process, want bool) {
	t.Helper()
	Eventually(t, countsTimeout, func() error {
		if free := s.countsOf(t, []*cluster.Process{p})["gostore_disk_free_bytes"]; (free > 0) != want {
			return fmt.Errorf("%s reports %.0f free bytes", p.Name, free)
		}
		return nil
	})
}
