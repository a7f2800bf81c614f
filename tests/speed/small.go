package speed

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/common/metrics"
	"gostore/common/rabbitmq"
	"gostore/tests/encoding"
	"gostore/tests/fault"
	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// questions counts the locate requests on the broker, by hash.
type questions struct {
	mu    sync.Mutex
	asked map[string]int
}

func listen(t *testing.T, s *suite.Store) *questions {
	t.Helper()
	prefix := ""
	for _, setting := range s.Cluster.API[0].Env {
		if value, is := strings.CutPrefix(setting, "RABBITMQ_PREFIX="); is {
			prefix = value
		}
	}
	broker, err := rabbitmq.New(s.Servers.URLs().RabbitMQ, prefix, nil, metrics.New(), slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	broker.Network = s.Network

	q := &questions{asked: map[string]int{}}
	broker.Subscribe("dataServers", func(_ context.Context, m rabbitmq.Message) {
		q.mu.Lock()
		defer q.mu.Unlock()
		q.asked[string(m.Body)]++
	})
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() { defer close(ended); broker.Run(ctx) }()
	t.Cleanup(func() { stop(); <-ended })
	suite.Eventually(t, suite.RepairTimeout, func() error {
		body := suite.NewBody(10)
		if _, err := s.Located(t.Context(), body); err != nil {
			return err
		}
		return q.check(body, 1)
	})
	return q
}

func (q *questions) check(body []byte, want int) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	if n := q.asked[hash.Of(body).Hex()]; n != want {
		return fmt.Errorf("%d questions instead of %d", n, want)
	}
	return nil
}

// requests counts the requests for an object in the logs of data services, by method and first path segment.
func requests(t *testing.T, s *suite.Store, body []byte) map[string]int {
	t.Helper()
	hexHash := hash.Of(body).Hex()

	counts := map[string]int{}
	for _, p := range s.Cluster.Data {
		log, err := os.ReadFile(p.LogFile())
		require.NoError(t, err)
		for line := range strings.SplitSeq(string(log), "\n") {
			_, method, is := strings.Cut(line, "msg=request method=")
			if before, _, ours := strings.Cut(method, "/"+hexHash); is && ours {
				counts[before]++
			}
		}
	}
	return counts
}

// smallObjectTakesOneRequestAShard counts requests. A GET takes one for each data shard with a part of the object. A
// PUT takes two more, even if the object is already stored. None is located over the broker, and from chapter 11 on
// no larger one either.
func smallObjectTakesOneRequestAShard(t *testing.T, s *suite.Store) {
	s = s.Another(t, func(*cluster.Config) {}) // so that its logs are short
	asked := listen(t, s)
	for size, gets := range map[int]int{1: 1, 4 << 10: 1, 4<<10 + 1: 2, 10_000: 3, 20_000: 4, suite.Stripe + 1: 4,
		1 << 20: 4} {
		retryIfSlow(t, s, func() error {
			name, body, puts := suite.NewName(), suite.NewBody(max(size, 8)), gets+2
			for _, step := range []struct {
				do   func()
				want map[string]int
			}{
				{func() { s.Put(t, name, body) }, map[string]int{"PUT path=/objects": puts}},
				{func() { s.Put(t, name, body) }, map[string]int{"PUT path=/objects": 2 * puts}},
				{func() { s.RequireObject(t, name, body) },
					map[string]int{"PUT path=/objects": 2 * puts, "GET path=/objects": gets}},
			} {
				step.do()
				if err := within(time.Second, func() error { return equal(step.want, requests(t, s, body)) }); err != nil {
					return err
				}
			}
			return asked.check(body, 0)
		})
	}
	retryIfSlow(t, s, func() error {
		name, body := suite.NewName(), suite.NewBody(1<<20+1)
		s.Put(t, name, body)
		s.RequireObject(t, name, body)
		if s.Chapter() >= 11 {
			return asked.check(body, 0)
		}
		suite.Eventually(t, suite.RepairTimeout, func() error { // the listener may hear it after the data services
			if asked.check(body, 0) == nil {
				return errors.New("a large object was located without the broker")
			}
			return nil
		})
		return nil
	})
}

// retryIfSlow repeats count until it succeeds, because a slow data service causes more requests. In
// simulated time none is slow, so the first attempt must succeed.
func retryIfSlow(t *testing.T, s *suite.Store, count func() error) {
	t.Helper()
	if s.IsSimulated() {
		require.NoError(t, count())
		return
	}
	suite.Eventually(t, suite.RepairTimeout, count)
}

func equal(want, have map[string]int) error {
	if fmt.Sprint(want) != fmt.Sprint(have) {
		return fmt.Errorf("requests: %v instead of %v", have, want)
	}
	return nil
}

// within waits until check returns nil, and returns its last error if it does not in time.
func within(timeout time.Duration, check func() error) (err error) {
	for start := time.Now(); time.Since(start) < timeout; time.Sleep(5 * time.Millisecond) {
		if err = check(); err == nil {
			return nil
		}
	}
	return err
}

// smallObjectOfOtherEncoding checks that the fast path never mixes shards of two encodings.
func smallObjectOfOtherEncoding(t *testing.T, s *suite.Store) {
	s.NeedProcesses(t)
	for _, size := range []int{100_000, suite.Stripe + 1000} {
		body := suite.NewText(size)
		raw := encoding.Uncompressed(t, s, body)
		name, files, ours := s.PutShards(t, body)

		encoding.Write(t, files, raw, 1, 4)
		s.RequireRepaired(t, name, body, ours)
		encoding.Write(t, files, raw, 4)
		s.Put(t, name, body)
		s.RequireShards(t, body, ours)

		encoding.Write(t, files, raw, 0, 1, 2, 3)
		require.NoError(t, os.Remove(files[4]))
		s.Put(t, name, body)
		s.RequireRepaired(t, name, body, raw)

		encoding.Write(t, files, ours, 0, 1, 2)
		suite.RequireError(t, http.StatusServiceUnavailable, s.Get(t, name))
		s.Put(t, name, body)
		s.RequireRepaired(t, name, body, ours)
	}
}

// smallObjectForged stores a forged shard with valid checksums. A GET must use other shards, and a PUT must replace the
// forged one.
func smallObjectForged(t *testing.T, s *suite.Store) {
	s.NeedProcesses(t)
	body := suite.NewBody(10_000)
	name, files, blobs := s.PutShards(t, body)
	require.NoError(t, os.WriteFile(files[5], fault.Forge(blobs[5]), 0o644))
	s.Put(t, suite.NewName(), body)
	s.RequireShards(t, body, blobs)
	require.NoError(t, os.WriteFile(files[0], fault.Forge(blobs[0]), 0o644))
	s.RequireRepaired(t, name, body, blobs)
}

// smallObjectsElsewhere puts objects while a data service is down. One API service still knows that data service. The
// other one has started since, so it chooses other data services. When the data service is back, clients must be able
// to read and put all objects through both.
func smallObjectsElsewhere(t *testing.T, s *suite.Store) {
	s = s.Another(t, func(*cluster.Config) {})
	s.AwaitSix(t)
	s.Cluster.Data[2].Kill()
	require.NoError(t, s.Cluster.API[1].Stop())
	require.NoError(t, s.Cluster.API[1].Start())
	require.NoError(t, s.Cluster.API[1].AwaitHealthy(t.Context()))
	bodies := map[string][]byte{}
	for i := range 20 {
		name, body := suite.NewName(), suite.NewBody(10_000)
		suite.Eventually(t, suite.RepairTimeout, func() error { return s.TryPut(t.Context(), s.API[i%2], name, body) })
		bodies[name] = body
	}
	require.NoError(t, s.Cluster.Data[2].Resume())
	require.NoError(t, s.Cluster.AwaitHealthy(t.Context()))
	s.AwaitSix(t)
	for name, body := range bodies {
		for _, api := range s.API {
			require.NoError(t, s.TryGet(t.Context(), api, name, body))
			require.NoError(t, s.TryPut(t.Context(), api, name, body))
			require.NoError(t, s.TryGet(t.Context(), api, name, body))
		}
		s.RequireLocated(t, body, s.ShardCount(body))
	}
}
