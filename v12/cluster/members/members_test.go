package members

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/cluster/heartbeat"
	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/es"
	"gostore/chapter12/rs"
	"gostore/common/embedded/broker"
	"gostore/common/embedded/elastic"
	"gostore/common/hash"
	"gostore/common/metrics"
	"gostore/common/rabbitmq"
	"gostore/common/service"
	"gostore/tools/bubble"
	"gostore/tools/memnet"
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
		beat := fmt.Appendf(nil, "%s 1000 %s 1 rack 0 1000 3", home.Address, home.ID)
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

// countingConn counts the requests for the map.
type countingConn struct {
	net.Conn
	syncs *atomic.Int64
}

func (c countingConn) Write(p []byte) (int, error) {
	if bytes.HasPrefix(p, []byte("GET /metadata/_doc/members")) {
		c.syncs.Add(1)
	}
	return c.Conn.Write(p)
}

// simulate returns running members, with a broker and an index in memory. Each sync counts in syncs.
func simulate(t *testing.T, syncs *atomic.Int64) (*Members, *rabbitmq.Client) {
	log := slog.New(slog.DiscardHandler)
	network := memnet.New()
	host := network.NewHost()
	t.Cleanup(host.Close)

	listener, err := host.Listen("tcp", network.NewAddress())
	require.NoError(t, err)
	index, err := elastic.Serve(listener, t.TempDir())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, index.Close()) })

	config := es.Config{URL: index.URL(), Index: "metadata"}
	config.Network.Dial = func(ctx context.Context, protocol, address string) (net.Conn, error) {
		conn, err := host.Dial(ctx, protocol, address)
		return countingConn{Conn: conn, syncs: syncs}, err
	}
	metadata, err := es.New(config, metrics.New(), log)
	require.NoError(t, err)
	t.Cleanup(metadata.Close)

	listener, err = host.Listen("tcp", network.NewAddress())
	require.NoError(t, err)
	server := broker.Serve(listener)
	t.Cleanup(func() { require.NoError(t, server.Close()) })

	brokerClient, err := rabbitmq.New(server.URL(), "", nil, metrics.New(), log)
	require.NoError(t, err)
	brokerClient.Network = host.Network()
	brokerClient.Store = func(context.Context) (string, error) { return "metadata/ours", nil }

	invite := func(_ context.Context, address string) (string, error) { return "disk-" + address, nil }
	m := New(heartbeat.NewMonitor(brokerClient), metadata.Document("members"), invite, log)
	m.DeadAge = time.Hour

	background := service.NewGroup(t.Context())
	t.Cleanup(background.Stop)
	background.Go(brokerClient.Run)
	background.Go(m.Run)
	return m, brokerClient
}

// TestMembersRest fails if an idle store keeps reading the map, or if it sleeps through a new
// weight or a member that is down.
func TestMembersRest(t *testing.T) {
	bubble.Run(t, func(t *testing.T) {
		var syncs atomic.Int64
		m, brokerClient := simulate(t, &syncs)

		// beat sends the heartbeats of some data services for a while, and returns the number of syncs.
		beat := func(services, weight int, duration time.Duration) int64 {
			before := syncs.Load()
			for range duration / time.Second {
				for i := range services {
					body := fmt.Appendf(nil, "host:%d 1000 disk-host:%[1]d %d rack 0 1000 3", i+1, weight)
					_ = brokerClient.Broadcast(t.Context(), "apiServers", body) // fails until it has connected
				}
				time.Sleep(time.Second)
			}
			return syncs.Load() - before
		}

		beat(rs.Shards, 1, 20*time.Second)
		require.Len(t, m.Map().Members(), rs.Shards)
		require.EqualValues(t, 2, beat(rs.Shards, 1, 2*time.Minute))

		beat(rs.Shards, 2, 2*syncInterval)
		for _, member := range m.Map().Members() {
			require.EqualValues(t, 2, member.Weight)
		}

		beat(rs.Shards-1, 2, 10*time.Second)
		require.EqualValues(t, 10, beat(rs.Shards-1, 2, 10*syncInterval))
	})
}
