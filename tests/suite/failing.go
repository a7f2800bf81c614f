package suite

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tools/cluster"
)

// diskHasFailed is what a server says about a disk whose fsync returns EIO.
const diskHasFailed = "fsync has failed: input/output error"

// failedCommit removes the temporary file of a running PUT, or those of two shards. All bytes
// arrive, and only the commit fails. The PUT must fail too, and leave no object.
func failedCommit(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	numLost := 1
	lost := "its file"
	if redundancy().has(s.chapter) {
		numLost = 2
		lost = "two of its six shards"
	}

	name := NewName()
	body := NewBody(4 << 20)
	half := len(body) / 2
	put := s.BeginPut(t, s.API[0], name, body, half)
	for _, file := range s.awaitTempFiles(t, body, numLost) {
		require.NoError(t, os.RemoveAll(file)) // no error if the upload has timed out meanwhile
	}

	put.Write(t, body[half:])
	got, err := put.Answer(time.Minute)
	require.NoError(t, err, "a PUT gets no response after the commit of %s has failed", lost)
	require.GreaterOrEqual(t, got.Status, http.StatusInternalServerError,
		"a PUT gets %d instead of 5xx, although the commit of %s has failed", got.Status, lost)
	RequireError(t, http.StatusNotFound, s.Get(t, name), "the GET of an object whose commit has failed")
}

// awaitTempFiles waits until a running PUT of body has n temporary files, and returns n of them.
func (s *Store) awaitTempFiles(t *testing.T, body []byte, n int) []string {
	t.Helper()
	mark := body[:headerSize]
	if redundancy().has(s.chapter) {
		blobHash := hash.Of(body)
		mark = blobHash[:] // it is in the header of each shard
	}

	var found []string
	Eventually(t, time.Minute, func() error {
		files, err := s.tempFiles()
		if err != nil {
			return err
		}

		found = nil
		for _, file := range files {
			if bytes.Contains(headOf(file), mark) {
				found = append(found, file)
			}
		}
		if len(found) < n {
			return fmt.Errorf("a running PUT has %d files in temp/ instead of at least %d", len(found), n)
		}
		return nil
	})
	return found[:n]
}

// headOf returns the first headerSize bytes of a temporary file, or nil if it is shorter or gone.
func headOf(path string) []byte {
	file, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer file.Close() // opened for reading

	head := make([]byte, headerSize)
	if _, err := io.ReadFull(file, head); err != nil {
		return nil
	}
	return head
}

// failingFsync makes every fsync fail on two of nine disks, or on the only one. They must report that, take no new
// files and still serve reads. PUTs must succeed on the other disks. The two must recover without a restart.
func failingFsync(t *testing.T, s *Store) {
	s = s.Another(t, func(cfg *cluster.Config) {
		if len(cfg.DataServices) > 0 {
			more := s.NewAddresses(t, 6)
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
		s.awaitSpace(t, p, false)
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
		s.awaitSpace(t, p, true)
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
	require.True(t, bytes.Equal(want, now), "the file %s has %d bytes, different from the %d that it should have",
		path, len(now), len(want))
}
