package suite

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"gostore/common/hash"
	"gostore/tools/cluster"
)

const (
	numHosts     = 3
	disksPerHost = 3
	// minAnswers is how often admin must say yes, and how often no.
	minAnswers = 3
	// answersTimeout ends a storm in which one of the answers never comes.
	answersTimeout = 10 * time.Minute
)

// stormWithStops asks "admin ok-to-stop" at random moments of a storm, while clients write. After each yes it stops
// that host. Every object that was acknowledged before the question must still be readable. No bits flip, because a
// count reads no shards. The storm goes on until it has had every fault, and enough of both answers.
func (ways Ways) stormWithStops(t *testing.T, s *Store) {
	if !IsLong() {
		t.Skip("takes minutes: run it with -long")
	}

	// Shards move, and old copies go, within seconds.
	s = s.OnNineSmallDisks(t, "ORPHAN_AGE=15s", "UPLOAD_AGE=30s", "DEAD_AGE=8s", "KEEP_VERSIONS=1",
		"MAINTENANCE_FORCE=1000000")
	o := &operator{weather: ways.newWeather(t, s)}
	o.writers.maxSize = 2 * Wide // most objects have six shards

	stopClients := o.startClients(t, 3) // more would fill the disks
	defer stopClients()

	faults := []func(*testing.T) (end func()){
		o.fillMostOfHost, o.killDataService, o.killAndFreeze, o.fillDisks, o.stopBroker, o.stopElasticsearch,
	}
	deadline := time.Now().Add(answersTimeout)
	for round := 0; round < len(faults) || min(o.yeses, o.noes) < minAnswers; round++ {
		// Wait for a yes, so that the fault hits a store that admin has just called safe.
		for !o.tryHost(t, rand.IntN(numHosts)) {
			require.True(t, time.Now().Before(deadline), "no yes, although all faults have ended")
		}
		PauseUpTo(t.Context(), 5*time.Second)

		end := faults[round%len(faults)](t)
		for _, host := range rand.Perm(numHosts) {
			o.tryHost(t, host)
		}
		end()
		require.NoError(t, s.Cluster.Resume(t.Context()))
		require.True(t, time.Now().Before(deadline), "only %d yeses and %d noes", o.yeses, o.noes)
	}

	stopClients()
	keptBy, failed := o.writers.Counts()
	t.Logf("%d yeses, %d noes; objects kept in each way: %v; %d failed writes", o.yeses, o.noes, keptBy, failed)
	require.NotContains(t, keptBy, 0)
}

func hostName(host int) string { return fmt.Sprint("host", host) }

// operator reboots hosts during a storm, whenever admin allows it.
type operator struct {
	*weather
	yeses int
	noes  int
}

func (o *operator) disksOf(host int) []*cluster.Process {
	return o.Cluster.Data[host*disksPerHost : (host+1)*disksPerHost]
}

// tryHost asks about a host after a random time, and returns the answer. After a yes it reads the objects without that
// host. Faults neither begin nor end meanwhile.
func (o *operator) tryHost(t *testing.T, host int) bool {
	PauseUpTo(t.Context(), 2*time.Second)

	acknowledged := o.writers.kept()
	if !o.ask(t, host) {
		o.noes++
		return false
	}
	if len(acknowledged) > 0 {
		o.yeses++
	}

	for _, p := range o.disksOf(host) {
		p.Kill()
	}
	o.requireReadable(t, acknowledged)

	for _, p := range o.disksOf(host) {
		require.NoError(t, p.Start())
	}
	return true
}

// ask runs "admin ok-to-stop".
func (o *operator) ask(t *testing.T, host int) bool {
	out, err := o.Cluster.Admin(t.Context(), "ok-to-stop", "--json", hostName(host)).Output()
	t.Logf("%s: %s: %s", time.Now().Format(time.TimeOnly), hostName(host), out)

	var answer struct{ OK bool }
	require.NoError(t, json.Unmarshal(out, &answer), "admin has given no answer: %v", err)
	require.Equal(t, answer.OK, err == nil, "the exit code contradicts the answer")
	return answer.OK
}

// requireReadable reads objects, and takes them out of the map. It repeats a GET that fails, because a service may
// still be reconnecting. That hides no loss: nothing can rebuild an object that has too few shards.
func (o *operator) requireReadable(t *testing.T, unread map[string]hash.Hash) {
	require.NoError(t, o.Cluster.API[0].Resume())
	total := len(unread)

	Eventually(t, RepairTimeout, func() error {
		var mu sync.Mutex
		var readers errgroup.Group
		readers.SetLimit(2 * stormClients)
		for name, want := range maps.Clone(unread) {
			readers.Go(func() error {
				body, err := o.read(t.Context(), name)
				if err != nil {
					return err
				}
				if hash.Of(body) != want {
					t.Errorf("GET %s returns other bytes than were put", name)
				}

				mu.Lock()
				defer mu.Unlock()
				delete(unread, name)
				return nil
			})
		}

		if err := readers.Wait(); err != nil {
			return fmt.Errorf("admin said yes, but %d of %d objects are unreadable: %w", len(unread), total, err)
		}
		return nil
	})
}

func (o *operator) read(ctx context.Context, name string) ([]byte, error) {
	got, err := o.Do(ctx, http.MethodGet, ObjectURL(o.API[0], name), nil)
	if err != nil {
		return nil, err
	}
	if got.Status != http.StatusOK {
		return nil, fmt.Errorf("GET %s: %d %s", name, got.Status, got.Body)
	}
	return got.Body, nil
}

// fillMostOfHost leaves a host one disk with space. New objects then have three shards in another host.
func (o *operator) fillMostOfHost(t *testing.T) (end func()) {
	return fillAll(t, o.disksOf(rand.IntN(numHosts))[1:])
}

// killDataService kills a random data service.
func (o *operator) killDataService(t *testing.T) (end func()) {
	p := shuffled(o.Cluster.Data)[0]
	t.Logf("kill %s", p.Name)
	p.Kill()
	return func() { require.NoError(t, p.Resume()) }
}

// killAndFreeze kills a process of any kind, and freezes another.
func (o *operator) killAndFreeze(t *testing.T) (end func()) {
	all := shuffled(o.Cluster.All())
	t.Logf("kill %s, freeze %s", all[0].Name, all[1].Name)
	all[0].Kill()
	require.NoError(t, all[1].Freeze())
	return func() { require.NoError(t, all[1].Thaw(), "it has crashed") }
}
