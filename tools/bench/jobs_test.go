package main

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
)

// TestJobs runs every job with the real programs.
func TestJobs(t *testing.T) {
	ci.Only(t)
	t.Setenv("STACK", "embedded")
	t.Setenv("PATH", ci.S3Clients(t)+":"+os.Getenv("PATH"))
	t.Setenv("RCLONE_DRY_RUN", "true") // the user's settings must not reach a program
	dir := t.TempDir()

	printed, r := measure(t, optionsFor(t, "-jobs", "all", "-rounds", "1", "-profile", dir, "s3:../../v12"))

	require.Len(t, r.Jobs, len(allJobs()))
	var storeCPU float64 // a single job may take less than a tick
	for _, job := range r.Jobs {
		require.Contains(t, printed, "| "+job.Job+" ")
		require.FileExists(t, filepath.Join(dir, "v12", job.Job, "apiservice-1-1-0.pprof"))
		storeCPU += job.Rounds[0][0].CPU
	}
	require.Positive(t, storeCPU)
}

// fakeRclone puts a shell script in the place of rclone. A download is "copy REMOTE DIR", and runs
// in the directory of the originals.
func fakeRclone(t *testing.T, onDownload string) {
	dir := t.TempDir()
	script := "#!/bin/sh\ncase $2 in store:*) " + onDownload + " ;; esac\n"
	require.NoError(t, os.WriteFile(filepath.Join(dir, rclone), []byte(script), 0o755))
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
}

func TestTargetsTakeTurnsAtSelectedJob(t *testing.T) {
	log := filepath.Join(t.TempDir(), "log")
	fakeRclone(t, `cp -R . "$3"; printf %s "$RCLONE_CONFIG_STORE_ENDPOINT" >>'`+log+`'`)
	a := newFakeS3(t).URL
	b := newFakeS3(t).URL

	_, r := measure(t, optionsFor(t, "-jobs", "large-down", a, b))

	require.Len(t, r.Jobs, 1)
	require.Equal(t, "large-down", r.Jobs[0].Job)
	require.Len(t, r.Jobs[0].Rounds, 2, "the warm-up does not count")

	order, err := os.ReadFile(log)
	require.NoError(t, err)
	require.Equal(t, a+b+b+a+a+b, string(order))
}

// TestFailedJobHasNoFigures selects only an upload. The jobs after it must check it anyway.
func TestFailedJobHasNoFigures(t *testing.T) {
	for want, onDownload := range map[string]string{
		"exit status 3":             `cp -R . "$3"; exit 3`,
		"had to retry":              `cp -R . "$3"; echo ERROR : Attempt 1/3 failed`,
		"0 files instead of 1":      `mkdir "$3"`,
		"differs from the original": `mkdir "$3"; head -c 16384 /dev/zero >"$3/file-000000"`,
		"the sync found changes":    `cp -R . "$3"`,
	} {
		t.Run(want, func(t *testing.T) {
			fakeRclone(t, onDownload)
			o := optionsFor(t, "-jobs", "small-up", newFakeS3(t).URL)

			var out bytes.Buffer
			require.ErrorContains(t, run(t.Context(), o, &out), want)
			require.NotContains(t, out.String(), "|")
			requireEmpty(t, o.dir)
		})
	}
}

func TestMissingProgram(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	o := optionsFor(t, "-jobs", "restic-up", "minio")
	require.ErrorContains(t, run(t.Context(), o, io.Discard), "install restic")
}

// TestFilesAreNew fails if a store could deduplicate files.
func TestFilesAreNew(t *testing.T) {
	seen := map[uint32]bool{}
	for range 2 {
		files, err := workload{files: 2, size: 100}.newFiles(t.TempDir())
		require.NoError(t, err)
		for _, checksum := range files.checksums {
			seen[checksum] = true
		}
	}
	require.Len(t, seen, 4)
}

// TestJobRow checks the ratios of speed and of CPU time, which compare turns of the same round.
func TestJobRow(t *testing.T) {
	result := jobResult{Job: "photos-up", Files: 10, Size: photoSize, Rounds: [][]timing{
		{{Seconds: 1, CPU: 7, ClientCPU: 1}, {Seconds: 4, CPU: 14}},
		{{Seconds: 2, CPU: 5, ClientCPU: 1}, {Seconds: 1, CPU: 20}},
		{{Seconds: 4, CPU: 6, ClientCPU: 1}, {Seconds: 3, CPU: 3}},
	}}

	row := result.row(0, &target{name: "v12", processes: []process{{}}})

	want := []string{
		"photos-up", "10 × 3MiB", "v12", "2.00", "15.7", "0.75", "0.50–4.00", "6.00", "0.50", "–", "1.00",
	}
	require.Equal(t, want, row)
}

// TestNoCPURatioWithoutProcesses fails if a store whose processes are not visible looks free.
func TestNoCPURatioWithoutProcesses(t *testing.T) {
	firstHidden := roundTimings{{{CPU: 0}, {CPU: 1}}}
	require.Equal(t, "–", firstHidden.cpuRatio(0, nil))

	lastHidden := roundTimings{{{CPU: 1}, {CPU: 0}}}
	require.Equal(t, "–", lastHidden.cpuRatio(0, []process{{}}))
}

// TestVersionsOfFailedJobAreRemoved closes a client whose job has not come to its purge. If it fails, a run
// leaves a bucket in the user's own store.
func TestVersionsOfFailedJobAreRemoved(t *testing.T) {
	ci.Only(t)
	t.Setenv("STACK", "embedded")
	const spec = "s3:../../v12"
	o := optionsFor(t, spec)
	store, err := openTarget(t.Context(), spec, o.dir, o)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, store.close()) })

	client := *store.client.(*s3Client)
	client.bucket = "failed"
	require.NoError(t, client.core.MakeBucket(t.Context(), client.bucket, minio.MakeBucketOptions{}))
	require.NoError(t, client.makeVersionedBucket(t.Context()))
	for range 2 {
		empty := bytes.NewReader(nil)
		_, err := client.core.Client.PutObject(t.Context(), client.versionedBucket(), "key", empty, 0,
			minio.PutObjectOptions{})
		require.NoError(t, err)
	}

	require.NoError(t, client.close())
	exists, err := client.core.BucketExists(t.Context(), client.versionedBucket())
	require.NoError(t, err)
	require.False(t, exists)
}
