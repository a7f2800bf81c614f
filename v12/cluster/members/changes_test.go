package members

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/cluster/heartbeat"
	"gostore/chapter12/cluster/placement"
)

func withMembers(n int) (*Members, []placement.Change) {
	var all []placement.Change
	for i := range n {
		all = append(all, placement.Change{ID: fmt.Sprint("disk", i), Address: fmt.Sprint("host:", i), Weight: 1})
	}
	m := New(&heartbeat.Monitor{}, nil, nil, nil)
	m.setMap(all)
	m.DeadAge = time.Hour
	return m, all
}

// TestDeadAge checks that members leave after DeadAge, but only while at least six and more than half are up.
func TestDeadAge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, test := range []struct{ members, down, gone int }{{7, 1, 1}, {6, 1, 0}, {13, 6, 6}, {12, 6, 0}} {
			m, all := withMembers(test.members)
			require.Empty(t, m.departures(all[:test.down], nil),
				"a member leaves when it is first seen down: departures has to note that time in downSince")
			time.Sleep(time.Hour - time.Second)
			require.Empty(t, m.departures(all[:test.down], nil), "a member leaves before DeadAge")
			time.Sleep(time.Second)
			gone := m.departures(all[:test.down], nil)
			require.Len(t, gone, test.gone, "%d of %d members are down, and %d leave instead of %d: six have to be up, and more than half",
				test.down, test.members, len(gone), test.gone)
			require.Len(t, placement.NewMap(append(all, gone...)).Members(), test.members-test.gone,
				"a change does not make its data service leave")
		}
	})
}

// TestDownTimeStartsAgain checks that two short outages do not count as a long one, and that API services, which have
// no DeadAge, let nobody leave.
func TestDownTimeStartsAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, all := withMembers(7)
		m.departures(all[:1], nil)
		m.departures(nil, nil)
		time.Sleep(time.Hour)
		require.Empty(t, m.departures(all[:1], nil), "a member leaves because of an earlier outage")
		m.DeadAge = 0
		time.Sleep(time.Hour)
		require.Empty(t, m.departures(all[:1], nil), "a member leaves although DeadAge is 0")
	})
}

// TestEachHasItsOwnDownTime lets outages overlap. They count even while too few are up for anybody to leave.
func TestEachHasItsOwnDownTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, all := withMembers(9)
		m.departures(all[:5], nil)
		time.Sleep(time.Hour / 2)
		m.departures([]placement.Change{all[0], all[5]}, nil)
		time.Sleep(time.Hour / 2)
		down := []placement.Change{all[0], all[1], all[5]}
		require.Equal(t, left(all[0]), m.departures(down, nil), "only the member that has been down for the whole hour must leave")
		require.Equal(t, left(all[0]), m.departures(down, nil), "departures forgets a member that is still down: saving the map may fail")
		require.Equal(t, []placement.Change{all[0], all[1], all[5]}, down, "departures changes the caller's list down")
		require.Len(t, m.downSince, len(down), "downSince keeps members that are back")
		require.Equal(t, left(all[0]), m.departures(down, []placement.Change{{ID: "new", Address: all[0].Address, Weight: 1}}),
			"a member that is both dead and replaced must leave once")
	})
}

func left(c placement.Change) []placement.Change {
	c.Weight = 0
	return []placement.Change{c}
}

// TestOnlyMembersCountAsUp has five members up. Neither one that has left nor one that joins is the sixth.
func TestOnlyMembersCountAsUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, all := withMembers(7)
		m.setMap(append(all, left(all[6])...))
		m.departures(all[:1], nil)
		time.Sleep(time.Hour)
		require.Empty(t, m.departures(all[:1], []placement.Change{{ID: "new", Address: "elsewhere", Weight: 1}}),
			"a member leaves although only five of m.Map().Members() are up")
	})
}

// TestNewDiskReplacesOld checks that a member leaves at once if a new disk joins at its address.
func TestNewDiskReplacesOld(t *testing.T) {
	m, all := withMembers(6)
	all[1].Domain = "rack"
	joins := []placement.Change{{ID: "other", Address: all[2].Address, Weight: 1}, {ID: "new", Address: all[1].Address, Weight: 1}}
	m.mu.Lock() // as Sync does
	defer m.mu.Unlock()
	for _, m.DeadAge = range []time.Duration{time.Hour, 0} {
		require.Equal(t, left(all[1]), m.departures(all[:2], joins),
			"a member in down must leave, with its own change, when a new disk joins at its address (DeadAge is %v)", m.DeadAge)
	}
}

// TestOnlyInvitedJoin checks that a heartbeat alone does not change the map.
func TestOnlyInvitedJoin(t *testing.T) {
	m, _ := withMembers(0)
	m.invite = func(_ context.Context, address string) (string, error) {
		if address == "theirs" {
			return "", errors.New("it belongs to another store")
		}
		return "ours", nil
	}
	beats := map[string]heartbeat.Beat{}
	for _, id := range []string{"ours", "theirs", "forged"} {
		beats[id] = heartbeat.Beat{Change: placement.Change{ID: id, Address: id, Weight: 1}}
	}
	require.Equal(t, []placement.Change{beats["ours"].Change}, m.inviteAll(t.Context(), m.admitted(beats, nil)))
}

// TestAdmitted checks which of several new disks a store invites. In their IDs, "ours" means that they name the store.
func TestAdmitted(t *testing.T) {
	for name, test := range map[string]struct {
		members, left, down int
		heard, want         string
	}{
		"a new store takes six":        {0, 0, 0, "h g f e d c b a", "a b c d e f"},
		"its own disks come first":     {3, 0, 0, "a b ours1 ours2", "ours1 ours2 a"},
		"its own disks have no limit":  {5, 0, 0, "a ours1 ours2", "ours1 ours2"},
		"six members are enough":       {6, 0, 0, "a ours", "ours"},
		"they were enough":             {6, 2, 0, "a ours", "ours"},
		"a replacement":                {6, 0, 1, "a host:0", "host:0"},
		"the member is up elsewhere":   {6, 0, 0, "host:0", ""},
		"the member has already left":  {7, 1, 0, "host:0", ""},
		"a member returns after death": {7, 1, 0, "ours", "ours"},
	} {
		m, all := withMembers(test.members)
		for _, c := range all[:test.left] {
			all = append(all, placement.Change{ID: c.ID, Address: c.Address})
		}
		m.setMap(all)
		beats := map[string]heartbeat.Beat{}
		for id := range strings.FieldsSeq(test.heard) {
			beats[id] = heartbeat.Beat{
				Change: placement.Change{ID: id, Address: id, Weight: 1}, IsOurs: strings.HasPrefix(id, "ours"),
			}
		}
		var got []string
		for _, c := range m.admitted(beats, all[:test.down]) {
			got = append(got, c.ID)
		}
		require.Equal(t, test.want, strings.Join(got, " "), name)
	}
}
