package journal

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/metrics"
	"gostore/common/rabbitmq"
	"gostore/common/service"
	"gostore/tests/s3"
	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// enableRaisesFormat takes an upgraded store to format 2. Before the command, earlier releases must
// still be able to use the index and the journal. After it, no recovery may let them back in.
func enableRaisesFormat(t *testing.T, s *suite.Store) {
	j, _ := withObject(t, startUpgraded(t, s))
	u := s3.NewVersionedBucket(t, j.Store).Owner(t, 0)
	j.requireLocksNameCommand(u)

	stopHeartbeats := j.sendOldHeartbeats("old:8888")
	j.requireEnableRefuses("upgrade them first: API service old:8888")
	j.RequireGauges(t, `check{check="format"} 1`) // or no upgrade could wait for a healthy store
	stopHeartbeats()

	require.NoError(t, j.Cluster.Maintenance.Stop())
	j.requireEnableRefuses("no report from maintenance")
	require.NoError(t, j.Cluster.Resume(t.Context()))

	require.Equal(t, 1, j.sync().Format)
	require.Equal(t, 1, j.pointer().Format)
	restore := j.snapshot()

	for range 2 {
		j.enableLocks()
		require.Equal(t, 2, j.pointer().Format, "the command has not waited for the journal")
	}
	u.Want(t, "200", "PUT ?object-lock", lockConfig(""))

	require.NoError(t, j.Cluster.Maintenance.Stop())
	restore()
	j.recover("--accept-rollback")
	require.EqualValues(t, 2, j.meta("@")["format"], "after a rollback")

	restore()
	j.recover()
	require.EqualValues(t, 2, j.meta("@")["format"], "after the journal has won")

	j.loseMetadata()
	j.recover()
	require.EqualValues(t, 2, j.meta("@")["format"], "after the loss of the index")
}

// startUpgraded starts a store whose index has no format, as if an earlier release had created it.
func startUpgraded(t *testing.T, s *suite.Store) *suite.Store {
	address, set := s.Gates.HTTP(t, s.Servers.URLs().Elasticsearch)

	set(func(r *http.Request, body string) (int, string) {
		if strings.Contains(body, `"mappings"`) {
			body = strings.Replace(body, `,"format":2`, "", 1)
			r.Body = io.NopCloser(strings.NewReader(body))
			r.ContentLength = int64(len(body))
		}
		return 0, ""
	})
	defer set(nil)

	return s.Another(t, func(cfg *cluster.Config) { cfg.Env = append(cfg.Env, "ES_SERVER="+address) })
}

// requireLocksNameCommand checks that each kind of request for a lock is told the way out.
func (j journaled) requireLocksNameCommand(u s3.User) {
	t := j.t
	u.Want(t, "200", "PUT /key", "body")

	for _, got := range []suite.Answer{
		u.In("new-bucket").Want(t, "501 NotImplemented", "PUT ", "", "X-Amz-Bucket-Object-Lock-Enabled", "true"),
		u.Want(t, "501 NotImplemented", "PUT ?object-lock", lockConfig("")),
		u.Want(t, "400 InvalidRequest", "PUT /key", "body", holdHeader, "ON"),
		u.Want(t, "400 InvalidRequest", "POST /key?uploads", "", holdHeader, "ON"),
		u.Want(t, "400 InvalidRequest", "PUT /key?legal-hold", holdXML("ON")),
		u.Want(t, "400 InvalidRequest", "PUT /key?retention", retentionXML("GOVERNANCE", time.Now().Add(time.Hour))),
	} {
		require.Contains(t, string(got.Body), "gostore-admin enable object-lock")
	}
	u.In("new-bucket").Want(t, "404 NoSuchBucket", "GET ", "")
}

// sendOldHeartbeats plays an API service of an earlier release. It returns once maintenance has heard it.
func (j journaled) sendOldHeartbeats(address string) (stop func()) {
	prefix := strings.TrimSuffix(j.Cluster.Index(), "metadata")
	broker, err := rabbitmq.New(j.Servers.URLs().RabbitMQ, prefix, nil, metrics.New(), slog.New(slog.DiscardHandler))
	require.NoError(j.t, err)
	broker.Network = j.Network
	broker.Store = func(context.Context) (string, error) { return j.Cluster.StoreID(), nil }

	sender := service.NewGroup(j.t.Context())
	j.t.Cleanup(sender.Stop)
	sender.Go(broker.Run)
	sender.Go(func(ctx context.Context) {
		heartbeat := []byte(`{"process":"old","address":"` + address + `"}`)
		for pace := time.Tick(200 * time.Millisecond); ctx.Err() == nil; <-pace {
			_ = broker.Broadcast(ctx, "maintenance", heartbeat) // fails until it is connected
		}
	})

	suite.Eventually(j.t, suite.MaintenanceTimeout, func() error {
		report := j.Send(j.t, http.MethodGet, j.Cluster.Maintenance.URL()+"/report", nil)
		if !strings.Contains(string(report.Body), address) {
			return fmt.Errorf("maintenance has not heard from %s", address)
		}
		return nil
	})
	return sender.Stop
}

// requireEnableRefuses checks that the command fails for a reason, and changes nothing.
func (j journaled) requireEnableRefuses(reason string) {
	j.t.Helper()
	out, err := j.Cluster.Admin(j.t.Context(), "enable", "object-lock").CombinedOutput()
	require.Error(j.t, err, "%s", out)
	require.Contains(j.t, string(out), reason)
	require.NotContains(j.t, j.meta("@"), "format")
}

// enableLocks runs the command, which must say what it cannot see.
func (j journaled) enableLocks() {
	j.t.Helper()
	out, err := j.Cluster.Admin(j.t.Context(), "enable", "object-lock", "--json").Output()
	require.NoError(j.t, err, "%s", out)

	var result struct {
		Format   int
		Warnings []string
	}
	require.NoError(j.t, json.Unmarshal(out, &result))
	require.Equal(j.t, 2, result.Format)
	require.Regexp(j.t, "standbys, stopped machines.* before 1.1.1", strings.Join(result.Warnings, " "))
}
