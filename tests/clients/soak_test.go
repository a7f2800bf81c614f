package clients

import (
	"encoding/hex"
	"encoding/json"
	"flag"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/ci"
	"gostore/tools/cluster"
)

const (
	roundInterval  = 10 * time.Second // leaves time for maintenance, even on two cores
	collectTimeout = 10 * time.Minute

	// A tombstone takes up to 250 bytes, and the journal may be twice as large as a checkpoint.
	journalBytesPerDocument = 500
	// The last checkpoint may also have the objects that existed then.
	journalBytesOfObjects = 1 << 20
)

// TestSoak finds what a store accumulates over time: memory, goroutines, open files, and files on
// the disks. The amount of live data stays the same, so none of these may keep growing.
func TestSoak(t *testing.T) {
	duration, err := time.ParseDuration(flag.Lookup("soak").Value.String())
	require.NoError(t, err)
	if duration == 0 {
		t.Skip("it takes an hour: .ci/full soak")
	}
	needPrograms(t)

	programs := ci.S3Clients(t)
	running := startWithShortAges(t)
	s := suite.Attach(12, running.Cluster)
	s.Servers = running.servers

	// The gate prefers the first API service, so rclone goes directly to the second.
	u := running.newS3User(t, "http", programs)
	u.env = append(u.env, "RCLONE_CONFIG_STORE_ENDPOINT=http://"+running.API[1].S3)

	end := time.Now().Add(duration)
	var tasks sync.WaitGroup
	for name, task := range map[string]func(*testing.T){
		"restic":    func(t *testing.T) { backUpUntil(t, u, end) },
		"rclone":    func(t *testing.T) { syncUntil(t, u, end) },
		"resources": func(t *testing.T) { watchResources(t, s, duration) },
	} {
		tasks.Go(func() { t.Run(name, task) }) // t.Parallel would run only one for each core
	}
	tasks.Wait()

	for _, bucket := range []string{"backups", "plain", "versioned"} {
		u.run(t, "rclone", "purge", "store:"+bucket)
	}
	suite.Eventually(t, collectTimeout, func() error { return checkOnlyJournal(t, s) })
	requireSmallJournal(t, s)

	report, err := s.Maintenance(t.Context())
	require.NoError(t, err)
	t.Logf("maintenance: %d passes, %d scans, %d orphans removed, %d MiB freed, %d shards repaired",
		report.Passes, report.Scans, report.OrphansRemoved, report.BytesFreed>>20, report.Repaired)
	require.Empty(t, report.Lost)
	require.Zero(t, report.Corrupt)
}

// startWithShortAges runs the newest chapter with maintenance, and with pprof in every service.
func startWithShortAges(t *testing.T) *store {
	return startWith(t, newest(t), func(cfg *cluster.Config, ports *cluster.Ports) {
		processes := len(cfg.DataServices) + len(cfg.APIServices) + 1
		addresses, err := ports.Take(1 + processes)
		require.NoError(t, err)

		cfg.Maintenance = addresses[0]
		cfg.DebugAddresses = addresses[1:]
		cfg.Env = []string{"ORPHAN_AGE=30s", "UPLOAD_AGE=1m", "SCAN_INTERVAL=2m", "KEEP_VERSIONS=2"}
	})
}

// backUpUntil makes backups and prunes old ones. At the end, restic verifies all that is left.
func backUpUntil(t *testing.T, u *s3User, end time.Time) {
	files := t.TempDir()
	run := func(args ...string) { u.run(t, "restic", u.restic("backups", args...)...) }
	run("init")

	repeatUntil(t, end, func(round int) {
		changeFiles(t, files, round)
		run("backup", files)
		if round%3 == 2 {
			run("forget", "--keep-last", "3", "--prune")
		}
	})

	run("check", "--read-data")
	restored := t.TempDir()
	run("restore", "latest", "--target", restored)
	requireSameFiles(t, files, filepath.Join(restored, files))
}

// syncUntil mirrors a directory to a bucket with versioning and to one without, in turn, so the two
// share blobs. After each round, rclone verifies the whole bucket.
func syncUntil(t *testing.T, u *s3User, end time.Time) {
	files := t.TempDir()
	remotes := []string{"store:plain", "store:versioned"}
	u.run(t, "rclone", "mkdir", "store:versioned")
	u.run(t, "rclone", "backend", "versioning", "store:versioned", "Enabled")

	repeatUntil(t, end, func(round int) {
		remote := remotes[round%len(remotes)]
		changeFiles(t, files, round)
		u.run(t, "rclone", "sync", "--s3-upload-cutoff", "5M", files, remote)
		u.run(t, "rclone", "check", "--download", files, remote)
	})
}

// repeatUntil calls do at most once in each roundInterval.
func repeatUntil(t *testing.T, end time.Time, do func(round int)) {
	ticker := time.NewTicker(roundInterval)
	defer ticker.Stop()

	round := 0
	for time.Now().Before(end) {
		do(round)
		round++
		<-ticker.C
	}
	t.Logf("%d rounds", round)
}

// changeFiles writes one of eight folders, and deletes the oldest. It also overwrites a file that
// is large enough for a multipart upload.
func changeFiles(t *testing.T, dir string, round int) {
	const folders = 8
	oldest := filepath.Join(dir, fmt.Sprint((round+folders/2)%folders))
	require.NoError(t, os.RemoveAll(oldest))

	folder := filepath.Join(dir, fmt.Sprint(round%folders))
	require.NoError(t, os.Mkdir(folder, 0o755))

	bodies := map[string][]byte{
		"../large":     suite.NewBody(size),
		"empty":        nil,
		"compressible": hex.AppendEncode(nil, suite.NewBody(300_000)),
		// These bytes return at about the time when the collector removes them.
		"recurring": []byte(strings.Repeat(fmt.Sprint(round%10), 50_000)),
	}
	for i := range 10 {
		bodies[fmt.Sprint(i)] = suite.NewBody(rand.IntN(1000 << i))
	}

	for name, body := range bodies {
		require.NoError(t, os.WriteFile(filepath.Join(folder, name), body, 0o644))
	}
}

// checkOnlyJournal returns an error if a disk has a file that is neither a shard of the current
// journal nor one that every disk has.
func checkOnlyJournal(t *testing.T, s *suite.Store) error {
	isSegment := currentSegments(t, s)
	onEveryDisk := []string{"lock", "id", "store", "counter", "pointer", "time"}

	var left []string
	for _, p := range s.Cluster.Data {
		err := fs.WalkDir(os.DirFS(p.Root), ".", func(path string, entry fs.DirEntry, err error) error {
			if err != nil || entry.IsDir() {
				return err
			}

			blob, _, _ := strings.Cut(entry.Name(), ".")
			isOfJournal := strings.HasPrefix(path, "objects/") && isSegment[blob]
			if !isOfJournal && !slices.Contains(onEveryDisk, path) {
				left = append(left, filepath.Join(p.Root, path))
			}
			return nil
		})
		require.NoError(t, err)
	}

	if len(left) > 0 {
		return fmt.Errorf("%d files are left, such as %s", len(left), left[0])
	}
	t.Logf("the disks hold only the journal's %d segments", len(isSegment))
	return nil
}

// currentSegments returns the hashes, in hexadecimal, that the newest version of the journal lists.
func currentSegments(t *testing.T, s *suite.Store) map[string]bool {
	const query = `{"query": {"term": {"name": "(journal)"}}, "sort": [{"version": {"order": "desc"}}], "size": 1}`
	found := search(t, s, s.IndexURL()+"-journal", query)

	hashes := map[string]bool{}
	for _, hit := range found.Hits {
		for _, blob := range hit.Source.Blobs {
			hash, _, _ := strings.Cut(blob, ":")
			hashes[hash] = true
		}
	}
	return hashes
}

// requireSmallJournal checks that the journal's size follows that of the index, and not the number
// of changes.
func requireSmallJournal(t *testing.T, s *suite.Store) {
	var report struct{ Journal struct{ Bytes int } }
	decodeAnswer(t, s.Send(t, http.MethodGet, s.Cluster.Maintenance.URL()+"/report", nil), &report)

	documents := search(t, s, s.IndexURL(), `{"size": 0, "track_total_hits": true}`).Total.Value

	t.Logf("the journal has %d bytes for %d documents", report.Journal.Bytes, documents)
	require.Less(t, report.Journal.Bytes, journalBytesOfObjects+documents*journalBytesPerDocument)
}

// hits is what Elasticsearch has found.
type hits struct {
	Total struct{ Value int }
	Hits  []struct {
		Source struct{ Blobs []string } `json:"_source"`
	}
}

func search(t *testing.T, s *suite.Store, indexURL, query string) hits {
	header := http.Header{"Content-Type": {"application/json"}}
	got := s.SendWith(t, http.MethodPost, indexURL+"/_search", header, []byte(query))

	var result struct{ Hits hits }
	decodeAnswer(t, got, &result)
	return result.Hits
}

func decodeAnswer(t *testing.T, got suite.Answer, into any) {
	t.Helper()
	suite.RequireStatus(t, http.StatusOK, got)
	require.NoError(t, json.Unmarshal(got.Body, into))
}
