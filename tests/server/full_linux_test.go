package server

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
)

// newSmallStore returns a store on a file system of its own. Its default reserve is 64 MiB.
func newSmallStore(t *testing.T, mib int, env ...string) *store {
	s := newStore(t, env...)
	disk := filepath.Dir(s.dir)

	size := fmt.Sprintf("size=%dm", mib)
	if output, err := exec.Command("mount", "-t", "tmpfs", "-o", size, "gostore", disk).CombinedOutput(); err != nil {
		ci.Missing(t, "not tested: a full disk needs the right to mount a tmpfs: %v: %s", err, output)
	}

	// A process of its own unmounts it when its input ends, so that also works if the test is killed.
	cmd := exec.Command("sh", "-c", `cat; umount "$0" || umount -l "$0"`, disk)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	input, err := cmd.StdinPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())

	t.Cleanup(func() {
		require.NoError(t, input.Close())
		require.NoError(t, cmd.Wait())
	})
	return s
}

// fillDisk takes all free space, as another program might. It returns the file that it has written.
func (s *store) fillDisk() string {
	filler, err := os.Create(filepath.Join(filepath.Dir(s.dir), "filler"))
	require.NoError(s.t, err)
	defer filler.Close() // its content does not matter

	zeros := make([]byte, 1<<20)
	for err == nil {
		_, err = filler.Write(zeros)
	}
	require.ErrorIs(s.t, err, syscall.ENOSPC)
	return filler.Name()
}

// TestFullDisk lets clients fill the disk. In the second case, another program then takes the reserve.
func TestFullDisk(t *testing.T) {
	slow(t)
	const size = 1 << 20

	for _, who := range []string{"clients", "another program"} {
		t.Run(who, func(t *testing.T) {
			t.Parallel()
			s := newSmallStore(t, 100, "ORPHAN_AGE=10s")
			c := s.startFilled()

			for i := range 100 {
				require.NoError(t, c.put(fmt.Sprint("small-", i), nil))
			}

			var keys []string
			for {
				key := fmt.Sprint("large-", len(keys))
				if err := c.put(key, content(key, size)); err != nil {
					require.Equal(t, http.StatusInsufficientStorage, statusOf(err), err)
					break
				}
				keys = append(keys, key)
			}
			require.Greater(t, len(keys), 10)
			c.requireRefusedUploads(6)
			if who == "another program" {
				s.fillDisk()
				c.requireRefusedUploads(1) // more might need SPOOL_DIR, and get its 503
			}

			for _, end := range []func(*server){(*server).stop, (*server).kill} {
				end(s.server)
				s.start()
				c.requireFilled()
				c.requireObject(keys[0], size)
			}

			for i := range 100 { // they make the index grow, as the deletions of a larger store would
				require.NoError(t, c.remove(fmt.Sprint("small-", i)))
			}
			shards := len(shardsOf(t, s.path("disks/1")))
			for _, key := range keys {
				require.NoError(t, c.remove(key))
			}
			await(t, "the collector", func() bool { return len(shardsOf(t, s.path("disks/1"))) <= shards-len(keys)/2 })

			if who == "clients" {
				await(t, "space", func() bool { return c.put("again", content("again", size)) == nil })
				c.requireObject("again", size)
			}
			c.requireFilled()
		})
	}
}

// requireRefusedUploads sends objects concurrently. The first has two pieces, and the others one.
func (c client) requireRefusedUploads(count int) {
	var clients sync.WaitGroup
	data := content("refused", 8<<20+100)
	for i := range count {
		clients.Go(func() {
			err := c.put(fmt.Sprint("refused-", i), data[i<<18:])
			assert.Equal(c.t, http.StatusInsufficientStorage, statusOf(err), "upload %d: %v", i, err)
		})
	}
	clients.Wait()
}
