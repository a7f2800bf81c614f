package server

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/stretchr/testify/require"
)

// killAt kills a starting server a while after it has created a file, or when it is ready.
func (s *store) killAt(name string, delay time.Duration) {
	s.t.Helper()
	deadline := time.Now().Add(timeout)

	// Some steps take only microseconds, so this polls without a back-off.
	for !exists(s.path(name)) && !s.hasEnded() && !strings.Contains(s.log(), ready) {
		require.True(s.t, time.Now().Before(deadline), "timed out waiting for %s", name)
		time.Sleep(200 * time.Microsecond)
	}

	time.Sleep(delay) // it only chooses the moment: any must do
	s.kill()
}

// TestKillDuringFirstStart kills the server twice after each file that a first start creates. A key or
// a secret that has appeared must stay valid.
func TestKillDuringFirstStart(t *testing.T) {
	slow(t)
	random := newRandom(t)

	for _, name := range []string{
		".", "unfinished", "disks", "key", "index", "index/index.db", "disks/1", "disks/6/id", "run/7", "disks/3/store",
		"run/8", "disks/1/counter", "disks/1/pointer", "credentials",
	} {
		delays := []time.Duration{0, time.Duration(random.Int64N(int64(300 * time.Millisecond)))}

		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newStore(t)
			seen := map[string]string{}

			for _, delay := range delays {
				s.launch(nil)
				s.killAt(name, delay)

				for _, secret := range []string{"key", "credentials"} {
					if seen[secret] == "" && exists(s.path(secret)) {
						seen[secret] = readFile(t, s.path(secret))
					}
				}
			}

			s.startFilled().requireFilled()
			s.awaitHealthy()
			for secret, content := range seen {
				require.Equal(t, content, readFile(t, s.path(secret)))
			}
		})
	}
}

// TestKillBeforeLastStep has the files that a crash leaves between the credentials and the end of the first start.
func TestKillBeforeLastStep(t *testing.T) {
	slow(t)
	s := newStore(t)
	c := s.startFilled()
	s.kill()
	writeFile(t, s.path("unfinished"), "")

	s.start()
	s.awaitLog(s.path("credentials"))
	c.requireFilled()
	require.NoFileExists(t, s.path("unfinished"))
}

// TestKillUnderWriters does not wait for a start to end, so some kills hit that too.
func TestKillUnderWriters(t *testing.T) {
	slow(t)
	random := newRandom(t)
	s := newStore(t)
	writers := newCrowd(s.startFilled(), random)

	writers.during(func() {
		for range 8 {
			writers.awaitChanges(1 + random.IntN(60))
			s.kill()
			s.launch(nil)
		}
	})

	s.awaitLog(ready)
	writers.requireModel()
	s.awaitHealthy()
}

// TestJournalAfterSIGTERM loses the index after a stop under writers. Clients can write before a start
// has ended, so the second stop comes then.
func TestJournalAfterSIGTERM(t *testing.T) {
	slow(t)
	s := newStore(t)
	writers := newCrowd(s.startFilled(), newRandom(t))

	for _, changes := range []int{50, 1} {
		writers.during(func() {
			if s.hasEnded() {
				s.launch(nil)
			}
			writers.awaitChanges(changes)
			s.stop()
		})
		require.Contains(t, s.log(), "the journal has all changes")

		require.NoError(t, os.RemoveAll(s.path("index")))
		s.admin("recover")
		s.start()
		writers.requireModel()
		s.stop()
	}
}

// TestStopDuringFirstStart requires a clean end, and a store that the next start completes.
func TestStopDuringFirstStart(t *testing.T) {
	slow(t)
	s := newStore(t)
	s.launch(nil)
	await(t, "a disk", func() bool { return exists(s.path("disks/1")) })
	s.stop()

	s.startFilled().requireFilled()
}

// TestStoppedCommandsRemoveNothing runs both commands with settings that would remove much. They are
// not the server's.
func TestStoppedCommandsRemoveNothing(t *testing.T) {
	slow(t)
	s := newStore(t)
	c := s.startFilled()
	ctx := t.Context()

	require.NoError(t, c.EnableVersioning(ctx, bucket))
	for i := range 3 {
		require.NoError(t, c.put("versioned", content(fmt.Sprint(i), 50_000)))
	}
	c.expireAfterADay("size-")
	upload, err := c.NewMultipartUpload(ctx, bucket, "unfinished", minio.PutObjectOptions{})
	require.NoError(t, err)
	before := c.versions()
	s.stop()

	careless := []string{"KEEP_VERSIONS=1", "ORPHAN_AGE=1s", "UPLOAD_AGE=1s", "LIFECYCLE_DAY=1s", "MAINTENANCE_FORCE=99"}
	for _, command := range []string{"account set alice photos", "recover", "account remove alice"} {
		output, code := s.run("", careless, append([]string{"admin", s.dir}, strings.Fields(command)...)...)
		require.Zero(t, code, output)
	}

	s.start()
	require.Equal(t, before, c.versions())
	c.requireFilled()
	_, err = c.ListObjectParts(ctx, bucket, "unfinished", upload, 0, 1)
	require.NoError(t, err)
}
