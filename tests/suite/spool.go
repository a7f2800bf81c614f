package suite

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tools/cluster"
)

// receivingBuffers returns how many pieces an API service with 1 GiB receives in memory. Others arrive in files.
func (s *Store) receivingBuffers() int {
	if pipelining().has(s.chapter) {
		return 8
	}
	return 4
}

// slowPatch is a PATCH of a whole upload, whose body the test sends bit by bit.
type slowPatch struct {
	SlowPut
	upload Upload
	sent   int
}

// beginPatch starts an upload on the first API service, and returns when that asks for the body.
func (s *Store) beginPatch(t *testing.T, size int) *slowPatch {
	t.Helper()
	p := &slowPatch{upload: s.BeginUpload(t, NewBody(size))}
	p.conn = s.dial(t, s.API[0])

	p.Write(t, fmt.Appendf(nil, "PATCH %s HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n", p.upload.ID, size))
	require.NoError(t, PatchHeader(0).Write(p.conn))
	p.Write(t, []byte("Expect: 100-continue\r\n\r\n"))
	p.awaitContinue(t)
	return p
}

// send sends the next n bytes. If the server has closed the connection, finish says why.
func (p *slowPatch) send(n int) {
	_, _ = p.conn.Write(p.upload.Body[p.sent : p.sent+n])
	p.sent += n
}

// finish sends the rest and returns the response. If there is none, the status is 0.
func (p *slowPatch) finish() Answer {
	p.send(len(p.upload.Body) - p.sent)

	got, err := p.Answer(time.Minute)
	if err != nil {
		return Answer{Body: []byte(err.Error())}
	}
	return got
}

// beginPatches starts n uploads of size bytes, and sends the first half of each.
func (s *Store) beginPatches(t *testing.T, n, size int) []*slowPatch {
	t.Helper()
	var patches []*slowPatch
	for range n {
		p := s.beginPatch(t, size)
		p.send(size / 2)
		patches = append(patches, p)
		sendOneByte(patches)
	}
	return patches
}

// sendOneByte keeps requests from timing out.
func sendOneByte(patches []*slowPatch) {
	for _, p := range patches {
		p.send(1)
	}
}

// trickleDuring lets the requests send ten bytes a second, until do returns.
func trickleDuring(patches []*slowPatch, do func() error) error {
	done := make(chan error, 1)
	go func() { done <- do() }()

	for {
		select {
		case err := <-done:
			return err
		case <-time.After(100 * time.Millisecond):
			sendOneByte(patches)
		}
	}
}

// slowClients returns a number of clients that is far above that of the buffers.
func (s *Store) slowClients() int {
	if pipelining().has(s.chapter) {
		return 100 // chapters 6 to 8 admit only 64 bodies
	}
	return longOr(60, 3*s.receivingBuffers())
}

// slowUploads has more slow clients than buffers. A fast upload must finish meanwhile, and no byte
// may be stored twice.
func slowUploads(t *testing.T, s *Store) {
	s = s.Quiet(t)
	const size = 4 * Stripe
	slow := s.beginPatches(t, s.slowClients(), size)

	require.NoError(t, trickleDuring(slow, func() error {
		_, err := s.tryUpload(t.Context(), NewBody(2*MaxPiece))
		return err
	}))

	for _, p := range slow {
		p.send(size - p.sent)
	}
	for _, p := range slow {
		RequireStatus(t, http.StatusNoContent, p.finish())
		s.RequireUploaded(t, p.upload)
	}
	s.RequireStoredOnce(t, int64(len(slow)*size+2*MaxPiece))
}

// RequireStoredOnce checks that the disks hold 1.5 bytes for each of so many random bytes.
func (s *Store) RequireStoredOnce(t *testing.T, uploaded int64) {
	t.Helper()
	var stored int64
	for _, file := range s.ObjectFiles(t, s.Cluster.Data...) {
		info, err := os.Stat(file)
		require.NoError(t, err)
		stored += info.Size()
	}

	ratio := float64(stored) / float64(uploaded)
	t.Logf("the disks hold %.3f bytes for each byte", ratio)
	require.Less(t, ratio, 1.51, "some bytes were stored more than once")
	require.Greater(t, ratio, 1.25, "a write needs five of six shards")
}

// spooledUploadBreaksOff interrupts more PATCH requests than there are buffers. If it fails, a busy
// API service drops the bytes that have arrived in a file.
func spooledUploadBreaksOff(t *testing.T, s *Store) {
	const size = 2000
	slow := s.beginPatches(t, s.receivingBuffers()+1, size)

	for _, p := range slices.Backward(slow) { // the first ones hold the buffers
		_ = p.conn.Close() // the request may have timed out already

		s.AwaitOffset(t, s.API[1], p.upload, size/2)
	}

	for _, p := range slow {
		offset := s.Offset(t, s.API[1], p.upload)
		s.RequirePatch(t, s.API[1], p.upload, offset, size)
		s.RequireUploaded(t, p.upload)
	}
}

// stopInMidPatch stops an API service with SIGTERM while PATCH requests are too slow to finish.
// What has arrived must be stored, from buffers and from files.
func stopInMidPatch(t *testing.T, s *Store) {
	s = s.Quiet(t)
	const size = 4 * Stripe
	slow := s.beginPatches(t, s.receivingBuffers()+1, size)

	require.NoError(t, trickleDuring(slow, s.Cluster.API[0].Stop))

	for _, p := range slow {
		offset := s.Offset(t, s.API[1], p.upload)
		require.GreaterOrEqual(t, offset, size/2, "the shutdown has dropped bytes that had arrived")
		s.RequirePatch(t, s.API[1], p.upload, offset, size) // verifies the hash
	}
}

// spoolIsFull fills the disk of SPOOL_DIR. The request without a buffer must get a 503 that names
// the setting, the others must succeed, and all uploads must be able to finish.
func spoolIsFull(t *testing.T, s *Store) {
	dir := filepath.Join(t.TempDir(), "spool")
	mountTmpfs(t, dir, diskSize)
	err := os.WriteFile(filepath.Join(dir, "ballast"), make([]byte, (diskSize+1)<<20), 0o644)
	require.ErrorIs(t, err, syscall.ENOSPC)
	s = s.Another(t, func(cfg *cluster.Config) { cfg.Env = append(cfg.Env, "SPOOL_DIR="+dir, "GOMEMLIMIT=1GiB") })

	const size = 4 * Stripe
	slow := s.beginPatches(t, s.receivingBuffers()+1, size)
	AwaitLine(t, s.Cluster.API[0].LogFile(), "status=503.*SPOOL_DIR.*no space left")

	var refused []Upload
	for _, p := range slow {
		if p.finish().Status != http.StatusNoContent {
			refused = append(refused, p.upload)
		}
	}
	require.Len(t, refused, 1)
	s.RequirePatch(t, s.API[0], refused[0], 0, size)
	s.RequireUploaded(t, refused[0])
}
