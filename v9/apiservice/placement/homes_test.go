package placement

import (
	"errors"
	"slices"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter9/rs"
	"gostore/common/hash"
)

// TestHomesStayWhenServicesAreDown checks that shards keep their homes while two other data services are down.
func TestHomesStayWhenServicesAreDown(t *testing.T) {
	content := hash.Of([]byte("content"))
	o := rs.NewBlob(rs.StripeSize, content)
	for _, n := range []int{6, 7, 20} {
		live := addresses(n)
		homes := NewHomes(func() ([]string, error) { return live, nil })
		before, err := homes.Of(o)
		require.NoError(t, err)
		require.Equal(t, Locations{}.PlanWrite(o.Layout, Order(content.Hex(), live)), before,
			"the homes are not those that PlanWrite and Order choose")
		down := []string{before[1], before[4]}
		live = slices.DeleteFunc(slices.Clone(live), func(a string) bool { return slices.Contains(down, a) })
		after, err := homes.Of(o)
		require.NoError(t, err)
		want := before
		want[1], want[4] = "", ""
		require.Equal(t, want, after,
			"the homes are not the same as before, with \"\" for the two data services that are down")
		live = addresses(n)
		again, err := homes.Of(o)
		require.NoError(t, err)
		require.Equal(t, before, again)
	}
}

// TestHomesWhileServicesAreUnknown checks that the caller gets the best guess, and learns that it is one.
func TestHomesWhileServicesAreUnknown(t *testing.T) {
	content, unknown := hash.Of([]byte("content")), errors.New("not all have sent a heartbeat")
	for _, b := range []rs.Blob{rs.NewBlob(1, content), rs.NewBlob(rs.StripeSize, content)} {
		for _, n := range []int{0, 1, 7} {
			live, want := addresses(n), Locations{}
			if n > 0 {
				want = want.PlanWrite(b.Layout, Order(content.Hex(), live))
			}
			var got Locations
			var err error
			require.NotPanics(t, func() { got, err = NewHomes(func() ([]string, error) { return live, unknown }).Of(b) },
				"Of panics with %d data services: PlanWrite needs at least one", n)
			require.ErrorIs(t, err, unknown, "Of does not return the error of known, with %d data services", n)
			require.Equal(t, want, got, "the homes of %d bytes are not computed from the %d data services that are known", b.Size(), n)
			require.Equal(t, addresses(n), live, "Of changes the list that known returns")
		}
	}
}

// TestHomesConcurrently uses Homes in several goroutines, so that the race detector can find races.
func TestHomesConcurrently(t *testing.T) {
	homes := NewHomes(func() ([]string, error) { return addresses(7), nil })
	var asking sync.WaitGroup
	for range 4 {
		asking.Go(func() {
			if got, _ := homes.Of(rs.NewBlob(rs.StripeSize, hash.Hash{})); got.NumNodes() != rs.Shards {
				t.Error("homes are missing if several goroutines ask for them")
			}
		})
	}
	asking.Wait()
}
