package admin

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// footprint is what usage says about the whole store.
type footprint struct {
	UploadedBytes, DiskBytes, FileBytes int64
	Estimated, Complete                 bool
	Warnings                            []string
}

// usageMeasuresDisks checks that usage counts the store's files and no others, and names what it could not count.
func usageMeasuresDisks(t *testing.T, s *suite.Store) {
	const size = 1 << 20
	s = s.Quiet(t)
	body := suite.NewBody(size)
	s.PutSix(t, "photo", body)
	s.PutSix(t, "copy", body)
	s.PutSix(t, "zeros", make([]byte, size))

	disks := s.Cluster.Data
	require.NoError(t, os.WriteFile(filepath.Join(disks[0].Root, "foreign"), body, 0o600))

	got := awaitFootprint(t, s, disks...)
	require.True(t, got.Complete, got.Warnings)
	require.False(t, got.Estimated)
	require.GreaterOrEqual(t, got.UploadedBytes, int64(3*size)) // PutSix may repeat a PUT
	require.InEpsilon(t, 1.5*size, got.FileBytes, 0.05, "one body with parity, and almost nothing for the zeros")
	require.InDelta(t, got.FileBytes, got.DiskBytes, size, "blocks and directories take a little more")
	await(t, s, yes(`\n\nuploaded: +\d.0 MiB\non the disks: +\d.\d MiB \(.*\)\n$`), "usage")

	table, err := s.Cluster.Admin(t.Context(), "usage").Output()
	require.NoError(t, err)
	require.Regexp(t, `^BUCKET.*\n\(no bucket\).*\n$`, string(table), "scripts read this table")

	// A retiring disk is not in the map, but still has its files.
	require.NoError(t, disks[1].Stop())
	disks[1].Env = append(disks[1].Env, "WEIGHT=0")
	require.NoError(t, s.Cluster.Resume(t.Context()))
	require.NoError(t, s.Cluster.Maintenance.Stop())
	awaitFootprint(t, s, disks...)

	disks[0].Kill()
	got = awaitFootprint(t, s, disks[1:]...)
	require.False(t, got.Complete)
	require.Equal(t, []string{disks[0].Address + " is down, so its files are not counted"}, got.Warnings)
	run(t, s, yes(`iB and what is not counted\nwarning: `+disks[0].Address+` is down`), "usage")

	withoutBroker := s.Cluster.Admin(t.Context(), "usage")
	withoutBroker.Env = append(withoutBroker.Env, "RABBITMQ_SERVER=")
	out, err := withoutBroker.CombinedOutput()
	require.NoError(t, err)
	require.Regexp(t, `(?s)^BUCKET.*on the disks: +unknown\nwarning: .*RABBITMQ_SERVER`, string(out))
}

// awaitFootprint runs usage until it counts exactly the shards of some data services.
func awaitFootprint(t *testing.T, s *suite.Store, disks ...*cluster.Process) footprint {
	t.Helper()

	var usage map[string]struct{ Store footprint }
	suite.Eventually(t, suite.MaintenanceTimeout, func() error {
		out, err := s.Cluster.Admin(t.Context(), "usage", "--json").Output()
		require.NoError(t, err)
		require.NoError(t, json.Unmarshal(out, &usage))

		if want := sumOfShards(disks); usage[""].Store.FileBytes != want {
			return fmt.Errorf("want %d bytes in files, got %s", want, out)
		}
		return nil
	})
	return usage[""].Store
}

func sumOfShards(disks []*cluster.Process) (bytes int64) {
	for _, disk := range disks {
		paths, _ := filepath.Glob(filepath.Join(disk.Root, "objects", "*", "*")) // the pattern is valid
		for _, path := range paths {
			if info, err := os.Stat(path); err == nil {
				bytes += info.Size()
			}
		}
	}
	return bytes
}
