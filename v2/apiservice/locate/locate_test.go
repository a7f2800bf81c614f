package locate

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"gostore/common/metrics"
	"gostore/common/rabbitmq"
)

func newTestLocator() *Locator {
	return NewLocator(nil, nil, metrics.New().Locates(), slog.New(slog.DiscardHandler))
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
		`{"address":"localhost:1","found":true}`,
		`{"address":7,"found":true}`,
		`{"address":"localhost:2","found":false}`,
		`{"address":"localhost:3","found":true}`,
	)

	address, complete := locator.firstHolder(t.Context(), replies, live)
	require.True(t, complete, "the result is not complete, although a live data service has said yes")
	require.Equal(t, "localhost:3", address, "the result is not the live data service that has said yes")
}

// FuzzAnswer sends an arbitrary reply. The result must still be empty or a live data service.
func FuzzAnswer(f *testing.F) {
	f.Add(`{"address":"localhost:2","found":true}`)
	f.Add(`{"address":"localhost:1","found":true}`)
	f.Add(`{"address":"localhost:2","found":1}`)
	f.Add(`[]`)

	f.Fuzz(func(t *testing.T, body string) {
		locator := newTestLocator()
		live := []string{"localhost:2"}
		replies := queuedReplies(body, `{"address":"localhost:2","found":false}`)

		address, complete := locator.firstHolder(t.Context(), replies, live)
		require.True(t, complete)
		require.Contains(t, []string{"", "localhost:2"}, address)
	})
}

// BenchmarkHolders reads the replies of six data services that do not have the object.
func BenchmarkHolders(b *testing.B) {
	const services = 6
	var live []string
	var messages []rabbitmq.Message
	for i := range services {
		address := fmt.Sprintf("localhost:%d", 12345+i)
		body := fmt.Sprintf(`{"address":%q,"found":false}`, address)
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

		address, complete := locator.firstHolder(b.Context(), replies, live)
		require.True(b, complete)
		require.Empty(b, address)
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
			address, complete := newTestLocator().firstHolder(ctx, replies, live)
			cancel()

			require.Empty(t, address, "there is a result, although no data service has said yes")
			allHaveReplied := len(live) == 1
			require.Equal(t, allHaveReplied, complete,
				"complete is %t after 1 of %d data services has said no", complete, len(live))
		}
	})
}
