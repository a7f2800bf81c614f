package journal

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/metrics"
	"gostore/common/rabbitmq"
	"gostore/common/service"
	"gostore/tests/suite"
)

// These tests play an earlier release. tests/compat has its stores, and tests/upgrade its programs.

const upgradeStep = `run "gostore-admin upgrade"`

// storeWaitsForUpgrade starts the programs on an index of an earlier format. All must name the step and
// write nothing, and then serve without a restart.
func storeWaitsForUpgrade(t *testing.T, s *suite.Store) {
	j, body := withObject(t, s.Maintained(t))
	maintenance := j.Cluster.Maintenance
	require.NoError(t, maintenance.Stop())
	j.addToMeta(earlierFormat)
	writes := j.countWrites()

	require.NoError(t, j.Cluster.API[0].Stop())
	require.NoError(t, j.Cluster.API[0].Resume())
	require.NoError(t, maintenance.Resume())
	for _, url := range []string{j.API[0], j.API[1], maintenance.URL()} {
		j.awaitAdvice(url+"/healthz", upgradeStep)
	}
	suite.AwaitLine(t, j.Cluster.API[0].LogFile(), "gostore-admin upgrade")

	for _, api := range j.API {
		require.ErrorContains(t, j.TryPut(t.Context(), api, "name", body), "gostore-admin upgrade")
	}
	for _, command := range []string{"status", "usage", "pause", "account set alice photos", "quota"} {
		j.requireAdminFails(upgradeStep, strings.Fields(command)...)
	}
	require.Contains(t, j.admin("recover"), upgradeStep, "there is nothing to recover")
	require.Equal(t, writes, j.countWrites())
	require.EqualValues(t, 2, j.meta("@")["format"])

	require.Regexp(t, "no way back(?s:.*)format 3 now", j.admin("upgrade"))
	require.JSONEq(t, `{"format":3,"previousFormat":3}`, j.admin("upgrade", "--json"))
	j.RequireWorks(t, "name", body)
	j.awaitHealthyStore()

	j.loseMetadata()
	j.requireAdminFails(`run "gostore-admin recover"`, "upgrade")
	require.JSONEq(t, "{}", j.elastic("GET /@*", ""))
}

// upgradeHearsOthers fails if the command goes ahead beside a program of an earlier release, or if status
// takes such a data service for a dead one.
func upgradeHearsOthers(t *testing.T, s *suite.Store) {
	j, _ := withObject(t, s.Maintained(t))
	disk := j.Cluster.Data[0]
	require.NoError(t, disk.Stop())
	stopDisk := j.repeat("apiServers", disk.Address+" 1000 ID 1 rack 7 1000")

	suite.Eventually(t, suite.MaintenanceTimeout, func() error {
		out, _ := j.Cluster.Admin(t.Context(), "status").CombinedOutput() // the store is not healthy
		if strings.Count(string(out), "another release") != 2 || strings.Contains(string(out), "down") {
			return fmt.Errorf("status should name the release, in a reason and in the table: %s", out)
		}
		return nil
	})
	report := j.Send(t, http.MethodGet, j.Cluster.Maintenance.URL()+"/report", nil)
	require.Contains(t, string(report.Body), `"state": "another release"`)

	require.NoError(t, j.Cluster.Maintenance.Stop())
	j.addToMeta(earlierFormat)
	stopAPI := j.repeat("maintenance", `{"process":"old","address":"old:8888","knownFormat":2}`)
	j.requireAdminFails("API service old:8888, data service "+disk.Address, "upgrade")
	j.requireAdminFails(disk.Address, "recover")
	require.EqualValues(t, 2, j.meta("@")["format"])

	stopDisk()
	stopAPI()
	j.admin("upgrade")

	old := http.Header{"Gostore-Store": {j.Cluster.StoreID()}}
	got := j.SendWith(t, http.MethodPatch, j.Cluster.Data[1].URL()+"/counter/?n=9999", old, nil)
	require.Equal(t, http.StatusConflict, got.Status)
	require.Contains(t, string(got.Body), "gostore-admin upgrade")
}

// snapshotFromBeforeUpgrade restores an index of an earlier format. Each way out must leave the current one.
func snapshotFromBeforeUpgrade(t *testing.T, s *suite.Store) {
	j, body := withObject(t, s.Maintained(t))
	require.NoError(t, j.Cluster.Maintenance.Stop())
	j.addToMeta(earlierFormat)
	restore := j.snapshot()
	require.Contains(t, j.admin("recover", "--undelete"), "no way back")
	require.EqualValues(t, 3, j.meta("@")["format"])

	asJSON := http.Header{"Content-Type": {"application/json"}}
	for _, flag := range []string{"--accept-rollback", "--accept-loss"} {
		restore()
		j.awaitAdvice(j.API[0]+"/healthz", "gostore-admin recover")
		require.Contains(t, j.admin("recover", flag), "no way back")
		require.EqualValues(t, 3, j.meta("@")["format"], flag)
		for _, api := range j.API {
			suite.Eventually(t, suite.MaintenanceTimeout, func() error { return j.TryGet(t.Context(), api, "name", body) })
		}

		write := j.SendWith(t, http.MethodPut, j.IndexURL()+"/_doc/name_9", asJSON, []byte("{}"))
		require.Contains(t, string(write.Body), "upgraded", "an earlier release could write after %s", flag)
	}
}

func (j journaled) requireAdminFails(reason string, args ...string) {
	j.t.Helper()
	out, err := j.Cluster.Admin(j.t.Context(), args...).CombinedOutput()
	require.Error(j.t, err, "%s: %s", args, out)
	require.Contains(j.t, string(out), reason, args)
}

// repeat keeps sending a heartbeat of the store to an exchange.
func (j journaled) repeat(exchange, heartbeat string) (stop func()) {
	prefix := strings.TrimSuffix(j.Cluster.Index(), "metadata")
	broker, err := rabbitmq.New(j.Servers.URLs().RabbitMQ, prefix, nil, metrics.New(), slog.New(slog.DiscardHandler))
	require.NoError(j.t, err)
	broker.Network = j.Network
	broker.Store = func(context.Context) (string, error) { return j.Cluster.StoreID(), nil }

	sender := service.NewGroup(j.t.Context())
	j.t.Cleanup(sender.Stop)
	sender.Go(broker.Run)
	sender.Go(func(ctx context.Context) {
		for pace := time.Tick(200 * time.Millisecond); ctx.Err() == nil; <-pace {
			_ = broker.Broadcast(ctx, exchange, []byte(heartbeat)) // fails until it is connected
		}
	})

	suite.Eventually(j.t, suite.MaintenanceTimeout, broker.Ready)
	return sender.Stop
}
