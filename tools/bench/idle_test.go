package main

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
)

// TestIdle checks that the objects fill every partition, and that every program is measured and
// passes its health check.
func TestIdle(t *testing.T) {
	ci.Only(t)
	t.Setenv("STACK", "embedded")
	o := optionsFor(t, "-idle", "-settle", "0s", "-window", "1s", "servers", "../../v12")

	var printed strings.Builder
	require.NoError(t, run(t.Context(), o, &printed))

	servers, store, _ := strings.Cut(printed.String(), "**../../v12, idle")
	require.Contains(t, servers, "| rabbitmq+elasticsearch ")
	require.Contains(t, store, "6 data services, one API service")
	for _, row := range []string{"dataservice", "apiservice", "maintenance", "rabbitmq+elasticsearch"} {
		require.Contains(t, store, "| "+row+" ")
	}
	require.Regexp(t, healthChecksRow+` +\| +0.00 \| +0.00 \| +[1-9]`, store)
	requireEmpty(t, o.dir)
}

// TestIdleTotal checks the units, and that the total has the health checks but not Java's compiler.
func TestIdleTotal(t *testing.T) {
	before := map[string]idleCost{"dataservice": {cpuSeconds: 50, written: 7e6}}
	after := map[string]idleCost{
		"dataservice": {cpuSeconds: 51, written: 8e6},
		compilerRow:   {cpuSeconds: 9},
	}
	quiet := extrapolate(before, after, 2*time.Minute)
	after[healthChecksRow] = idleCost{cpuSeconds: 0.5}
	checked := extrapolate(before, after, 2*time.Minute)

	var printed strings.Builder
	writeIdleDays(&printed, []process{{name: "dataservice-1"}, {name: "dataservice-2"}}, []idleDay{quiet, checked})
	require.Regexp(t, `all +\| +12.0 \| +0.72 \| +18.0 \| +0.72 \|`, printed.String())
}
