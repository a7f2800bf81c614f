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
	require.Regexp(t, healthChecksRow+` +\| +0.00 \| +[1-9]`, store)
	requireEmpty(t, o.dir)
}

// TestIdleTotal checks the units, and that the total has the health checks but not Java's compiler.
func TestIdleTotal(t *testing.T) {
	before := idleCost{cpuSeconds: map[string]float64{"dataservice": 50}, written: 7e6}
	after := idleCost{cpuSeconds: map[string]float64{"dataservice": 51, compilerRow: 9}, written: 8e6}
	quiet := extrapolate(before, after, 2*time.Minute)
	after.cpuSeconds[healthChecksRow] = 0.5
	checked := extrapolate(before, after, 2*time.Minute)

	var printed strings.Builder
	writeIdleDays(&printed, []process{{name: "dataservice-1"}, {name: "dataservice-2"}}, []idleCost{quiet, checked})
	require.Regexp(t, `all +\| +12.0 \| +18.0 \|`, printed.String())
	require.Regexp(t, `GB written.* \| +0.72 \| +0.72 \|`, printed.String())
}
