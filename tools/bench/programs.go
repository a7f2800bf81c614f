package main

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"gostore/common/hash"
)

// The programs that run the jobs.
const (
	rclone = "rclone"
	restic = "restic"
	awsCLI = "aws"
)

// findPrograms returns the versions of the programs that the workloads need, by name.
func findPrograms(ctx context.Context, list []workload) (map[string]string, error) {
	versionArgs := map[string]string{rclone: "version", restic: "version", awsCLI: "--version"}

	versions := map[string]string{}
	for _, w := range list {
		path, err := exec.LookPath(w.program)
		if err != nil {
			return nil, fmt.Errorf("install %s, or measure something else: %w", w.program, err)
		}
		versions[w.program] = versionOf(ctx, path, versionArgs[w.program])
	}
	return versions, nil
}

// newCommand returns a command that ignores the user's configuration, and so has default settings.
func newCommand(ctx context.Context, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = []string{
		"PATH=" + os.Getenv("PATH"),
		"HOME=" + os.Getenv("HOME"), // Python may have its packages there
		"AWS_CONFIG_FILE=" + os.DevNull,
		"AWS_SHARED_CREDENTIALS_FILE=" + os.DevNull,
		"RCLONE_CONFIG=" + os.DevNull,
		"RESTIC_PASSWORD=bench",
	}
	return cmd
}

// command returns the command of a turn. It reaches the store at url.
func (t turn) command(ctx context.Context, url string) (*exec.Cmd, error) {
	keys, err := t.client().core.GetCreds()
	if err != nil {
		return nil, err
	}

	cmd := newCommand(ctx, t.workload.program, t.args(url)...)
	cmd.Dir = t.files.dir
	cmd.Env = append(cmd.Env,
		"AWS_ACCESS_KEY_ID="+keys.AccessKeyID,
		"AWS_SECRET_ACCESS_KEY="+keys.SecretAccessKey,
		"AWS_DEFAULT_REGION=us-east-1",
		"RCLONE_CONFIG_STORE_TYPE=s3",
		"RCLONE_CONFIG_STORE_PROVIDER=Other", // so that every store gets the same requests
		"RCLONE_CONFIG_STORE_ENV_AUTH=true",
		"RCLONE_CONFIG_STORE_ENDPOINT="+url,
		"RESTIC_CACHE_DIR="+filepath.Join(t.dir, "cache"),
		"TMPDIR="+t.dir,
	)
	return cmd, nil
}

func (t turn) args(url string) []string {
	remote := t.bucket() + "/" + t.folder()

	switch t.workload.program {
	case restic:
		repository := "s3:" + url + "/" + remote
		if t.direction == upload {
			return []string{"-r", repository, "backup", "."}
		}
		return []string{"-r", repository, "restore", "latest", "--target", t.downloads()}
	case awsCLI:
		cp := []string{"--endpoint-url", url, "s3", "cp", "--recursive", "--no-progress"}
		if t.direction == upload {
			return append(cp, ".", "s3://"+remote)
		}
		return append(cp, "s3://"+remote, t.downloads())
	default:
		return t.rcloneArgs("store:" + remote)
	}
}

func (t turn) rcloneArgs(remote string) []string {
	switch t.direction {
	case upload:
		return []string{"copy", ".", remote}
	case download:
		return []string{"copy", remote, t.downloads()}
	case purge:
		return []string{"purge", remote}
	default:
		return []string{"sync", "--verbose", ".", remote} // for checkOutput
	}
}

// checkOutput looks for the failures after which rclone and restic still exit with status 0.
func checkOutput(d direction, output string) error {
	if strings.Contains(output, "ERROR") || strings.Contains(output, "retrying") {
		return fmt.Errorf("the program had to retry: %s", output)
	}
	if d == resync && !strings.Contains(output, "There was nothing to transfer") {
		return fmt.Errorf("the sync found changes: %s", output)
	}
	return nil
}

// initRepositories creates an empty repository of restic in dir, and copies it to a folder of each
// target. With an init for each target, the times would not be comparable: restic chooses the cost
// of its password hash by the machine's speed at that moment.
func initRepositories(ctx context.Context, dir string, targets []*target, folder string) error {
	output, err := newCommand(ctx, restic, "-r", dir, "init").CombinedOutput()
	if err != nil {
		return fmt.Errorf("restic init: %w: %s", err, output)
	}

	return fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}

		content, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return err
		}
		for _, t := range targets {
			if err := t.client.put(ctx, folder+"/"+name, body{content, hash.Of(content)}); err != nil {
				return fmt.Errorf("copy restic's repository to %s: %w", t.name, err)
			}
		}
		return nil
	})
}
