package main

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
	"gostore/tools/cluster"
)

// TestS3Variables runs startup.sh with a key, a secret and buckets, several times in one directory.
func TestS3Variables(t *testing.T) {
	ci.Only(t) // it builds two chapters

	for _, chapter := range []string{"v10", "v12"} {
		t.Run(chapter, func(t *testing.T) {
			s := newScript(t, chapter)

			out, stop := s.start("S3_BUCKETS=first,second")
			require.Contains(t, out, `AWS_ACCESS_KEY_ID=alice AWS_SECRET_ACCESS_KEY="$S3_ROOT_SECRET"`)
			require.NotContains(t, out, s.root.Secret)
			require.Contains(t, out, "for learning, development and tests")
			s.requireOK(http.MethodHead, "/second")
			s.requireOK(http.MethodPut, "/first/key")
			require.NoError(t, stop())

			out, stop = s.start("S3_BUCKETS=first,third")
			require.Contains(t, out, "is running")
			for _, path := range []string{"/third", "/second", "/first/key"} {
				s.requireOK(http.MethodHead, path)
			}
			require.NoError(t, stop())

			for setting, want := range map[string]string{
				"S3_BUCKETS=First":     `"First" is not the name of a bucket`,
				"S3_BUCKETS=first/key": `"first/key" is not the name of a bucket`,
				"S3_BUCKETS=one two":   "S3_BUCKETS: item 1",
				"S3_ROOT_SECRET=short": "S3_ROOT_SECRET: a secret",
			} {
				out, stop = s.start(setting)
				require.Contains(t, out, want)
				require.NotContains(t, out, "is running")
				require.Error(t, stop())
			}
		})
	}
}

// script is a chapter's startup.sh, with a directory and ports of its own.
type script struct {
	t    *testing.T
	path string
	args []string
	s3   string // host:port
	root cluster.Account
}

func newScript(t *testing.T, chapter string) script {
	ports, err := cluster.ReservePorts()
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, ports.Release()) })
	free, err := ports.Take(9) // the last six are for the data services
	require.NoError(t, err)

	args := []string{"-d", t.TempDir(), "-a", "1", "-watch-port", "0"}
	for i, flag := range []string{"-s3-port", "-api-port", "-maintenance-port", "-data-port"} {
		_, port, err := net.SplitHostPort(free[i])
		require.NoError(t, err)
		args = append(args, flag, port)
	}

	root := cluster.Account{Key: "alice", Secret: "her-own-secret"}
	return script{t: t, path: "../../" + chapter + "/script/startup.sh", args: args, s3: free[0], root: root}
}

// start returns what the script prints until the store runs, or until the script exits.
func (s script) start(setting string) (out string, stop func() error) {
	cmd := exec.Command(s.path, s.args...)
	cmd.Env = append(os.Environ(), "GOSTORE_LANG=", "LC_ALL=C", "STACK=embedded",
		"S3_ROOT_KEY="+s.root.Key, "S3_ROOT_SECRET="+s.root.Secret, setting)
	pipe, err := cmd.StdoutPipe()
	require.NoError(s.t, err)
	cmd.Stderr = cmd.Stdout
	require.NoError(s.t, cmd.Start())

	stop = func() error {
		_ = cmd.Process.Signal(os.Interrupt) // it may have exited
		_, _ = io.Copy(io.Discard, pipe)
		return cmd.Wait()
	}
	s.t.Cleanup(func() { _ = stop() }) // in case the test fails before it calls stop

	lines := bufio.NewScanner(pipe)
	for !strings.Contains(out, "Ctrl-C stops it") && lines.Scan() {
		out += lines.Text() + "\n"
	}
	return out, stop
}

func (s script) requireOK(method, path string) {
	request, err := http.NewRequestWithContext(s.t.Context(), method, "http://"+s.s3+path, nil)
	require.NoError(s.t, err)
	sign(request, s.root)

	response, err := http.DefaultClient.Do(request)
	require.NoError(s.t, err)
	require.NoError(s.t, response.Body.Close())
	require.Equal(s.t, http.StatusOK, response.StatusCode, "%s %s", method, path)
}
