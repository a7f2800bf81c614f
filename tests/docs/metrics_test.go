package docs

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestMetrics checks that every metric in common/metrics has a help text, and that the alerts and the dashboard use
// no others.
func TestMetrics(t *testing.T) {
	watch(t, "common", "deploy")
	want := metricNames(t)
	require.NotEmpty(t, want)
	help := read(t, "common/metrics/help.go")
	for _, name := range want {
		require.Contains(t, help, `"`+strings.TrimPrefix(name, "gostore_")+`":`, "a line HELP")
	}
	used := regexp.MustCompile(`gostore_[a-z_]+`)
	for _, file := range []string{"deploy/alerts.yml", "deploy/grafana.json"} {
		names := used.FindAllString(read(t, file), -1)
		require.NotEmpty(t, names, file)
		for _, name := range names {
			require.Contains(t, want, strings.TrimSuffix(name, "_bucket"), file)
		}
	}
	require.True(t, json.Valid([]byte(read(t, "deploy/grafana.json"))))
}

// TestAlertsAreExplained checks that the manual says what to do about each alert, and names no others.
func TestAlertsAreExplained(t *testing.T) {
	alert := regexp.MustCompile(`Gostore\w+`)
	require.ElementsMatch(t, alert.FindAllString(read(t, "deploy/alerts.yml"), -1),
		alert.FindAllString(read(t, operating), -1))
}

func read(t *testing.T, file string) string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(repository, file))
	require.NoError(t, err)
	return string(content)
}

// metricNames returns the names in the source of common/metrics, sorted.
func metricNames(t *testing.T) []string {
	t.Helper()
	names := map[string]bool{}
	for _, found := range regexp.MustCompile("(?:counter|histogram|gauge)\\([\"`]([a-z_]+)|\"gostore_([a-z_]+)\"").FindAllStringSubmatch(read(t, "common/metrics/metrics.go"), -1) {
		names["gostore_"+found[1]+found[2]] = true
	}
	set := regexp.MustCompile("\tset\\([\"`]([a-z_]+)")
	for _, found := range set.FindAllStringSubmatch(read(t, "common/metrics/maintenance.go"), -1) {
		names["gostore_maintenance_"+found[1]] = true
	}
	return slices.Sorted(maps.Keys(names))
}
