package suite

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestLastWarnings checks that a failure shows only a few warnings, of its own time, and each once.
func TestLastWarnings(t *testing.T) {
	var log string
	for second := range 10 {
		log += fmt.Sprintf("time=2026-01-02T08:00:0%d.500+08:00 level=WARN msg=slow\n", second)
	}
	log += "time=2026-01-02T08:00:10.000+08:00 level=ERROR msg=broken\n"
	log += "time=2026-01-02T08:00:11.000+08:00 level=INFO msg=fine\n"

	var logs failureLogs
	start := time.Date(2026, 1, 2, 0, 0, 9, 0, time.UTC)
	first := logs.lastWarnings(linesSince("api", log, start))
	require.Equal(t, "  08:00:09.500 api level=WARN msg=slow\n  08:00:10.000 api level=ERROR msg=broken\n", first)

	second := logs.lastWarnings(linesSince("api", log, time.Time{}))
	require.Equal(t, warningLines-2, strings.Count(second, "\n"))
}

// TestFirstCrash checks that no crash stays hidden in the file: CI and the labs look for these words.
func TestFirstCrash(t *testing.T) {
	const normal = "time=2026-01-02T08:00:00.000Z level=INFO msg=fine\n"
	require.Empty(t, firstCrash(normal))

	for _, crash := range []string{"panic: nil\n\ngoroutine 1:", "fatal error: deadlock", "WARNING: DATA RACE\nRead"} {
		require.Equal(t, crash, firstCrash(normal+crash+"\n"+normal))
	}

	const inHandler = `time=2026-01-02T08:00:00.000Z level=WARN msg="http: panic serving x: nil\n\tput.go:3"`
	require.Contains(t, firstCrash(inHandler), "panic serving x: nil\n\tput.go:3")
}
