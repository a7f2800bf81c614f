package server

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const indexFile = "index/index.db"

// withWrongName returns an index in which one object has another name.
func withWrongName(index string) string { return strings.ReplaceAll(index, "size-100", "size-101") }

// TestLostIndex fails if the server starts without its index, or the command in its error does not help.
func TestLostIndex(t *testing.T) {
	slow(t)
	for name, lose := range map[string]func(s *store){
		"directory missing": func(s *store) { require.NoError(s.t, os.RemoveAll(s.path("index"))) },
		"file missing":      func(s *store) { require.NoError(s.t, os.Remove(s.path(indexFile))) },
		"file damaged":      func(s *store) { writeFile(s.t, s.path(indexFile), withWrongName(readFile(s.t, s.path(indexFile)))) },
		"empty damaged":     func(s *store) { writeFile(s.t, s.path(indexFile), "") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newStore(t)
			s.dir += " of Tom's"
			c := s.startFilled()
			s.stop()
			lose(s)

			state := strings.Fields(name)[1]
			refusal := s.refusal()
			require.Contains(t, refusal, " is "+state)
			output, code := s.tryAdmin("account")
			require.Equal(t, 1, code)
			require.Equal(t, refusal, lastError(t, output))

			s.admin("recover", "--dry-run")
			require.Equal(t, refusal, s.refusal())

			s.follow(refusal)
			kept, err := filepath.Glob(s.path("index.damaged-*/index.db"))
			require.NoError(t, err)
			require.Equal(t, state == "damaged", len(kept) == 1)

			s.start()
			c.requireFilled()
			c.mustPut("later", 100)
			s.awaitHealthy()
		})
	}
}

// TestKilledRecovery kills it when it begins the new index, and when that has got an object.
func TestKilledRecovery(t *testing.T) {
	slow(t)
	s := newStore(t)
	c := s.startFilled()
	s.stop()
	writeFile(t, s.path(indexFile), "damaged")

	for _, text := range []string{"", "size-100"} {
		cmd := s.command(t.Context(), nil, "admin", s.dir, "recover")
		require.NoError(t, cmd.Start())
		await(t, "the new index", func() bool {
			built, err := os.ReadFile(s.path("index.new/index.db"))
			hasEnded := !exists(s.path("index.new")) && text != ""
			return err == nil && strings.Contains(string(built), text) || hasEnded
		})
		require.NoError(t, cmd.Process.Kill())
		_ = cmd.Wait() // it may have been faster

		if exists(s.path("index.new")) {
			require.Contains(t, s.refusal(), "recover")
		}
	}

	s.admin("recover")
	s.start()
	c.requireFilled()
}

// TestOlderIndex restores a copy of the index, which has a deleted object and lacks a later one.
func TestOlderIndex(t *testing.T) {
	slow(t)
	for _, state := range []string{"running", "stopped"} {
		t.Run(state, func(t *testing.T) {
			t.Parallel()
			s := newStore(t)
			c := s.startFilled()
			c.mustPut("deleted", 100)
			s.stop()
			older := readFile(t, s.path(indexFile))

			s.start()
			c.mustPut("later", 100)
			require.NoError(t, c.remove("deleted"))
			s.stop()
			writeFile(t, s.path(indexFile), older)

			// From its first moment, the port must refuse.
			s.launch(nil)
			await(t, "the advice", func() bool {
				_, err := c.get("deleted")
				require.Error(t, err)
				require.Contains(t, []int{0, http.StatusServiceUnavailable}, statusOf(err))
				return statusOf(err) != 0 && strings.Contains(s.log(), "is older than the disks")
			})
			s.admin("recover", "--dry-run")
			require.Equal(t, http.StatusServiceUnavailable, statusOf(c.put("refused", nil)))
			require.NotContains(t, s.log(), ready)

			if state == "stopped" {
				s.stop()
			}
			s.follow(s.log())
			if state == "stopped" {
				s.launch(nil)
			}

			s.awaitLog(ready)
			c.requireFilled()
			c.requireObject("later", 100)
			_, err := c.get("deleted")
			require.Equal(t, http.StatusNotFound, statusOf(err))
		})
	}
}

// TestIndexDamagedWhileRunning requires that the server ends with the cause, and neither crashes nor hangs.
func TestIndexDamagedWhileRunning(t *testing.T) {
	slow(t)
	for name, damage := range map[string]func(index string) string{
		"one document": withWrongName,
		"cut":          func(index string) string { return index[:8192] },
		"zeros":        func(index string) string { return strings.Repeat("\x00", len(index)) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newStore(t)
			c := s.startFilled()
			s.stop() // so that the journal has all
			s.start()

			writeFile(t, s.path(indexFile), damage(readFile(t, s.path(indexFile))))
			await(t, "the end of the server", func() bool {
				_, err := c.get("size-100")
				require.NotEqual(t, http.StatusNotFound, statusOf(err))
				return s.hasEnded()
			})
			require.Equal(t, 1, s.exitCode())
			require.Contains(t, lastError(t, s.log()), "is damaged")

			s.follow(s.log())
			s.start()
			c.requireFilled()
		})
	}
}

// TestDamagedDisks damages two disks, and then two others. So the objects survive only if the store
// has repaired the first two by itself.
func TestDamagedDisks(t *testing.T) {
	slow(t)
	for name, damage := range map[string]func(t *testing.T, disk string){
		"lost": func(t *testing.T, disk string) { require.NoError(t, os.RemoveAll(disk)) },
		"shards": func(t *testing.T, disk string) {
			for _, path := range shardsOf(t, disk) {
				writeFile(t, path, "damaged")
			}
		},
		"name of the store": func(t *testing.T, disk string) { writeFile(t, filepath.Join(disk, "store"), "damaged") },
		"other files": func(t *testing.T, disk string) {
			for _, name := range []string{"id", "counter", "pointer", "time", "lock"} {
				writeFile(t, filepath.Join(disk, name), "damaged")
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newStore(t)
			c := s.startFilled()
			s.stop()
			damage(t, s.path("disks/1"))
			damage(t, s.path("disks/2"))

			s.start()
			s.scan()
			c.mustPut("later", 50_000)
			s.stop()

			for _, name := range []string{"disks/3", "disks/4", "index"} {
				require.NoError(t, os.RemoveAll(s.path(name)))
			}
			s.admin("recover")
			s.start()
			c.requireFilled()
			c.requireObject("later", 50_000)
		})
	}
}

// TestLostDisks fails if the server begins an empty store below the old index.
func TestLostDisks(t *testing.T) {
	slow(t)
	s := newStore(t)
	c := s.startFilled()
	s.stop()

	away := filepath.Join(t.TempDir(), "disks")
	require.NoError(t, os.Rename(s.path("disks"), away))
	require.Contains(t, s.refusal(), "restore or mount "+s.path("disks"))

	require.NoError(t, os.Rename(away, s.path("disks")))
	s.start()
	c.requireFilled()
}

// TestPartEnds has a data service that cannot start, and one that ends when it hears a copy of its disk.
func TestPartEnds(t *testing.T) {
	slow(t)
	s := newStore(t)
	s.startFilled()
	s.stop()

	require.NoError(t, os.RemoveAll(s.path("disks/2")))
	writeFile(t, s.path("disks/2"), "")
	require.Regexp(t, "disk2 has ended: .* not a directory", s.refusal())

	require.NoError(t, os.Remove(s.path("disks/2")))
	require.NoError(t, os.CopyFS(s.path("disks/2"), os.DirFS(s.path("disks/1"))))
	require.Regexp(t, "disk[12] has ended: .*copy", s.refusal())
}

func shardsOf(t *testing.T, disk string) []string {
	paths, err := filepath.Glob(filepath.Join(disk, "objects/*/*"))
	require.NoError(t, err)
	return paths
}

// scan verifies all shards, and waits until the store has repaired what that finds.
func (s *store) scan() {
	s.t.Helper()
	asked := time.Now()
	s.admin("scan")

	await(s.t, "the end of the scan", func() bool {
		var status struct {
			Details struct{ ScanBegan, ScanEnded time.Time }
		}
		output, _ := s.tryAdmin("status", "--json")
		require.NoError(s.t, json.NewDecoder(strings.NewReader(output)).Decode(&status), output)

		scan := status.Details
		return scan.ScanBegan.After(asked) && !scan.ScanEnded.Before(scan.ScanBegan)
	})
	s.awaitHealthy()
}
