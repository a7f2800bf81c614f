package main

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestMain turns this test program into admin if TEST_ADMIN is set, because only a process has an exit code.
func TestMain(m *testing.M) {
	if os.Getenv("TEST_ADMIN") != "" {
		main()
		return
	}
	m.Run()
}

// execute runs admin without any settings, and returns all that it prints.
func execute(args ...string) (string, error) {
	cmd := exec.Command(os.Args[0], args...)
	cmd.Env = []string{"TEST_ADMIN=1", "GORACE=atexit_sleep_ms=0"}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// TestBadInput checks that a script cannot take a mistake for a success.
func TestBadInput(t *testing.T) {
	for args, want := range map[string]string{
		"stauts": "unknown command", "ok-to-stop": "usage: gostore-admin ok-to-stop NAME", "ok-to-stop a b": "usage:",
		"pause 5m":       "usage: gostore-admin pause [--for",
		"pause --for 0s": "from 1s to 24h", "pause --for 25h": "from 1s to 24h",
		"status": "ES_SERVER", "usage": "ES_SERVER", "usage --json": `{"error":"`,
		"account": "ACCOUNTS_KEY", "account remvoe a": "usage:",
		"enable": "usage: gostore-admin enable object-lock", "enable object-lock": "ES_SERVER",
	} {
		out, err := execute(strings.Fields(args)...)
		require.Error(t, err, args)
		require.Contains(t, out, want, args)
	}
}

// TestExitCodes checks that a script can tell its own mistake (2) from a no or a failure (1).
func TestExitCodes(t *testing.T) {
	for args, want := range map[string]int{
		"--nonsense": 2,
		"-health":    2,
		"stauts":     2,
		"status now": 2,
		"status":     1,
		"usage":      1,

		"completion bsah":    2,
		"help bogus":         2,
		"help account bogus": 2,

		"enable":                 2,
		"enable locks":           2,
		"enable object-lock now": 2,
		"enable object-lock":     1,

		"recover --accept-loss --accept-rollback": 2,
	} {
		out, err := execute(strings.Fields(args)...)

		var exit *exec.ExitError
		require.ErrorAs(t, err, &exit, args)
		require.Equal(t, want, exit.ExitCode(), "admin %s: %s", args, out)
	}

	for _, arg := range []string{"help", "help account set", "-help", "--help", "-version", "--version"} {
		out, err := execute(strings.Fields(arg)...)
		require.NoError(t, err, "admin %s: %s", arg, out)
	}
}
