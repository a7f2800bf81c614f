package app

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"gostore/common/service"

	"github.com/stretchr/testify/require"
)

// execute runs admin without any settings, and returns all that it prints.
func execute(args ...string) (string, error) {
	var out strings.Builder
	code := Run(context.Background(), service.System{
		Args:   append([]string{"admin"}, args...),
		Getenv: func(string) string { return "" },
		Stdin:  strings.NewReader(""),
		Stdout: &out,
		Stderr: &out,
	})
	if code != 0 {
		return out.String(), fmt.Errorf("exit status %d", code)
	}
	return out.String(), nil
}

// TestBadInput checks that a script cannot take a mistake for a success.
func TestBadInput(t *testing.T) {
	for args, want := range map[string]string{
		"stauts": "unknown command", "ok-to-stop": "usage: gostore-admin ok-to-stop NAME", "ok-to-stop a b": "usage:",
		"pause 5m":       "usage: gostore-admin pause [--for",
		"pause --for 0s": "from 1s to 24h", "pause --for 25h": "from 1s to 24h",
		"status": "ES_SERVER", "usage": "ES_SERVER", "usage --json": `{"error":"`,
		"account": "ACCOUNTS_KEY", "account remvoe a": "usage:",
		"upgrade": "ES_SERVER", "upgrade now": "usage: gostore-admin upgrade",

		"confirm-date": "usage: gostore-admin confirm-date YYYY-MM-DD", "confirm-date today": "is not a date",
		"confirm-date 2020-02-02": "correct the clock", "confirm-rules": "ES_SERVER",

		"rewind backup --to 2027-01-31T02:00:00": "has no zone",
		"rewind backup --to 2027-01-31":          "write it like 2027-",
		"lock extend backup":                     "--compliance-days",
		"lock extend b --compliance-days 0x1f":   "such as 31",
		"lock extend b --compliance-days 3654":   "MAX_COMPLIANCE_DAYS",

		"pause --for 2d":          "not 48h",
		"pause --for 1M":          "months",
		"quota set backup 1,5GiB": "has a comma",

		"status --maintenance http://localhost:12360": "without http://",
		"ok-to-stop http://localhost:12345":           "without http://",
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

		"status --maintenance http://localhost:12360": 2,
		"status --maintenance localhost:12360/report": 2,
		"status --maintenance localhost":              2,
		"status --maintenance localhost:123600":       2,
		"status --maintenance :12360":                 2,
		"status --maintenance 12360":                  2,
		"ok-to-stop http://localhost:12345":           2,
		"pause --for 1M":                              2,

		"completion bsah":    2,
		"help bogus":         2,
		"help account bogus": 2,

		"upgrade now": 2,
		"upgrade":     1,

		"rewind":                             2,
		"rewind backup":                      2,
		"rewind backup --to yesterday":       2,
		"rewind b --to 2027-01-31T02:00:00Z": 1,

		"repair photo 1":            2,
		"repair photo 0 file":       2,
		"repair photo 1-abc file":   2,
		"repair photo 1 /not/there": 1,

		"lock":                               2,
		"lock shorten backup":                2,
		"lock extend backup":                 2,
		"lock extend b --compliance-days -1": 2,
		"lock extend b --compliance-days 31": 1,

		"lock extend b --compliance-days 31 --prefix \xff": 2,

		"recover --accept-loss --accept-rollback": 2,
	} {
		out, err := execute(strings.Fields(args)...)
		require.EqualError(t, err, fmt.Sprint("exit status ", want), "admin %s: %s", args, out)
	}

	for _, arg := range []string{"help", "help account set", "-help", "--help", "-version", "--version"} {
		out, err := execute(strings.Fields(arg)...)
		require.NoError(t, err, "admin %s: %s", arg, out)
	}
}
