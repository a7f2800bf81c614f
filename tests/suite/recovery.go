package suite

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"gostore/common/rabbitmq"
	"gostore/tools/cluster"
	"gostore/tools/stack"
)

// recoveryTimeout is how long the store may take to notice a fault, or to recover after its end.
const recoveryTimeout = 5 * time.Second

// heartbeatInterval is the time from one heartbeat of a data service to the next.
const heartbeatInterval = time.Second

// dataServiceKilled kills (-9) a data service. Objects on the others must stay readable, new ones
// must go to the others, and its own must be readable again after its return.
func dataServiceKilled(t *testing.T, s *Store) {
	s.checkDataServiceLoss(t, func(p *cluster.Process) { p.Kill() })
}

// putRightAfterKill kills all data services but one, and puts objects while they are still listed. Almost
// every PUT chooses a dead one first, and must go on to the others.
func putRightAfterKill(t *testing.T, s *Store) {
	s.awaitPuts(t)
	objects := map[string][]byte{}
	for range maxSearches {
		objects[NewName()] = NewBody(100)
	}

	for _, p := range s.Cluster.Data[1:] {
		p.Kill()
	}
	var writing errgroup.Group
	for name, body := range objects {
		writing.Go(func() error { return s.TryPut(t.Context(), s.API[0], name, body) })
	}
	err := writing.Wait()

	s.restartAll(t)
	require.NoError(t, err, "a PUT right after a kill does not try the other data services")
	require.NoError(t, s.GetAll(t, objects))
}

// dataServiceFrozen freezes a data service. Its port accepts connections, but nobody responds. The
// store must cope as in dataServiceKilled.
func dataServiceFrozen(t *testing.T, s *Store) {
	s.checkDataServiceLoss(t, func(p *cluster.Process) { require.NoError(t, p.Freeze()) })
}

// dataServiceSlow freezes a data service for longer than the locate timeout. Its objects must stay
// readable, because API services ask three times.
func dataServiceSlow(t *testing.T, s *Store) {
	held, victim := s.putSpread(t, 1), s.Cluster.Data[0]
	require.NoError(t, victim.Freeze())
	resumed := make(chan error)
	time.AfterFunc(1500*time.Millisecond, func() { resumed <- victim.Resume() })
	require.NoError(t, errors.Join(s.GetAll(t, held[victim.Address]), <-resumed))
}

// slowShard corrupts two shards, and freezes the data service of a third until an API service has
// missed its reply. The object must stay readable, because the API service asks again.
func slowShard(t *testing.T, s *Store) {
	s.AwaitSix(t)
	for _, at := range []int{100, 200_000} { // in the first stripe, and in the second, when the response has begun
		body := NewBody(3 * Stripe) // from chapter 9 on, smaller objects are not located
		name, files, _ := s.PutShards(t, body)
		flip(t, files[0], at)
		flip(t, files[1], at)
		late := s.OwnerOf(t, files[2])
		missing := func() float64 { return s.countsOf(t, s.Cluster.API[:1])["gostore_locate_answers_missing_total"] }
		before := missing()
		require.NoError(t, late.Freeze())
		got := make(chan error, 1)
		go func() { got <- s.TryGet(t.Context(), s.API[0], name, body) }()
		Eventually(t, countsTimeout, func() error {
			if missing() == before {
				return errors.New("no reply is missing")
			}
			return nil
		})
		require.NoError(t, late.Resume())
		require.NoError(t, <-got, "byte %d", at)
	}
}

// checkDataServiceLoss takes a data service down and brings it back. Objects on the others must
// stay readable, and PUTs must succeed on the others, even before it counts as dead. Once the
// service is back, its own objects must be readable again.
func (s *Store) checkDataServiceLoss(t *testing.T, takeDown func(p *cluster.Process)) {
	objectsByAddress := s.putSpread(t, 2)
	victim := s.Cluster.Data[0]
	onVictim := objectsByAddress[victim.Address]
	onOthers := map[string][]byte{}
	for address, objects := range objectsByAddress {
		if address != victim.Address {
			maps.Copy(onOthers, objects)
		}
	}

	takeDown(victim)
	awaitPuts := s.putWhileListed(t, onVictim)
	pause := time.Duration(Size(200, 20)) * time.Millisecond
	start := time.Now()
	for time.Since(start) < recoveryTimeout {
		require.NoError(t, s.GetAll(t, onOthers))
		time.Sleep(pause) // without it, other tests would starve
	}
	awaitPuts()

	for range 30 {
		name := NewName()
		body := NewBody(100)
		s.Put(t, name, body)
		holder := s.holderOf(t, name, body)
		require.NotEqual(t, victim.Address, holder, "a new object is located on a data service that is down")
	}

	for name := range onVictim {
		s.requireNoHolder(t, name, "the GET of an object whose data service should count as dead by now")
	}

	require.NoError(t, victim.Resume())
	require.NoError(t, s.Cluster.AwaitHealthy(t.Context()))
	Eventually(t, recoveryTimeout, func() error { return s.GetAll(t, onVictim) })
}

// putWhileListed starts PUTs that wait for the reply of a dead data service, and may then choose it.
// One overwrites an object of onVictim, and removes it from that map, because in chapter 2 the name
// then has two bodies. The result waits for the PUTs, and checks their objects.
func (s *Store) putWhileListed(t *testing.T, onVictim map[string][]byte) (await func()) {
	overwritten := slices.Sorted(maps.Keys(onVictim))[0]
	delete(onVictim, overwritten)

	objects := map[string][]byte{overwritten: NewBody(100)}
	for len(objects) < maxSearches {
		objects[NewName()] = NewBody(100)
	}

	// The GETs of the test use the first API service, where they would queue behind these searches.
	var writing errgroup.Group
	t.Cleanup(func() { _ = writing.Wait() }) // if the test fails before await
	for name, body := range objects {
		writing.Go(func() error { return s.TryPut(t.Context(), s.API[1], name, body) })
	}

	return func() {
		require.NoError(t, writing.Wait(), "a PUT fails although only one data service is down")
		require.NoError(t, s.GetAll(t, objects))
	}
}

// requireNoHolder checks the GET of a stored object that no listed data service has. It must get 503,
// but in chapter 2 only the data service knew of the object.
func (s *Store) requireNoHolder(t *testing.T, name, request string) {
	t.Helper()
	wantStatus := http.StatusServiceUnavailable
	if namedFiles().has(s.chapter) {
		wantStatus = http.StatusNotFound
	}
	RequireError(t, wantStatus, s.Get(t, name), request)
}

// awaitAllReplies waits until every listed data service replies to a search. One that cannot must stop
// its heartbeats, and so leave the list.
func (s *Store) awaitAllReplies(t *testing.T) {
	t.Helper()
	Eventually(t, 6*recoveryTimeout, func() error {
		got := s.Send(t, http.MethodGet, s.locateURL(NewName(), NewBody(10)), nil)
		if got.Status != http.StatusNotFound {
			return fmt.Errorf("a data service that cannot reply stays listed: /locate gets %d instead of 404", got.Status)
		}
		return nil
	})
}

// allDataServicesDown kills all data services. Requests must get 503 until they are back.
func allDataServicesDown(t *testing.T, s *Store) {
	name, body := NewName(), NewBody(1000)
	s.Put(t, name, body)
	for _, p := range s.Cluster.Data {
		p.Kill()
	}
	Eventually(t, 2*recoveryTimeout, func() error { return s.CheckUnavailable(t, name) })
	for _, p := range s.Cluster.Data {
		require.NoError(t, p.Start())
	}
	Eventually(t, recoveryTimeout, func() error { return s.TryGet(t.Context(), s.API[0], name, body) })
}

// CheckUnavailable returns nil if a GET of name and a PUT of a new object both get 503 with
// Retry-After.
func (s *Store) CheckUnavailable(t *testing.T, name string) error {
	urls := map[string]string{
		http.MethodPut: ObjectURL(s.API[0], NewName()),
		http.MethodGet: ObjectURL(s.API[0], name),
	}

	for method, url := range urls {
		got, err := s.Do(t.Context(), method, url, nil)
		if err != nil {
			return err
		}
		if got.Status != http.StatusServiceUnavailable {
			return fmt.Errorf("a %s gets %d instead of 503: %s", method, got.Status, got.Excerpt())
		}
		if got.Header.Get("Retry-After") == "" {
			return fmt.Errorf("a %s gets 503 without Retry-After: %s", method, got.Body)
		}
		RequireError(t, http.StatusServiceUnavailable, got)
	}
	return nil
}

// apiServiceKilledInMidPut kills (-9) the API service during a PUT. No part of the object may
// remain.
func apiServiceKilledInMidPut(t *testing.T, s *Store) {
	s.awaitPuts(t)
	name := NewName()
	body := NewBody(2 << 20)
	s.BeginPut(t, s.API[0], name, body, len(body)/2)
	s.RequireFiles(t, 1, body[:prefixLen])

	s.Cluster.API[0].Kill()
	s.RequireFiles(t, 0, body[:prefixLen])

	require.NoError(t, s.Cluster.API[0].Start())
	require.NoError(t, s.Cluster.AwaitHealthy(t.Context()))
	s.requireNothingStored(t, name, body[:prefixLen])
}

// apiServiceStartsQuickly restarts an API service. It must know all data services before a round of
// heartbeats is over. It starts three times, because the heartbeats may happen to come early.
func apiServiceStartsQuickly(t *testing.T, s *Store) {
	const round = time.Second
	held, api := map[string][]byte{}, s.Cluster.API[0]
	s.awaitPuts(t)
	for range 5 {
		name := NewName()
		held[name] = NewBody(10)
		s.Put(t, name, held[name])
	}
	for range 3 {
		require.NoError(t, api.Stop())
		require.NoError(t, api.Start())
		require.Less(t, timeOf(func() {
			require.NoError(t, api.AwaitHealthy(t.Context()))
			require.NoError(t, s.GetAll(t, held))
		}), round)
	}
}

// rollCallIsMissed restarts an API service while half of the data services are frozen. An object
// must not look missing, and their next heartbeats must make it readable.
func rollCallIsMissed(t *testing.T, s *Store) {
	name, body, api, frozen := NewName(), NewBody(Wide), s.Cluster.API[0], s.Cluster.Data[:3]
	s.Put(t, name, body)
	require.NoError(t, api.Stop())
	for _, p := range frozen {
		require.NoError(t, p.Freeze())
	}
	require.NoError(t, errors.Join(api.Start(), api.AwaitHealthy(t.Context())))
	RequireError(t, http.StatusServiceUnavailable, s.Send(t, http.MethodGet, ObjectURL(s.API[0], name), nil))
	for _, p := range frozen {
		require.NoError(t, p.Resume())
	}
	s.RequireWorks(t, name, body)
}

// locateAfterMissedRollCall lets the holders of a small object miss the roll call, as they do
// without their binding. /locate must wait for their heartbeats instead of returning 404.
func locateAfterMissedRollCall(t *testing.T, s *Store) {
	name := NewName()
	body := NewBody(10)
	s.Put(t, name, body)

	located := s.Send(t, http.MethodGet, s.locateURL(name, body), nil)
	RequireStatus(t, http.StatusOK, located, "locating a stored object")
	var holders []*cluster.Process
	for _, p := range s.Cluster.Data {
		if strings.Contains(string(located.Body), `"`+p.Address+`"`) {
			holders = append(holders, p)
		}
	}
	require.NotEmpty(t, holders)

	api := s.Cluster.API[0]
	require.NoError(t, api.Stop())
	for _, p := range holders {
		require.NoError(t, p.Freeze())
	}
	require.NoError(t, api.Start())
	require.NoError(t, api.AwaitHealthy(t.Context()))

	var resuming sync.WaitGroup
	defer resuming.Wait()
	resuming.Go(func() {
		time.Sleep(heartbeatInterval * 3 / 4) // after the homes have timed out
		for _, p := range holders {
			if err := p.Resume(); err != nil {
				t.Error(err)
			}
		}
	})

	located = s.Send(t, http.MethodGet, s.locateURL(name, body), nil)
	require.NotEqual(t, http.StatusNotFound, located.Status, "a stored object looks missing")
}

// brokerRestart stops the broker for a while. Requests that need it must fail meanwhile. Soon after
// the broker is back, they must succeed without a restart of any service, and the heartbeats must
// go on.
func brokerRestart(t *testing.T, s *Store) {
	name := NewName()
	body := NewBody(1000)
	s.Put(t, name, body)

	s.Inject(t, s.Servers.StopBroker(t.Context()))
	if growing().has(s.chapter) {
		// From chapter 11 on, a GET computes where the shards are, so only a PUT needs the broker.
		Eventually(t, recoveryTimeout, func() error {
			got := s.Send(t, http.MethodPut, ObjectURL(s.API[0], NewName()), body)
			if got.Status != http.StatusServiceUnavailable {
				return fmt.Errorf("a PUT without the broker gets %d instead of 503: %s", got.Status, got.Body)
			}
			return nil
		})
		s.RequireObject(t, name, body)
	} else {
		Eventually(t, recoveryTimeout, func() error { return s.CheckUnavailable(t, name) })
	}

	// The outage lasts until every data service has missed a heartbeat.
	time.Sleep(heartbeatInterval)

	require.NoError(t, s.Servers.StartBroker(t.Context()))
	s.RequireWorks(t, name, body)
	s.requireHeartbeats(t)
}

// requireHeartbeats waits for a heartbeat of every data service. Requests do not show whether these
// go on after an outage, because an API service remembers the data services for a while.
func (s *Store) requireHeartbeats(t *testing.T) {
	t.Helper()
	var heard sync.Map
	s.subscribe(t, "apiServers", func(_ context.Context, heartbeat rabbitmq.Message) {
		address, _, _ := strings.Cut(string(heartbeat.Body), " ")
		heard.Store(address, true)
	})

	Eventually(t, 6*recoveryTimeout, func() error {
		for _, p := range s.Cluster.Data {
			if _, found := heard.Load(p.Address); !found {
				return fmt.Errorf("%s sends no heartbeats after the broker is back", p.Name)
			}
		}
		return nil
	})
}

// brokerConnectionsDropped cuts every connection to the broker, which keeps running. The store must
// work again soon, without a restart of any service.
func brokerConnectionsDropped(t *testing.T, s *Store) {
	name, body := NewName(), NewBody(1000)
	s.Put(t, name, body)
	for range 3 {
		s.Inject(t, s.Servers.DropConnections(t.Context()))
		s.RequireWorks(t, name, body)
	}
}

// RequireWorks waits until every API service reads an old object and accepts a new one. It checks
// that the old one can be located and that no process has exited.
func (s *Store) RequireWorks(t *testing.T, oldName string, body []byte) {
	t.Helper()
	for _, api := range s.API {
		Eventually(t, 3*recoveryTimeout, func() error { // a real Elasticsearch may just be starting
			if err := s.TryPut(t.Context(), api, NewName(), body); err != nil {
				return err
			}
			return s.TryGet(t.Context(), api, oldName, body)
		})
	}

	got := s.Send(t, http.MethodGet, s.locateURL(oldName, body), nil)
	RequireStatus(t, http.StatusOK, got, "locating an object after the fault has ended")

	for _, p := range s.Cluster.All() {
		select {
		case <-p.Exited():
			require.Fail(t, "exited", "%s has not survived the fault", p.Name)
		default:
		}
	}
}

// Inject takes the result of injecting a fault. It skips the test if the servers do not support the
// fault, and fails it on any other error.
func (s *Store) Inject(t *testing.T, err error) {
	t.Helper()
	if errors.Is(err, stack.ErrUnsupported) {
		s.Skip(t, "faults cannot be injected into given servers")
	}
	require.NoError(t, err)
}
