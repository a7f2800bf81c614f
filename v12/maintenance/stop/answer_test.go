package stop

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/blobs/objectstream"
	"gostore/chapter12/cluster/heartbeat"
	"gostore/chapter12/cluster/members"
	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/cluster/vitals"
	"gostore/chapter12/es"
	"gostore/chapter12/health/servers"
	"gostore/chapter12/health/status"
	"gostore/chapter12/health/verdict"
	"gostore/chapter12/maintenance/repair"
	"gostore/chapter12/rs"
	"gostore/common/hash"
)

// disk is a data service.
type disk struct {
	heartbeat.Beat // Heard and Probed are zero while heartbeats and probes keep coming

	process string // "" if it does not respond
	shards  []int

	unreadable []string // partitions
}

// store has three machines with two disks each, and one blob. The embedded values only complete
// the interfaces.
type store struct {
	*members.Members
	*objectstream.Client
	es.References

	disks     map[string]*disk
	memberMap *placement.Map
	blob      es.Blob
	report    status.Report
	servers   servers.Answer
	orderErr  error
	api       apiServices
}

type apiServices struct {
	*vitals.Monitor
	lastDegraded time.Time
}

func (a *apiServices) LastDegraded() time.Time { return a.lastDegraded }

func addressOf(n int) string { return fmt.Sprintf("192.0.2.%d:700%d", n/2, n) }

func newStore() *store {
	s := &store{disks: map[string]*disk{}, blob: es.Blob{Hash: hash.Hash{128}, Size: 1 << 20}}
	s.report.Checks = []status.Check{
		{Name: "other", Reasons: []string{"a reboot may cure it"}},
		{Name: verdict.Journal},
	}
	s.report.API.Complete = true
	s.report.API.Services = []vitals.Service{{State: vitals.State{Address: "192.0.2.1:9000"}}}

	var changes []placement.Change
	for n := range rs.Shards {
		change := placement.Change{ID: fmt.Sprint(n), Address: addressOf(n), Domain: fmt.Sprint("host", n/2), Weight: 1}
		changes = append(changes, change)
		s.disks[change.Address] = &disk{Beat: heartbeat.Beat{Change: change, Free: 1 << 30}, process: "first"}
	}

	s.memberMap = placement.NewMap(changes)
	for shard, home := range s.memberMap.Homes(s.blob.Hash) {
		s.disks[home.Address].shards = []int{shard}
	}
	return s
}

func (s *store) disk(n int) *disk { return s.disks[addressOf(n)] }

func (s *store) Live() ([]string, error)             { return slices.Sorted(maps.Keys(s.disks)), nil }
func (s *store) FreeForRepairs(address string) int64 { return s.disks[address].Free }
func (s *store) Map() *placement.Map                 { return s.memberMap }
func (s *store) Refresh(context.Context) error       { return nil }

func (s *store) Last(address string) heartbeat.Beat {
	beat := s.disks[address].Beat
	if beat.Heard.IsZero() {
		beat.Heard = time.Now()
	}
	if beat.Probed.IsZero() {
		beat.Probed = time.Now()
	}
	return beat
}

func (s *store) Order(blob rs.Blob, _ int) (placement.Order, error) {
	var candidates []placement.Change
	for _, d := range s.disks {
		if d.Free >= blob.MaxShardSize() {
			candidates = append(candidates, d.Change)
		}
	}
	return placement.NewOrder(blob.Hash(), placement.Locations{}, candidates), s.orderErr
}

func (s *store) Status(_ context.Context, address string) (objectstream.Status, error) {
	d := s.disks[address]
	if d.process == "" {
		return objectstream.Status{}, errors.New("down")
	}
	return objectstream.Status{Clock: d.process, Unreadable: d.unreadable, Disk: objectstream.Disk{CanDelete: true}}, nil
}

func (s *store) Probe(ctx context.Context, address string) (objectstream.Status, error) {
	return s.Status(ctx, address)
}

func (s *store) Shards(_ context.Context, address string, _ hash.Hash) ([]int, error) {
	return s.disks[address].shards, nil
}

func (s *store) List(_ context.Context, address, _ string) (io.ReadCloser, error) {
	list := ""
	for _, shard := range s.disks[address].shards {
		list += rs.Name(s.blob.Hash, shard) + "\n"
	}
	return io.NopCloser(strings.NewReader(list)), nil
}

func (s *store) ReadTable(_ context.Context, scope es.Scope) (*es.ReferenceTable, error) {
	table := es.NewReferenceTable(scope, 1)
	table.Add(es.InVersion, s.blob)
	return table, nil
}

func (s *store) ReferencedNow(context.Context, []hash.Hash) (es.BlobSet, error) {
	return es.BlobSet{s.blob.Hash: {}}, nil
}

func (s *store) Referrers(context.Context, hash.Hash, int) ([]es.Metadata, error) { return nil, nil }

// checker returns a Checker that runs on host0.
func (s *store) checker() *Checker {
	log := slog.New(slog.DiscardHandler)
	parts := repair.Parts{DataServices: s, DataClient: s, Disks: s, References: s, State: status.NewState(nil, log)}
	parts.APIServices = &s.api
	report := func(context.Context) status.Report { return s.report }

	c := New(repair.New(repair.Config{}, parts, log), s, &servers.Prober{Address: "192.0.2.0:6000"}, nil, report)
	c.probeDisks = func(context.Context) {}
	c.checkServers = func(context.Context, servers.Stop) servers.Answer { return s.servers }
	c.samples = 2
	return c
}

// TestAnswerIsNo checks that each fault alone forbids a stop, also if it begins during the count.
func TestAnswerIsNo(t *testing.T) {
	const before, during = false, true

	for _, tt := range []struct {
		isLate bool
		fault  func(*store)
		reason string
	}{
		{before, func(s *store) { s.servers.Refusals = []string{"no quorum"} }, "no quorum"},
		{before, func(s *store) { s.report.Checks[1].Reasons = []string{"behind"} }, "behind"},
		{before, func(s *store) { s.report.Checks = nil }, "journal was not checked"},
		{before, func(s *store) { s.report.API.Services[0].Address = "192.0.2.0:9000" }, "no API service"},
		{before, func(s *store) { s.disk(5).process = "" }, "and finds 3"},
		{before, func(s *store) { s.disk(5).Weight = 0 }, "and finds 3"},
		{before, func(s *store) { s.orderErr = errors.New("no broker") }, "no broker"},
		{before, func(s *store) { s.disk(5).shards = nil }, "cannot be read without host0"},
		{before, func(s *store) { s.disk(5).unreadable = []string{"01"} }, "192.0.2.2:7005 cannot read a directory"},
		{before, func(s *store) { s.disk(5).unreadable = []string{"80"} }, "cannot be read without host0"},
		{during, func(s *store) { s.disk(5).unreadable = []string{"80"} }, "during the count"},
		{during, func(s *store) { s.report.API.Suspects = 1 }, "damage"},
		{during, func(s *store) { s.disk(5).Free = 0 }, "and finds 3"},
		{during, func(s *store) { s.disk(5).process = "second" }, "during the count"},
		{during, func(s *store) { s.api.lastDegraded = time.Now().Add(time.Second) }, "degraded"},
		{during, func(s *store) { s.disk(5).Heard = time.Now().Add(measureInterval / 2) }, "no new heartbeat"},
		{during, func(s *store) { s.disk(5).Probed = time.Now().Add(-time.Minute) }, "has not checked its disk"},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newStore()
			if !tt.isLate {
				tt.fault(s)
			}

			answer := s.checker().answer(t.Context(), "host0", func(progress string) {
				if progress == "counting the shards: 50%" {
					require.True(t, tt.isLate, "%s: the no has waited for a whole count", tt.reason)
					tt.fault(s)
				}
			})
			require.Len(t, answer.Reasons, 1, tt.reason)
			require.Contains(t, answer.Reasons[0], tt.reason)
		})
	}
}

// TestAnswerIsYes checks that a yes says what it does not cover.
func TestAnswerIsYes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStore()
		s.servers.Caveats = []string{"where the servers run"}
		s.api.lastDegraded = time.Now().Add(-time.Second) // the count sees that blob
		c := s.checker()

		for name, notes := range map[string]string{"host0": "servers run.*standby", addressOf(5): "servers run$"} {
			answer := c.answer(t.Context(), name, func(string) {})
			require.Empty(t, answer.Reasons, name)
			require.Regexp(t, notes, strings.Join(answer.Notes, " "), name)
		}
	})
}

// TestYesDespiteDegradedWrites has a steady writer in a store that cannot spread its shards.
func TestYesDespiteDegradedWrites(t *testing.T) {
	for name, fault := range map[string]func(*store){
		"down":           func(s *store) { s.disk(5).process = "" },
		"full":           func(s *store) { s.disk(5).Free = 0 },
		"crowded domain": func(s *store) { s.disk(5).Domain = "host0" },
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newStore()
			fault(s)
			s.api.lastDegraded = time.Now().Add(time.Second)

			answer := s.checker().answer(t.Context(), addressOf(4), func(string) {})
			require.Empty(t, answer.Reasons, name)
			require.Contains(t, strings.Join(answer.Notes, " "), "during the count", name)
		})
	}
}

// TestNoCountMeansNo asks about an unknown name, and gives up while another question is counting.
func TestNoCountMeansNo(t *testing.T) {
	for name, reason := range map[string]string{"host9": "neither a data service", "host0": "deadline"} {
		synctest.Test(t, func(t *testing.T) {
			c := newStore().checker()
			c.counting <- struct{}{}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()

			answer := c.answer(ctx, name, func(string) {})
			require.Contains(t, strings.Join(answer.Reasons, " "), reason)
		})
	}
}

// TestNewObjectsSurvive checks that a stop takes at most two shards of an object that is stored
// just before it. Four disks stay in one domain, and two in another if they respond.
func TestNewObjectsSurvive(t *testing.T) {
	for name, tt := range map[string]struct {
		staying string
		free    int64 // on the three disks that stop
		want    bool
	}{
		"three domains":                  {"b1 b2 b3 b4 c1 c2", 1 << 30, true},
		"two domains":                    {"b1 b2 b3 b4", 1 << 30, false},
		"only small objects are at risk": {"b1 b2 b3 b4", 64 << 10, false},
		"full disks get nothing":         {"b1 b2 b3 b4", 0, true},
	} {
		s := &store{disks: map[string]*disk{}}
		for address := range strings.FieldsSeq("a1 a2 a3 b1 b2 b3 b4 c1 c2") {
			change := placement.Change{ID: address, Address: address, Domain: address[:1], Weight: 1}
			s.disks[address] = &disk{Beat: heartbeat.Beat{Change: change, Free: 1 << 30}}
		}

		outage := &repair.Outage{Stopping: []string{"a1", "a2", "a3"}, Staying: strings.Fields(tt.staying)}
		for _, address := range outage.Stopping {
			s.disks[address].Free = tt.free
		}

		err := s.checker().checkWrites("a", outage)
		require.Equal(t, tt.want, err == nil, "%s: %v", name, err)
	}
}

// TestDescribeStop checks that a machine counts as dead only if all its data services are down.
func TestDescribeStop(t *testing.T) {
	for down, want := range map[string]servers.Stop{
		"":      {Staying: []string{"c"}},
		"a d":   {Staying: []string{"c", "d"}},
		"a b":   {Staying: []string{"c"}, IsDown: true},
		"a b d": {Staying: []string{"c", "d"}, IsDown: true},
	} {
		want.Stopping = []string{"a", "b"}
		outage := &repair.Outage{Stopping: want.Stopping, Staying: []string{"c"}, Down: strings.Fields(down)}
		require.Equal(t, want, describeStop(outage), down)
	}
}
