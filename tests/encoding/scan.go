package encoding

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
)

// scanMakesOneEncoding stores some shards in another valid encoding. A scan must convert the shards of the
// rarer encoding.
func scanMakesOneEncoding(t *testing.T, s *suite.Store) {
	s = s.Maintained(t, "SCAN_INTERVAL=1s", "SCAN_RATE=100000000")
	body := suite.NewText(2*suite.Stripe + 1000)
	raw := Uncompressed(t, s, body)
	_, files, ours := s.PutShards(t, body)
	Write(t, files, raw, 4, 5)
	s.RequireShards(t, body, ours)
	require.NoError(t, s.Cluster.Maintenance.Stop()) // a scan must not see only some of the four
	Write(t, files, raw, 0, 1, 2, 3)
	require.NoError(t, s.Cluster.Maintenance.Start())
	s.RequireShards(t, body, raw)
}
