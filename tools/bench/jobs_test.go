package main

import (
	"io"
	"os"
	"path/filepath"
	"testing"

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

// newJobRunner returns a runner for one job on fake stores.
func newJobRunner(t *testing.T, job string, stores ...*fakeS3) *jobRunner {
	runner := &jobRunner{o: optionsFor(t, "-jobs", job, "minio"), dir: t.TempDir(), progress: &progress{}}
	for _, store := range stores {
		runner.targets = append(runner.targets, targetAt(t, store.Server))
	}
	return runner
}

func TestTargetsTakeTurnsAtSelectedJob(t *testing.T) {
	log := filepath.Join(t.TempDir(), "log")
	fakeRclone(t, `cp -R . "$3"; printf %s "$RCLONE_CONFIG_STORE_ENDPOINT" >>'`+log+`'`)
	a := newFakeS3(t)
	b := newFakeS3(t)

	runner := newJobRunner(t, "large-down", a, b)
	require.NoError(t, runner.run(t.Context()))

	require.Len(t, runner.results, 1)
	require.Equal(t, "large-down", runner.results[0].Job)
	require.Len(t, runner.results[0].Rounds, 2, "the warm-up does not count")

	order, err := os.ReadFile(log)
	require.NoError(t, err)
	require.Equal(t, a.URL+b.URL+b.URL+a.URL+a.URL+b.URL, string(order))
}

// TestFailedJobEndsRun selects only an upload. The jobs after it must check it anyway.
func TestFailedJobEndsRun(t *testing.T) {
	for want, onDownload := range map[string]string{
		"exit status 3":             `cp -R . "$3"; exit 3`,
		"had to retry":              `cp -R . "$3"; echo ERROR : Attempt 1/3 failed`,
		"0 files instead of 1":      `mkdir "$3"`,
		"differs from the original": `mkdir "$3"; head -c 16384 /dev/zero >"$3/file-000000"`,
		"the sync found changes":    `cp -R . "$3"`,
	} {
		t.Run(want, func(t *testing.T) {
			fakeRclone(t, onDownload)
			runner := newJobRunner(t, "small-up", newFakeS3(t))
			require.ErrorContains(t, runner.run(t.Context()), want)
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
