package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
)

// runScript runs the script of chapter 1 with -h and more settings.
func runScript(t *testing.T, env ...string) (string, error) {
	cmd := exec.CommandContext(t.Context(), "../../v1/script/startup.sh", "-h")
	cmd.Env = append(os.Environ(), "GOSTORE_LANG=", "LC_ALL=C")
	cmd.Env = append(cmd.Env, env...)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func TestOldGo(t *testing.T) {
	dir := t.TempDir()
	old := "#!/bin/sh\necho go version go1.26.8 linux/amd64\n"
	require.NoError(t, os.WriteFile(filepath.Join(dir, "go"), []byte(old), 0o755))

	out, err := runScript(t, "PATH="+dir+":"+os.Getenv("PATH"))
	require.Error(t, err)
	require.Regexp(t, `Go 1\.27 or later.*https://go\.dev/dl/.*\n.*go1\.26\.8`, out)
}

func TestSettingsForOtherProjects(t *testing.T) {
	ci.Only(t) // it builds the program
	out, err := runScript(t, "GO111MODULE=off", "GOWORK=off", "GOFLAGS="+os.Getenv("GOFLAGS")+" -mod=mod")
	require.NoError(t, err, out)
	require.Contains(t, out, "Usage of startup.sh")
}

func TestProxy(t *testing.T) {
	for _, test := range []struct{ name, except, want string }{
		{"http_proxy", "", "localhost,127.0.0.1"},
		{"ALL_PROXY", "a.example, b.example", "a.example,b.example,localhost,127.0.0.1"},
		{"http_proxy", "a.example, localhost", ""},
		{"http_proxy", "*", ""},
		{"https_proxy", "", ""},
	} {
		for _, name := range []string{"http_proxy", "HTTP_PROXY", "all_proxy", "ALL_PROXY", "no_proxy"} {
			t.Setenv(name, "")
		}
		t.Setenv(test.name, "http://proxy.example")
		t.Setenv("NO_PROXY", test.except)

		advice, err := bypassProxy()
		require.NoError(t, err)
		require.Equal(t, test.want, os.Getenv("no_proxy"), "%v", test)
		if test.want == "" {
			require.Empty(t, advice, "%v", test)
		} else {
			require.Contains(t, advice, "\n  export no_proxy="+test.want)
		}
	}
}
