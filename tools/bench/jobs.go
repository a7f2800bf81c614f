package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
)

// measureJobs lets real programs move files to and from the targets, which take turns. The first
// failure ends the run, without any figures.
func (r *report) measureJobs(ctx context.Context, o options, dir string, w io.Writer) error {
	programs, err := findPrograms(ctx, o.workloads())
	if err != nil {
		return err
	}

	scratch, err := filepath.Abs(filepath.Join(dir, "jobs")) // the programs run in another directory
	if err != nil {
		return err
	}

	return withTargets(ctx, o, dir, o.targets, func(progress *progress, targets []*target) error {
		runner := &jobRunner{o: o, dir: scratch, targets: targets, progress: progress}
		if err := runner.run(ctx); err != nil {
			return err
		}

		r.Programs = programs
		r.Jobs = runner.results
		r.describe(w, targets)
		r.writeJobs(w, targets)
		return nil
	})
}

// jobRunner runs rounds of jobs on targets that all run at the same time.
type jobRunner struct {
	o        options
	dir      string // for the files of one workload
	targets  []*target
	progress *progress
	results  []*jobResult
}

// run runs round 0, which is a warm-up, and the measured rounds.
func (j *jobRunner) run(ctx context.Context) error {
	for _, t := range j.targets {
		if _, speaksS3 := t.client.(*s3Client); !speaksS3 {
			return fmt.Errorf("%s: -jobs needs S3, as in s3:v12", t.name)
		}
	}

	for round := range j.o.rounds + 1 {
		for _, w := range j.o.workloads() {
			if err := j.runWorkload(ctx, w, round); err != nil {
				return err
			}
		}
	}
	return nil
}

// runWorkload runs all jobs of a workload with new files, even those that are not selected: the
// download needs the upload, and verifies it.
func (j *jobRunner) runWorkload(ctx context.Context, w workload, round int) error {
	j.progress.say(j.o.title(round), w.name, "preparing")
	files, err := w.newFiles(filepath.Join(j.dir, "files"))
	if err != nil {
		return err
	}

	t := turn{workload: w, round: round, files: files, dir: filepath.Join(j.dir, "turn")}
	if w.program == restic {
		if err := initRepositories(ctx, filepath.Join(j.dir, "repository"), j.targets, t.folder()); err != nil {
			return err
		}
	}

	if w.isVersioned() {
		if err := j.onEachTarget(ctx, (*s3Client).makeVersionedBucket); err != nil {
			return err
		}
	}

	for _, d := range w.directions {
		t.direction = d
		if err := j.takeTurns(ctx, t); err != nil {
			return err
		}
	}

	if w.isVersioned() { // this fails if the purge has left a version
		if err := j.onEachTarget(ctx, (*s3Client).removeVersionedBucket); err != nil {
			return err
		}
	}
	return os.RemoveAll(j.dir)
}

func (j *jobRunner) onEachTarget(ctx context.Context, do func(*s3Client, context.Context) error) error {
	for _, t := range j.targets {
		if err := do(t.client.(*s3Client), ctx); err != nil {
			return fmt.Errorf("%s: %w", t.name, err)
		}
	}
	return nil
}

// takeTurns runs a job on each target.
func (j *jobRunner) takeTurns(ctx context.Context, t turn) error {
	counts := t.round > 0 && slices.Contains(j.o.jobs, t.job())
	if counts {
		t.profiles = j.o.profile
	}

	timings, err := inTurns(j.targets, t.round, func(store *target) (timing, error) {
		t.target = store
		j.progress.say(j.o.title(t.round), t.job(), store.name)
		return t.run(ctx)
	})
	if err != nil {
		return fmt.Errorf("%s, %s: %w", t.job(), j.o.title(t.round), err)
	}

	if counts {
		result := j.resultOf(t)
		result.Rounds = append(result.Rounds, timings)
	}
	return nil
}

func (j *jobRunner) resultOf(t turn) *jobResult {
	for _, r := range j.results {
		if r.Job == t.job() {
			return r
		}
	}

	r := &jobResult{Job: t.job(), Files: t.workload.files, Size: t.workload.size, direction: t.direction}
	j.results = append(j.results, r)
	return r
}

// turn is one job on one target in one round.
type turn struct {
	workload  workload
	direction direction
	round     int
	target    *target
	files     fileSet
	dir       string // for all that the program writes
	profiles  string // directory, or empty
}

func (t turn) job() string { return t.workload.job(t.direction) }

func (t turn) bucket() string {
	if t.workload.isVersioned() {
		return t.client().versionedBucket()
	}
	return t.client().bucket
}

// folder returns the prefix of the keys in the bucket.
func (t turn) folder() string { return fmt.Sprintf("%s-%d", t.workload.name, t.round) }

func (t turn) downloads() string { return filepath.Join(t.dir, "downloads") }

// client returns the client whose endpoint, keys and bucket the program uses.
func (t turn) client() *s3Client {
	if t.direction == download {
		return t.target.clientFor(loadGet).(*s3Client)
	}
	return t.target.client.(*s3Client)
}

// run runs the program, and then verifies what it has downloaded.
func (t turn) run(ctx context.Context) (timing, error) {
	if err := os.Mkdir(t.dir, 0o755); err != nil {
		return timing{}, err
	}

	endpoint := t.client().core.EndpointURL()
	url := endpoint.Scheme + "://" + endpoint.Host
	var settings []string
	if t.workload.program == awsCLI {
		proxy, err := startTLSProxy(ctx, t.dir, endpoint)
		if err != nil {
			return timing{}, err
		}
		defer proxy.stop()

		url = proxy.url
		settings = []string{"AWS_CA_BUNDLE=" + proxy.ca}
	}

	cmd, err := t.command(ctx, url)
	if err != nil {
		return timing{}, err
	}
	cmd.Env = append(cmd.Env, settings...)

	profiling := startProfiles(ctx, t.target, t.profiles, t.job(), t.round)
	took, err := t.measure(cmd)
	profileErr := profiling.finish() // also after an error, to end its goroutines
	if err := errors.Join(err, profileErr); err != nil {
		return timing{}, err
	}

	if t.direction == download {
		if err := t.files.verify(t.downloads()); err != nil {
			return timing{}, err
		}
	}
	return took, os.RemoveAll(t.dir)
}

// measure times a program from its start to its exit.
func (t turn) measure(cmd *exec.Cmd) (timing, error) {
	watch := startStopwatch(t.target)
	output, err := cmd.CombinedOutput()
	if err != nil {
		return timing{}, fmt.Errorf("%s: %w: %s", cmd, err, output)
	}

	took := watch.stop()
	took.ClientCPU = (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()
	return took, checkOutput(t.direction, string(output))
}
