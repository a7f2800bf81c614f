package suite

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/rabbitmq"
	"gostore/tools/cluster"
	"gostore/tools/gate"
)

const (
	// heartbeatLifetime is how long a data service stays listed after its last heartbeat.
	heartbeatLifetime = 5 * time.Second
	// maxListed is how many data services an API service lists.
	maxListed = 500
	// plentyFree is the free space of a disk that takes every object of a test.
	plentyFree = 1 << 30
)

// playedStore is an API service with exchanges of its own. The test plays its data services: it
// sends their heartbeats and replies. Bodies go to the addresses in these messages.
type playedStore struct {
	*Store

	api        *cluster.Process
	link       *gate.Gate // between api and the broker
	broker     *rabbitmq.Client
	heartbeats atomic.Pointer[[]string]
}

// play starts a playedStore that hears these heartbeats. It sends the results of replies to each search.
func (s *Store) play(t *testing.T, replies func(name string) []string, heartbeats ...string) *playedStore {
	t.Helper()
	prefix := rand.Text() + "."
	p := &playedStore{}
	p.announce(heartbeats...)

	p.broker = s.newBrokerClient(t, prefix)
	p.broker.Subscribe("dataServers", func(ctx context.Context, search rabbitmq.Message) {
		for _, reply := range replies(string(search.Body)) {
			_ = p.broker.Reply(ctx, search, []byte(reply)) // the search fails without it
		}
	})
	connect(t, p.broker)

	var beating sync.WaitGroup
	beating.Go(func() { p.beat(t.Context()) })
	t.Cleanup(beating.Wait)

	server, err := url.Parse(settingOf(s.Cluster.API[0].Env, "RABBITMQ_SERVER"))
	require.NoError(t, err)
	p.link = s.Gates.New(t, server.Host)
	server.Host = p.link.Address

	p.api = s.startAPIService(t, "RABBITMQ_SERVER="+server.String(), "RABBITMQ_PREFIX="+prefix)
	AwaitHealthy(t, p.api)

	store := *s
	store.API = []string{p.api.URL()}
	p.Store = &store
	return p
}

// announce replaces the heartbeats.
func (p *playedStore) announce(heartbeats ...string) { p.heartbeats.Store(&heartbeats) }

// beat sends the heartbeats until ctx is done.
func (p *playedStore) beat(ctx context.Context) {
	for ctx.Err() == nil {
		for _, heartbeat := range *p.heartbeats.Load() {
			_ = p.broker.Broadcast(ctx, "apiServers", []byte(heartbeat)) // the next round sends it again
		}

		select {
		case <-ctx.Done():
		case <-time.After(heartbeatInterval / 4):
		}
	}
}

// cutLink cuts the API service off from the broker, and waits until it has noticed.
func (p *playedStore) cutLink(t *testing.T) {
	t.Helper()
	p.link.CutAfter(0)
	Eventually(t, 6*recoveryTimeout, func() error { return p.checkUnhealthy(t, p.api, "cannot be reached") })
}

// checkStatus returns nil if a request without a body for an unknown object gets this status.
func (p *playedStore) checkStatus(t *testing.T, method string, status int) error {
	got := p.Send(t, method, ObjectURL(p.API[0], NewName()), nil)
	if got.Status != status {
		return fmt.Errorf("the %s of an unknown object gets %d instead of %d: %s", method, got.Status, status, got.Body)
	}
	return nil
}

func heartbeatOf(address string, free int) string { return fmt.Sprintf("%s %d id", address, free) }

func replyOf(address string, found bool) string {
	return fmt.Sprintf(`{"address":%q,"found":%t}`, address, found)
}

// badMessagesAreIgnored replies to a search with rubbish, and with a yes from addresses that have no
// valid heartbeat. The API service must wait for the yes of a listed one.
func badMessagesAreIgnored(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	listed := s.Cluster.Data[0].Address
	unlisted := s.NewAddress(t)
	withPath := "localhost/path:1"

	replies := []string{"rubbish", replyOf(unlisted, true), replyOf(withPath, true), replyOf(listed, true)}
	p := s.play(t, func(string) []string { return replies },
		"",
		unlisted+" rubbish id",
		heartbeatOf(unlisted, plentyFree)+strings.Repeat("x", 400),
		heartbeatOf(withPath, plentyFree),
		heartbeatOf(listed, plentyFree),
	)

	require.Equal(t, listed, p.holderOf(t, NewName(), nil), "a yes counts although its address has no valid heartbeat")
	RequireError(t, http.StatusServiceUnavailable, p.Get(t, NewName()), "a GET whose holder has no file after its yes")
}

// listIsLimited sends the heartbeats of too many addresses. Nobody replies to a search, so the number of
// missing replies is the length of the list.
func listIsLimited(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	p := s.play(t, func(string) []string { return nil }, heartbeatOf(s.NewAddress(t), plentyFree))
	countMissing := func() int {
		return int(p.countsOf(t, []*cluster.Process{p.api})["gostore_locate_answers_missing_total"])
	}

	var listed int
	Eventually(t, 6*recoveryTimeout, func() error {
		for i := range maxListed + 100 {
			heartbeat := heartbeatOf(fmt.Sprintf("forged-%d.invalid:1", i), plentyFree)
			require.NoError(t, p.broker.Broadcast(t.Context(), "apiServers", []byte(heartbeat)))
		}

		before := countMissing()
		p.Send(t, http.MethodGet, p.locateURL(NewName(), nil), nil)
		listed = countMissing() - before
		if listed < maxListed {
			return fmt.Errorf("an API service lists only %d data services", listed)
		}
		return nil
	})
	require.Equal(t, maxListed, listed, "forged heartbeats make the list of data services grow without a limit")
}

// ownOutageKillsNobody cuts an API service off from the broker for longer than a heartbeat counts, and a
// data service falls silent meanwhile. It must stay listed for a whole lifetime after the outage.
func ownOutageKillsNobody(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	alive := s.NewAddress(t)
	silent := s.NewAddress(t)
	p := s.play(t, func(string) []string { return []string{replyOf(alive, false)} },
		heartbeatOf(silent, plentyFree), heartbeatOf(alive, plentyFree))

	p.cutLink(t)
	p.announce(heartbeatOf(alive, plentyFree))
	cut := time.Now()
	Eventually(t, 6*recoveryTimeout, func() error {
		isLongEnough := time.Since(cut) > heartbeatLifetime
		require.NoError(t, p.checkStatus(t, http.MethodGet, http.StatusServiceUnavailable), "without the broker")
		if !isLongEnough {
			return errors.New("the outage is too short")
		}
		return nil
	})

	back := time.Now()
	p.link.Open()
	Eventually(t, 6*recoveryTimeout, func() error { return p.checkStatus(t, http.MethodGet, http.StatusNotFound) })
	require.Greater(t, time.Since(back), heartbeatLifetime,
		"an API service takes a data service for dead, although it could not hear its heartbeats")
}

// listSettles reconnects an API service to the broker. While its list may be incomplete, a GET that
// finds its object must succeed, and other names must get 503.
func listSettles(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	holder := s.Cluster.Data[0]
	name := NewName()
	body := NewBody(100)
	require.NoError(t, s.TryPut(t.Context(), holder.URL(), name, body))

	replies := func(asked string) []string { return []string{replyOf(holder.Address, asked == name)} }
	p := s.play(t, replies, heartbeatOf(holder.Address, plentyFree))

	// The 503s show that the list was still settling during the GET. A busy machine may miss that time.
	Eventually(t, 6*recoveryTimeout, func() error {
		p.cutLink(t)
		p.link.Open()
		Eventually(t, 6*recoveryTimeout, func() error { return p.TryGet(t.Context(), p.API[0], name, body) })

		getErr := p.checkStatus(t, http.MethodGet, http.StatusServiceUnavailable)
		putErr := p.checkStatus(t, http.MethodPut, http.StatusServiceUnavailable)
		if err := errors.Join(getErr, putErr); err != nil {
			return fmt.Errorf("right after the first successful GET on a new connection to the broker, %w", err)
		}
		return nil
	})
}

// fullServiceIsSkipped has a data service that refuses every body. It must get no request while its
// heartbeats report a full disk. Before they do, its refusal must send the PUT to the next one.
func fullServiceIsSkipped(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	refusing := s.Gates.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "the disk is full", http.StatusInsufficientStorage)
	}))
	full := s.Gates.New(t, refusing.Listener.Addr().String())
	spare := s.Cluster.Data[0].Address

	replies := []string{replyOf(full.Address, false), replyOf(spare, false)}
	p := s.play(t, func(string) []string { return replies }, heartbeatOf(full.Address, 0), heartbeatOf(spare, plentyFree))
	for range 12 {
		p.Put(t, NewName(), NewBody(100))
	}
	connections, _ := full.Traffic()
	require.Zero(t, connections, "a PUT tries a data service whose heartbeats report a full disk")

	p.announce(heartbeatOf(full.Address, plentyFree), heartbeatOf(spare, plentyFree))
	Eventually(t, 6*recoveryTimeout, func() error {
		name := NewName()
		body := NewBody(100)
		err := p.TryPut(t.Context(), p.API[0], name, body)
		require.NoError(t, err, "a PUT does not try the other data services if the first is full")
		s.RequireObject(t, name, body)

		if connections, _ := full.Traffic(); connections == 0 {
			return errors.New("no PUT tries a data service whose heartbeats report space again")
		}
		return nil
	})
}
