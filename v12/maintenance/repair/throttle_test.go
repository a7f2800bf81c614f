package repair

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/blobs/plan"
)

func TestEachDataServiceHasItsRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		repairs := &throttle{rate: minCost}
		busy := plan.File{On: &plan.Service{Address: "busy"}}
		idle := plan.File{On: &plan.Service{Address: "idle"}}
		began := time.Now()

		repairs.newPacer(busy).pace(t.Context(), 4*minCost)
		require.Equal(t, 3*time.Second, time.Since(began), "only the first block is free")

		repairs.newPacer(idle).pace(t.Context(), minCost)
		require.Equal(t, 3*time.Second, time.Since(began), "one data service waits for another")
	})
}

func TestSlowWorkBacksOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		repairs := &throttle{rate: testRate}
		pacer := repairs.newPacer()

		for work, wantRest := range map[time.Duration]time.Duration{
			100 * time.Millisecond: 200 * time.Millisecond,
			time.Minute:            time.Second,
		} {
			time.Sleep(work)
			began := time.Now()
			pacer.pace(t.Context(), 1)
			require.Equal(t, wantRest, time.Since(began))
		}
	})
}
