package rest

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tests/suite"
	"gostore/tools/stack"
)

const (
	// bindTime is how long a lost binding may stay lost, once a message has needed it.
	bindTime = 8 * time.Second
	// alarmTime is how long an alarm may go unnoticed.
	alarmTime = 3 * time.Second
)

// restThenLostBindings deletes the exchanges of an idle store, and with them their bindings. The store
// must work again within seconds, and never deny that it has an object.
func restThenLostBindings(t *testing.T, given *suite.Store) {
	s := start(t, given)
	s.awaitHealthy()
	s.admin("pause") // or maintenance would move the shards back
	s.moveShardsFromHome()

	deleteExchange := func(name string) {
		client := stack.Client{Network: s.Network}
		require.NoError(t, client.DeleteExchanges(s.Servers.URLs().RabbitMQ, s.exchangePrefix()+name))
	}

	// Nothing is sent there at rest, so only the first request can reveal the loss.
	s.rest()
	deleteExchange("dataServers")
	time.Sleep(noticeTime)
	s.within(bindTime, "locating", s.checkLocated)

	// A data service that restarts declares the exchange again. Now only missing replies show the loss.
	s.rest()
	deleteExchange("dataServers")
	restart := s.kill(s.Cluster.Data[0])
	restart()
	time.Sleep(noticeTime)
	s.within(bindTime, "locating with one binding", s.checkLocated)

	s.rest()
	deleteExchange("apiServers")
	for range bindTime / time.Second {
		_ = s.checkLocated() // a 503 is allowed
		time.Sleep(time.Second)
	}
	s.within(time.Second, "a PUT", s.checkWritable)

	s.rest()
	deleteExchange("maintenance")
	time.Sleep(bindTime)
	s.within(time.Second, "the status", func() error { return s.checkAdmin(0, "running: 2,", "status") })
}

// moveShardsFromHome gives each shard of the photo to the next disk. Then only a broadcast finds them.
func (s *store) moveShardsFromHome() {
	files := s.ShardFiles(s.body)
	for shard, file := range files {
		next := s.OwnerOf(s.t, files[(shard+1)%len(files)])
		require.NoError(s.t, os.Rename(file, s.ShardFile(next.Root, s.body, shard)))
	}
}

// checkLocated returns nil if the photo can be located and read. A 404 fails the test.
func (s *store) checkLocated() error {
	locate := s.API[0] + "/locate/" + url.PathEscape(hash.Of(s.body).String())

	for _, target := range []string{locate, suite.ObjectURL(s.API[0], photo)} {
		got := s.Send(s.t, http.MethodGet, target, nil)
		require.NotEqual(s.t, http.StatusNotFound, got.Status, "GET %s: %s", target, got.Body)
		if got.Status != http.StatusOK {
			return fmt.Errorf("GET %s: %d %s", target, got.Status, got.Body)
		}
	}
	return nil
}

// restThenAlarm lets the broker of an idle store run low on memory. The first requests must name the
// alarm, and reads must go on.
func restThenAlarm(t *testing.T, given *suite.Store) {
	s := start(t, given)

	s.rest()
	s.Inject(t, s.Servers.BeginAlarm(t.Context()))
	t.Cleanup(func() { require.NoError(t, s.Servers.EndAlarm(context.Background())) })

	if s.IsSimulated() {
		time.Sleep(alarmTime)
	} else {
		time.Sleep(realSilence)
	}
	require.NoError(t, s.checkAdmin(1, "because of an alarm", "status"))
	requireUnavailable(t, "alarm", s.put(s.API[1]))
	s.RequireObject(t, photo, s.body)

	require.NoError(t, s.Servers.EndAlarm(t.Context()))
	s.within(bindTime, "a PUT", s.checkWritable)
}

func (s *store) checkWritable() error {
	return s.TryPut(s.t.Context(), s.API[1], suite.NewName(), suite.NewBody(suite.Wide))
}
