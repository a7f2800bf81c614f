package suite

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/locale"
)

// TestSummary checks that a promise is "ok" only if all its tests have passed.
func TestSummary(t *testing.T) {
	t.Setenv(locale.Variable, "en")
	r := newReport(5)
	r.reasons["ThreeDataServicesDown"] = "no strace"
	r.results = map[string]testResult{
		"OneKilledInMidPut":     passed,
		"ShardUploadsFail":      passed,
		"FailedCommit":          passed,
		"TwoDataServicesDown":   passed,
		"ThreeDataServicesDown": skipped,
		"SixShards":             passed,
		"DamagedShards":         failed,
		"Restart":               failed,
		"WithoutPromise":        passed,
	}

	text := r.summary(99, true)
	require.Regexp(t, `ok +3/3 +A PUT may lose`, text)
	require.Regexp(t, `- +1/\d +Any two .*\n +not checked: ThreeDataServicesDown \(no strace\)\n`, text)
	require.Regexp(t, `- +1/\d +Six shards`, text)
	require.Regexp(t, `FAIL +0/\d +A GET .*\n +failed: DamagedShards\n`, text)
	require.Regexp(t, `FAIL +0/1 .* earlier chapters .*\n +failed: Restart\n`, text)
	require.Regexp(t, `ok +1/1 +The rest`, text)
	require.Regexp(t, `\n99 tests were left out.* -all `, text)
	require.NotContains(t, text, "see above")

	require.Contains(t, newReport(5).summary(0, true), "see above", "a store that does not start fails no test")
}

const standIns = "go-store embedded broker 1.0, go-store embedded Elasticsearch 7.17.28"

// TestSummaryNamesServers checks that the servers are called real only if no test has used a stand-in.
func TestSummaryNamesServers(t *testing.T) {
	t.Setenv(locale.Variable, "en")
	r := newReport(5)
	require.NotContains(t, r.summary(0, false), "The tests ran", "no test has used servers")

	r.addServers("RabbitMQ 3.10.8, Elasticsearch 7.17.28")
	r.addServers("RabbitMQ 3.10.8, Elasticsearch 7.17.28")
	require.Contains(t, r.summary(9, false),
		"wrong bytes.\nThe tests ran on real servers: RabbitMQ 3.10.8, Elasticsearch 7.17.28.\n9 tests")

	r.addServers(standIns)
	require.Regexp(t, `\nThe tests ran on built-in stand-ins: .*STACK=docker`, r.summary(0, false))
	require.NotContains(t, r.summary(0, false), "ran on real")
}

// TestGuideShowsPromises checks the output that the guide quotes.
func TestGuideShowsPromises(t *testing.T) {
	r := newReport(5)
	r.addServers(standIns)
	for _, p := range promises()[5] {
		for _, test := range p.tests {
			r.results[test] = passed
		}
	}

	for language, file := range map[string]string{"en": "docs/README.md", "zh": "docs/zh/README.md"} {
		t.Setenv(locale.Variable, language)
		want := r.summary(0, false)

		guide, err := os.ReadFile("../../" + file)
		require.NoError(t, err)
		require.True(t, strings.Contains(string(guide), want), "%s should show:%s", file, want)
	}
}
