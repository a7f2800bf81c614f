package members

import (
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter11/apiservice/heartbeat"
	"gostore/chapter11/apiservice/placement"
	"gostore/chapter11/rs"
	"gostore/common/embedded/broker"
	"gostore/common/hash"
	"gostore/common/metrics"
	"gostore/common/rabbitmq"
)

// TestHomesStayWhenServicesAreDown starts the homes of a blob one by one. A shard whose home is
// down must have no location, and the other shards must keep theirs.
func TestHomesStayWhenServicesAreDown(t *testing.T) {
	m, _ := withMembers(7)
	brokerClient := connect(t, m)
	blobHash := hash.Of([]byte("content"))
	blob := rs.NewBlob(rs.StripeSize, blobHash)

	var want placement.Locations
	for shard, home := range m.Map().Homes(blobHash) {
		beat := fmt.Appendf(nil, "%s 1000 %s 1 rack", home.Address, home.ID)
		require.Eventually(t, func() bool {
			_ = brokerClient.Broadcast(t.Context(), "apiServers", beat) // the next round retries
			return m.Last(home.Address).ID == home.ID
		}, time.Minute, time.Millisecond, "the heartbeat does not arrive")

		want[shard] = home.Address
		require.Equal(t, want, m.Homes(blob), "the homes are not those of the map that are up")
	}
}

// connect starts a broker, and lets m hear the heartbeats that the returned client sends.
func connect(t *testing.T, m *Members) *rabbitmq.Client {
	server, err := broker.Listen("127.0.0.1:0")
	require.NoError(t, err)
	brokerClient, err := rabbitmq.New(server.URL(), "", nil, metrics.New(), slog.New(slog.DiscardHandler))
	require.NoError(t, err)

	m.Monitor = heartbeat.NewMonitor(brokerClient)
	m.IsMember = m.isMember

	var running sync.WaitGroup
	running.Go(func() { brokerClient.Run(t.Context()) })
	t.Cleanup(func() {
		running.Wait()
		require.NoError(t, server.Close())
	})
	return brokerClient
}
