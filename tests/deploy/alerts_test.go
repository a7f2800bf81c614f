package deploy

import (
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
)

// TestAlerts checks when the alerts about redundancy fire, and that Prometheus accepts all rules.
func TestAlerts(t *testing.T) {
	ci.Only(t)
	if _, err := exec.LookPath("promtool"); err != nil {
		ci.Missing(t, "there is no promtool: apt-get install prometheus")
	}
	out, err := exec.CommandContext(t.Context(), "promtool", "test", "rules", "alerts_test.yml").CombinedOutput()
	require.NoError(t, err, "%s", out)
}
