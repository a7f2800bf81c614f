package locate

import (
	"fmt"
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/apiservice/placement"
	"gostore/common/metrics"
	"gostore/common/peer"
	"gostore/common/rabbitmq"
)

func newTestLocator() *Locator {
	return NewLocator(nil, nil, peer.New(nil), metrics.New().Locates(), slog.New(slog.DiscardHandler))
}

func message(body string) rabbitmq.Message { return rabbitmq.Message{Body: []byte(body)} }

// TestAnswersOfStrangersAreIgnored checks that malformed replies and replies from addresses without heartbeats are
// ignored.
func TestAnswersOfStrangersAreIgnored(t *testing.T) {
	replies := make(chan rabbitmq.Message, 6)
	replies <- message("{")
	replies <- message(`{"address":"localhost:1","shards":[0,1,2,3,4,5]}`)
	replies <- message(`{"address":7,"shards":[0]}`)
	replies <- message(`{"address":"localhost:2","shards":[-1,6,1000000]}`)
	replies <- message(`{"address":"localhost:3","shards":[4]}`)
	replies <- message(`{"address":"localhost:3","shards":[5]}`)
	locations, _, complete := newTestLocator().holders(t.Context(), replies, []string{"localhost:2", "localhost:3"},
		placement.Locations{}, placement.Locations{})
	require.True(t, complete)
	require.Equal(t, placement.Locations{4: "localhost:3"}, locations)
}

// FuzzAnswer sends an arbitrary reply. Every location must still be empty or a live data service.
func FuzzAnswer(f *testing.F) {
	f.Add(`{"address":"localhost:2","shards":[0,1,2,3,4,5]}`)
	f.Add(`{"address":"localhost:2","shards":[9223372036854775807,-9223372036854775808]}`)
	f.Add(`[]`)
	f.Fuzz(func(t *testing.T, body string) {
		replies := make(chan rabbitmq.Message, 2)
		replies <- message(body)
		replies <- message(`{"address":"localhost:2","shards":null}`)
		locations, _, complete := newTestLocator().holders(t.Context(), replies, []string{"localhost:2"},
			placement.Locations{}, placement.Locations{})
		require.True(t, complete)
		for _, address := range locations {
			require.Contains(t, []string{"", "localhost:2"}, address)
		}
	})
}

// BenchmarkHolders reads the replies of six data services that hold one shard each.
func BenchmarkHolders(b *testing.B) {
	const services = 6
	replies := make(chan rabbitmq.Message, services)
	var live []string
	var answers []rabbitmq.Message
	for i := range services {
		live = append(live, fmt.Sprintf("localhost:%d", 12345+i))
		answers = append(answers, message(fmt.Sprintf(`{"address":%q,"shards":[%d]}`, live[i], i)))
	}
	l := newTestLocator()
	b.ReportAllocs()
	for b.Loop() {
		for _, a := range answers {
			replies <- a
		}
		locations, _, complete := l.holders(b.Context(), replies, live, placement.Locations{}, placement.Locations{})
		require.True(b, complete)
		require.Equal(b, services, locations.NumShards())
	}
}
