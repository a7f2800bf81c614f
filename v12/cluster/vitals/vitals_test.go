package vitals

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/common/metrics"
	"gostore/common/rabbitmq"
	"gostore/common/service"
)

// fakeBroker connects one reporter to the newest monitor.
type fakeBroker struct {
	handle  atomic.Pointer[func(context.Context, rabbitmq.Message)]
	replies chan rabbitmq.Message
	err     error
}

func (b *fakeBroker) Subscribe(_ string, handle func(context.Context, rabbitmq.Message)) {
	b.handle.Store(&handle)
}

func (b *fakeBroker) Notify(ctx context.Context, _ string, body []byte) (<-chan rabbitmq.Message, error) {
	b.replies = make(chan rabbitmq.Message, 1)
	(*b.handle.Load())(ctx, rabbitmq.Message{Body: body, Store: "ours"})
	return b.replies, nil
}

func (b *fakeBroker) Reply(_ context.Context, _ rabbitmq.Message, body []byte) error {
	b.replies <- rabbitmq.Message{Body: body}
	return nil
}

func (b *fakeBroker) ListeningSince() (time.Time, error) { return time.Time{}, b.err }

func startReporter(t *testing.T, broker *fakeBroker, checks ...Check) (reporter *Reporter, stop func()) {
	reporter = NewReporter(broker, "host:1", checks, metrics.New())
	group := service.NewGroup(t.Context())
	group.Go(reporter.Run)
	synctest.Wait()
	return reporter, group.Stop
}

func awaitHeartbeat() {
	time.Sleep(interval) // fake time
	synctest.Wait()
}

// TestNoSuspectIsLost has more suspects than fit into a heartbeat, one that cannot be verified, and
// a maintenance program that dies with some in its hands.
func TestNoSuspectIsLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broker := &fakeBroker{}
		monitor := NewMonitor(broker)
		reporter, stop := startReporter(t, broker)
		defer stop()

		for i := range maxSuspects + 10 {
			reporter.AddSuspect(hash.Of(fmt.Append(nil, i)))
		}
		awaitHeartbeat()
		require.Equal(t, maxSuspects, monitor.Summary().Suspects)
		require.NotEmpty(t, monitor.TakeSuspects())

		monitor = NewMonitor(broker)
		stuck := hash.Of([]byte("0"))
		verified := map[hash.Hash]bool{}
		for range 3 * maxSuspects / maxNamed {
			awaitHeartbeat()
			for _, blobHash := range monitor.TakeSuspects()[reporter.process] {
				if blobHash != stuck {
					require.False(t, verified[blobHash], "verified twice")
					verified[blobHash] = true
					monitor.MarkVerified(reporter.process, blobHash)
				}
			}
		}
		require.Len(t, verified, maxSuspects-1)
		require.Equal(t, 1, monitor.Summary().Suspects)
	})
}

// TestRestart checks that the counters of an earlier process hide nothing, and that it is forgotten.
func TestRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broker := &fakeBroker{}
		monitor := NewMonitor(broker)
		for range 2 {
			reporter, stop := startReporter(t, broker)
			reporter.CountDegradedWrite()
			awaitHeartbeat()
			reported := time.Now()
			awaitHeartbeat()
			stop()
			require.Equal(t, reported, monitor.LastDegraded())
		}

		time.Sleep(lifetime + interval)
		require.Equal(t, Summary{Complete: true, Services: []Service{}}, monitor.Summary())

		broker.err = rabbitmq.ErrUnreachable
		require.False(t, monitor.Summary().Complete)
	})
}

// TestForgedHeartbeats checks that malformed messages are ignored, and that memory is bounded.
func TestForgedHeartbeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		monitor := NewMonitor(&fakeBroker{})
		hear := func(store, fields string) {
			body := `{"process":"p","address":"host:1"` + fields + `}`
			monitor.hear(t.Context(), rabbitmq.Message{Store: store, Body: []byte(body)})
		}

		hear("", "")
		for _, fields := range []string{
			`}`, `,"process":""`, `,"suspects":-1`, `,"suspects":10001`, `,"failedReads":-1`,
			`,"suspects":1,"named":["../x"]`, `,"problem":"` + strings.Repeat("x", maxMessage) + `"`,
		} {
			hear("ours", fields)
		}
		require.Empty(t, monitor.Summary().Services)

		for i := range maxServices + 10 {
			hear("ours", fmt.Sprintf(`,"process":"%d"`, i))
		}
		require.Len(t, monitor.Summary().Services, maxServices)
	})
}
