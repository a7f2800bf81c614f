package journal

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tests/s3"
	"gostore/tests/suite"
	"gostore/tools/cluster"
)

const upgradeAdvice = "upgrade this machine"

// Formats, as fields for addToMeta.
const (
	earlierFormat = `{"format":2}`
	ownFormat     = `{"format":3}`
	laterFormat   = `{"format":4}`
)

// laterFormatIsRefused raises the format of a running store. Every program must refuse it, also
// after a split and a restore, and write nothing, not even the lease. All must work again when the
// format is back.
func laterFormatIsRefused(t *testing.T, s *suite.Store) {
	j, body := withObject(t, s.Maintained(t))
	u := s3.NewBucket(t, j.Store).Owner(t, 0)
	active := j.Cluster.Maintenance
	standby := j.StartStandby(t)

	j.addToMeta(laterFormat)
	suite.AwaitLine(t, active.LogFile(), "error: the store has the format of a later release")
	for _, url := range []string{j.API[0], j.API[1], standby.URL()} {
		j.awaitAdvice(url+"/healthz", upgradeAdvice)
	}
	writes := j.countWrites()

	for _, api := range j.API {
		j.awaitUnavailable(api, upgradeAdvice)
		require.ErrorContains(t, j.TryPut(t.Context(), api, "name", body), upgradeAdvice)
	}
	j.requireTooNew(string(u.Want(t, "503 ServiceUnavailable", "PUT /key", "body").Body))

	for _, command := range []string{
		"status", "at-risk", "ok-to-stop any", "usage", "pause", "resume", "scan",
		"account", "account set alice photos", "account rotate alice", "account revoke alice", "account remove alice",
		"account reseal", "account reset", "upgrade",
	} {
		j.requireAdminRefuses(command)
	}
	j.requireRecoverRefuses()
	require.Equal(t, writes, j.countWrites())

	j.addToMeta(ownFormat)
	j.restart(active)
	j.RequireWorks(t, "name", body)
	suite.AwaitHealthy(t, active, standby)

	j.addToMeta(laterFormat)
	restore := j.snapshot()
	restore()
	j.requireRecoverRefuses()

	j.elastic("PUT /@/_block/write", "")
	j.elastic("POST /@/_split/@-split-2", `{"settings":{"index.number_of_shards":2,"index.blocks.write":null}}`)
	j.elastic("POST /_aliases", `{"actions":[{"remove_index":{"index":"@"}},{"add":{"index":"@-split-2","alias":"@"}}]}`)
	j.requireRecoverRefuses()
	j.requireStartRefused(j.Cluster.API[0], "")
	j.requireStartRefused(active, "")
	j.requireStartRefused(active, "-once")
}

// laterFormatStopsPass raises the format when the collector has decided to remove a version. By
// then a later release may have locked it.
func laterFormatStopsPass(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t)
	j, body := withObject(t, s)
	j.Put(t, "name", suite.NewBody(10))

	confirmsNewest := func(r *http.Request, _ string) bool {
		return r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, "/_doc/name_2")
	}
	await, release := s3.Hold(t, set, confirmsNewest)
	j.restart(j.Cluster.Maintenance, "KEEP_VERSIONS=1", "ORPHAN_AGE=1s")
	await()
	j.addToMeta(laterFormat)
	release()

	suite.AwaitLine(t, j.Cluster.Maintenance.LogFile(), "error: the store has the format of a later release")
	require.Contains(t, j.elastic("GET /@/_doc/name_1", ""), hash.Of(body).Hex())
	require.NotContains(t, j.elastic("GET /@/_doc/name_1", ""), "removed")

	j.addToMeta(ownFormat)
	j.restart(j.Cluster.Maintenance)
	suite.Eventually(t, suite.MaintenanceTimeout, func() error {
		if version := j.elastic("GET /@/_doc/name_1", ""); !strings.Contains(version, `"removed":true`) {
			return fmt.Errorf("the collector has not resumed: %s", version)
		}
		return nil
	})
}

// laterJournalIsRefused loses the index after a later release has continued the journal. A recovery
// must not fall back to the segment before, or it would build an index without the format.
func laterJournalIsRefused(t *testing.T, s *suite.Store) {
	j, _ := withObject(t, s.Maintained(t))
	require.NoError(t, j.Cluster.Maintenance.Stop())

	segment := []byte(`{"format":4,"number":"of another type"}` + "\n")
	j.Put(t, "segment", segment) // stores it as a blob
	readable := fmt.Sprintf("%s:%d", hash.Of(segment).Hex(), len(segment))
	lost := hash.Of(nil).Hex() + ":100"
	last := j.pointer()
	j.loseMetadata()

	for _, later := range []struct {
		disks  int
		blob   string
		format int // in the pointer
	}{
		{1, lost, 4},
		{1, readable, 0},
		{6, readable, 0},
		{6, readable, 4},
	} {
		head := map[string]any{"format": later.format, "number": last.Number + 1, "blob": later.blob, "previous": last.Blob}
		for _, disk := range j.Cluster.Data[:later.disks] {
			j.writePointer(disk, head)
		}

		j.requireRecoverRefuses()
		require.JSONEq(t, "{}", j.elastic("GET /@-recovered-*", ""))
	}
}

// meta returns what the store has noted in the mapping of an index.
func (j journaled) meta(index string) map[string]any {
	var indices map[string]struct {
		Mappings struct {
			Meta map[string]any `json:"_meta"`
		}
	}
	require.NoError(j.t, json.Unmarshal([]byte(j.elastic("GET /"+index, "")), &indices))

	meta := map[string]any{}
	for _, info := range indices { // there is one
		maps.Copy(meta, info.Mappings.Meta)
	}
	return meta
}

// addToMeta sets the fields of a JSON object in the mapping of the index.
func (j journaled) addToMeta(fields string) {
	meta := j.meta("@")
	require.NoError(j.t, json.Unmarshal([]byte(fields), &meta))

	mapping, err := json.Marshal(map[string]any{"_meta": meta})
	require.NoError(j.t, err)
	j.elastic("PUT /@/_mapping", string(mapping))
}

// countWrites returns the number of the last write to the versions, the journal and the documents
// of maintenance.
func (j journaled) countWrites() map[string]int64 {
	var stats struct {
		Indices map[string]struct {
			Shards map[string][]struct {
				SeqNo struct {
					Highest *int64 `json:"max_seq_no"`
				} `json:"seq_no"`
			}
		}
	}

	for _, index := range []string{"@", "@-journal", "@-maintenance"} {
		require.NoError(j.t, json.Unmarshal([]byte(j.elastic("GET /"+index+"/_stats/docs?level=shards", "")), &stats))
	}

	highest := map[string]int64{}
	for name, index := range stats.Indices {
		highest[name] = *index.Shards["0"][0].SeqNo.Highest
	}
	require.Len(j.t, highest, 3)
	return highest
}

func (j journaled) writePointer(disk *cluster.Process, head map[string]any) {
	store, err := os.ReadFile(filepath.Join(disk.Root, "store"))
	require.NoError(j.t, err)
	encoded, err := json.Marshal(head)
	require.NoError(j.t, err)

	checksum := hash.Of([]byte(strings.TrimSpace(string(store)) + string(encoded)))
	pointer := fmt.Appendf(nil, "%s\n%s", checksum.Hex(), encoded)
	require.NoError(j.t, os.WriteFile(filepath.Join(disk.Root, "pointer"), pointer, 0o600))
}

// requireTooNew checks that a text names the only way out.
func (j journaled) requireTooNew(text string) {
	j.t.Helper()
	require.Contains(j.t, text, upgradeAdvice)
	require.NotRegexp(j.t, `admin recover|--accept|account reset`, text)
}

func (j journaled) awaitAdvice(url, advice string) {
	j.t.Helper()
	suite.Eventually(j.t, suite.MaintenanceTimeout, func() error {
		got, err := j.Do(j.t.Context(), http.MethodGet, url, nil)
		if err != nil {
			return err
		}
		if got.Status != http.StatusServiceUnavailable || !strings.Contains(string(got.Body), advice) {
			return fmt.Errorf("%s: %d %s", url, got.Status, got.Body)
		}
		return nil
	})
}

func (j journaled) requireAdminRefuses(command string) {
	j.t.Helper()
	out, err := j.Cluster.Admin(j.t.Context(), strings.Fields(command)...).CombinedOutput()
	require.Error(j.t, err, "%s: %s", command, out)
	j.requireTooNew(string(out))
}

func (j journaled) requireRecoverRefuses() {
	j.t.Helper()
	for _, flag := range []string{"", "--dry-run", "--accept-loss", "--accept-rollback", "--undelete"} {
		j.requireAdminRefuses("recover " + flag)
	}
}

// requireStartRefused stops a program, and starts it again with flags. It must exit with 1.
func (j journaled) requireStartRefused(program *cluster.Process, flags string) {
	j.t.Helper()
	program.Kill()

	ctx, cancel := context.WithTimeout(j.t.Context(), suite.MaintenanceTimeout)
	defer cancel()

	out, err := program.Cmd(ctx, strings.Fields(flags)...).CombinedOutput()
	require.Equal(j.t, 1, cluster.ExitCode(err), "%v: %s", err, out)
	j.requireTooNew(string(out))
}
