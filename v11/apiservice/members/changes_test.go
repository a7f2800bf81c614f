package members

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter11/apiservice/heartbeat"
	"gostore/chapter11/apiservice/placement"
)

func withMembers(n int) (*Members, []placement.Change) {
	var all []placement.Change
	for i := range n {
		all = append(all, placement.Change{ID: fmt.Sprint("disk", i), Address: fmt.Sprint("host:", i), Weight: 1})
	}
	m := New(nil, nil, nil, nil)
	m.use(all)
	m.DeadAge = time.Hour
	return m, all
}

// TestDeadAge checks that members leave after DeadAge, but only while at least six and more than half are up.
func TestDeadAge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, test := range []struct{ members, down, gone int }{{7, 1, 1}, {6, 1, 0}, {13, 6, 6}, {12, 6, 0}} {
			m, all := withMembers(test.members)
			require.Empty(t, m.gone(all[:test.down], nil),
				"a member leaves when it is first seen down: gone has to note that time in downSince")
			time.Sleep(time.Hour - time.Second)
			require.Empty(t, m.gone(all[:test.down], nil), "a member leaves before DeadAge")
			time.Sleep(time.Second)
			gone := m.gone(all[:test.down], nil)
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
		m.gone(all[:1], nil)
		m.gone(nil, nil)
		time.Sleep(time.Hour)
		require.Empty(t, m.gone(all[:1], nil), "a member leaves because of an earlier outage")
		m.DeadAge = 0
		require.Empty(t, m.gone(all[:1], nil), "a member leaves although DeadAge is 0")
	})
}

// TestNewDiskReplacesOld checks that a member leaves at once if a new disk joins at its address.
func TestNewDiskReplacesOld(t *testing.T) {
	m, all := withMembers(6)
	gone := m.gone(all[:2], []placement.Change{{ID: "new", Address: all[1].Address, Weight: 1}})
	require.Equal(t, []placement.Change{{ID: all[1].ID, Address: all[1].Address}}, gone,
		"a member does not leave when a new disk joins at its address")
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
	require.Equal(t, []placement.Change{beats["ours"].Change}, m.invited(t.Context(), beats))
}
