package suite

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tools/cluster"
)

// damageIsLogged damages a data shard in several ways, and a parity shard that no GET needs. A GET
// and its repair must log the data shard exactly once. The parity shard's data service must log it
// when the repair replaces it.
func damageIsLogged(t *testing.T, s *Store) {
	s.NeedProcesses(t)

	s.requireDamageLogged(t, "shard 0, stripe", func(file string) { // in two stripes
		flip(t, file, 1000)
		flip(t, file, 140_000)
	})

	s.requireDamageLogged(t, "header", func(file string) { flip(t, file, 10) })

	const anyCause = "error=" // the size, or from chapter 7 on the table
	s.requireDamageLogged(t, anyCause, func(file string) { require.NoError(t, os.Truncate(file, 1000)) })
}

// requireDamageLogged stores an object, damages shard 0 and a block of shard 5, and checks the logs
// after the repair.
func (s *Store) requireDamageLogged(t *testing.T, cause string, damage func(file string)) {
	body := NewBody(1_000_000)
	name, files, contents := s.PutShards(t, body)
	dataHolder := s.holderOfShard(t, body, 0)
	parityHolder := s.holderOfShard(t, body, 5)
	damage(files[0])
	flip(t, files[5], 1000)

	api := s.Cluster.API[0]
	id := NewName()
	header := http.Header{"X-Request-Id": {id}}
	Eventually(t, RepairTimeout, func() error { // a GET skips the shard if its data service is slow
		if _, err := s.DoWith(t.Context(), http.MethodGet, ObjectURL(s.API[0], name), header, nil); err != nil {
			return err
		}
		if err := s.checkShardFiles(body, contents); err != nil {
			return err
		}
		return hasLine(api, "msg=repaired", "hash="+hash.Of(body).Hex(), "request_id="+id)
	})
	s.RequireShards(t, body, contents)

	log, err := os.ReadFile(api.LogFile())
	require.NoError(t, err)
	line := `msg="damaged shard" name=` + filepath.Base(files[0]) + " address=" + dataHolder.Address
	count := strings.Count(string(log), line)
	require.Equal(t, 1, count, "the API service logs a damaged shard %d times instead of once: %s", count, line)
	require.NoError(t, hasLine(api, line, cause, "request_id="+id))

	require.NoError(t, hasLine(parityHolder, "replacing a damaged shard",
		"name="+filepath.Base(files[5]), "address="+parityHolder.Address, "error="))
}

// holderOfShard returns the data service that has a shard of body.
func (s *Store) holderOfShard(t *testing.T, body []byte, shard int) *cluster.Process {
	t.Helper()
	file := s.ShardFiles(body)[shard]
	for _, p := range s.Cluster.Data {
		if s.ShardFile(p.Root, body, shard) == file {
			return p
		}
	}

	t.Fatalf("no data service has shard %d", shard)
	return nil
}
