package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
)

// TestVersionOfPackages checks that only a release gets the plain number, and only that of its source.
func TestVersionOfPackages(t *testing.T) {
	const (
		commit  = "git init -q && git add . && git commit -qm first && "
		tagged  = commit + "git tag v2.1.0 && "
		script  = "bash deploy/package/version.sh"
		built   = `^2\.1\.0\+20270109120000\.g[0-9a-f]{12}`
		refusal = "^error: v2.2.0 is not the release of this source: common/service/version.go says 2.1.0$"
	)
	if _, err := exec.LookPath("git"); err != nil {
		ci.Missing(t, "there is no git: apt-get install git")
	}

	for _, c := range []struct {
		name, commands, want string
		fails                bool
	}{
		{"no Git", script, `^2\.1\.0$`, false},
		{"no tag", commit + script, built + "$", false},
		{"the tag", tagged + script, `^2\.1\.0$`, false},
		{"VERSION", commit + "VERSION=v2.1.0 " + script, `^2\.1\.0$`, false},
		{"after the tag", tagged + "git commit -qm next --allow-empty && " + script, built + "$", false},
		{"changes", tagged + "echo >>common/service/version.go && " + script, built + `\.dirty$`, false},
		{"another tag", commit + "git tag v2.2.0 && " + script, refusal, true},
		{"another VERSION", "VERSION=v2.2.0 " + script, refusal, true},
		{"no number", "echo >common/service/version.go && " + script, "^error: the release '' .* is not like", true},
	} {
		t.Run(c.name, func(t *testing.T) {
			cmd := exec.CommandContext(t.Context(), "sh", "-c", c.commands)
			cmd.Dir = sourceOf(t, "2.1.0")
			cmd.Env = []string{
				"PATH=" + os.Getenv("PATH"), "TZ=Asia/Shanghai", "GIT_CONFIG_NOSYSTEM=1", "EMAIL=test@example.com",
				"GIT_AUTHOR_NAME=test", "GIT_COMMITTER_NAME=test", "GIT_COMMITTER_DATE=2027-01-09T12:00:00Z",
			}

			out, err := cmd.CombinedOutput()
			require.Equal(t, c.fails, err != nil, "%v: %s", err, out)
			require.Regexp(t, c.want, strings.TrimSpace(string(out)))
		})
	}
}

// sourceOf returns a directory with the script, and a file that names a release.
func sourceOf(t *testing.T, release string) string {
	files := map[string]string{
		"deploy/package/version.sh": readFile(t, "../../deploy/package/version.sh"),
		"common/service/version.go": `const release = "` + release + "\"\n",
	}

	dir := t.TempDir()
	for name, content := range files {
		path := filepath.Join(dir, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		require.NoError(t, os.WriteFile(path, []byte(content), 0o644))
	}
	return dir
}
