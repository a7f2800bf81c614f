package journal

import (
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
)

// olderProgramIsNamed fails if status calls a store with locks healthy beside a program that ignores
// them. tests/upgrade has the real programs.
func olderProgramIsNamed(t *testing.T, s *suite.Store) {
	const losses = " is of a release before 1.2.*removed locked versions.*erased the object lock"
	j := journaled{s.Maintained(t), t}

	stopHeartbeats := j.sendOldHeartbeats("old:8888")
	j.awaitNotHealthy("API service old:8888" + losses)
	j.RequireGauges(t, `check{check="format"} 0`)

	// Maintenance of 1.2 does not have the check, so gostore-admin must make it.
	previous := j.serveOlderReport()
	j.awaitNotHealthy("API service old:8888"+losses, "--maintenance", previous)

	stopHeartbeats()
	j.awaitHealthyStore()

	ignorant := j.serveOlderReport("knownFormat")
	j.awaitNotHealthy("maintenance "+ignorant+losses, "--maintenance", ignorant)
}

// awaitNotHealthy waits until status fails with a reason that matches a regular expression.
func (j journaled) awaitNotHealthy(reason string, flags ...string) {
	j.t.Helper()
	suite.Eventually(j.t, suite.MaintenanceTimeout, func() error {
		out, err := j.Cluster.Admin(j.t.Context(), append([]string{"status"}, flags...)...).CombinedOutput()
		if err == nil || !regexp.MustCompile(reason).Match(out) {
			return fmt.Errorf("status should fail with %q: %s", reason, out)
		}
		return nil
	})
}

// serveOlderReport plays maintenance of an earlier release, and returns its address. It serves the
// present report without the check of the format, and without some fields.
func (j journaled) serveOlderReport(missing ...string) string {
	var report map[string]any
	got := j.Send(j.t, http.MethodGet, j.Cluster.Maintenance.URL()+"/report", nil)
	require.NoError(j.t, json.Unmarshal(got.Body, &report))

	isFormat := func(check any) bool { return check.(map[string]any)["name"] == "format" }
	report["checks"] = slices.DeleteFunc(report["checks"].([]any), isFormat)
	for _, field := range missing {
		delete(report, field)
	}

	server := j.Gates.NewServer(j.t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(report) // the client reports an error
	}))
	return server.Listener.Addr().String()
}
