package locate

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/cluster/placement"
	"gostore/common/metrics"
	"gostore/common/peer"
	"gostore/common/rabbitmq"
)

func newTestLocator() *Locator {
	return NewLocator(nil, nil, peer.New(nil), metrics.New().Locates(), slog.New(slog.DiscardHandler))
}

func message(body string) rabbitmq.Message { return rabbitmq.Message{Body: []byte(body)} }

// queuedReplies returns a channel in which these replies have already arrived.
func queuedReplies(bodies ...string) <-chan rabbitmq.Message {
	replies := make(chan rabbitmq.Message, len(bodies))
	for _, body := range bodies {
		replies <- message(body)
	}
	return replies
}

// TestAnswersOfStrangersAreIgnored checks that malformed replies and replies from addresses without
// heartbeats are ignored.
func TestAnswersOfStrangersAreIgnored(t *testing.T) {
	locator := newTestLocator()
	live := []string{"localhost:2", "localhost:3"}
	replies := queuedReplies(
		"{",
		`{"address":"localhost:1","shards":[0,1,2,3,4,5]}`,
		`{"address":7,"shards":[0]}`,
		`{"address":"localhost:2","shards":[-1,6,1000000]}`,
		`{"address":"localhost:3","shards":[4]}`,
		`{"address":"localhost:3","shards":[5]}`,
	)

	var atHome, except placement.Locations
	locations, _, complete := locator.collectHolders(t.Context(), replies, live, atHome, except)
	require.True(t, complete, "the result is not complete, although all live data services have replied")
	require.Equal(t, placement.Locations{4: "localhost:3"}, locations)
}

// FuzzAnswer sends an arbitrary reply. Every location must still be empty or a live data service.
func FuzzAnswer(f *testing.F) {
	f.Add(`{"address":"localhost:2","shards":[0,1,2,3,4,5]}`)
	f.Add(`{"address":"localhost:2","shards":[9223372036854775807,-9223372036854775808]}`)
	f.Add(`[]`)

	f.Fuzz(func(t *testing.T, body string) {
		locator := newTestLocator()
		live := []string{"localhost:2"}
		replies := queuedReplies(body, `{"address":"localhost:2","shards":null}`)

		var atHome, except placement.Locations
		locations, _, complete := locator.collectHolders(t.Context(), replies, live, atHome, except)
		require.True(t, complete)
		for _, address := range locations {
			require.Contains(t, []string{"", "localhost:2"}, address)
		}
	})
}

// BenchmarkHolders reads the replies of six data services that hold one shard each.
func BenchmarkHolders(b *testing.B) {
	const services = 6
	var live []string
	var messages []rabbitmq.Message
	for i := range services {
		address := fmt.Sprintf("localhost:%d", 12345+i)
		body := fmt.Sprintf(`{"address":%q,"shards":[%d]}`, address, i)
		live = append(live, address)
		messages = append(messages, message(body))
	}

	locator := newTestLocator()
	replies := make(chan rabbitmq.Message, services)

	b.ReportAllocs()
	for b.Loop() {
		for _, reply := range messages {
			replies <- reply
		}

		var atHome, except placement.Locations
		locations, _, complete := locator.collectHolders(b.Context(), replies, live, atHome, except)
		require.True(b, complete)
		require.Equal(b, services, locations.NumShards())
	}
}

// TestSilenceIsNotNo checks that an object counts as missing only after all live data services have
// said so.
func TestSilenceIsNotNo(t *testing.T) {
	oneService := []string{"localhost:2"}
	twoServices := []string{"localhost:2", "localhost:3"}

	synctest.Test(t, func(t *testing.T) {
		for _, live := range [][]string{oneService, twoServices} {
			replies := queuedReplies(no("localhost:2"), no("localhost:2"))

			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			var atHome, except placement.Locations
			locations, _, complete := newTestLocator().collectHolders(ctx, replies, live, atHome, except)
			cancel()

			require.Zero(t, locations, "there is a result, although no data service has said yes")
			allHaveReplied := len(live) == 1
			require.Equal(t, allHaveReplied, complete,
				"complete is %t after 1 of %d data services has said no", complete, len(live))
		}
	})
}
