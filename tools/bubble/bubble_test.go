package bubble

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestTimeBeginsNowAndJumps(t *testing.T) {
	now := time.Now()
	Run(t, func(t *testing.T) {
		require.WithinDuration(t, now, time.Now(), time.Hour)
		time.Sleep(time.Minute)
	})
}

func TestStandstillNamesItsCause(t *testing.T) {
	fromOutside := make(chan struct{}) // the bubble cannot know when this will be ready

	b := start(t, func(*testing.T) {
		go waitFor(fromOutside)
		time.Sleep(time.Second)
	})
	fromOutside <- struct{}{}
	err := b.watch(100 * time.Millisecond)

	close(fromOutside)
	require.NoError(t, b.watch(patience))

	require.ErrorContains(t, err, "simulated time has stood still")
	stacks := strings.Split(err.Error(), "\n\n")
	require.NotContains(t, stacks[1], "(durable)")
	require.Contains(t, err.Error(), "bubble.waitFor")
	require.NotContains(t, err.Error(), "(*bubble).watch", "it runs outside the bubble")
}

func waitFor(c <-chan struct{}) {
	for range c {
		continue
	}
}

// TestSlowBubbleIsLeftAlone watches a bubble that takes longer than the limit, but whose time advances.
// The watchdog runs in simulated time itself, so the speed of the machine does not matter.
func TestSlowBubbleIsLeftAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &bubble{ended: make(chan any, 1)}
		b.startTicking(t)
		time.AfterFunc(3*patience, func() { b.ended <- nil })

		require.NoError(t, b.watch(patience))
	})
}

func TestGoroutinesGetTimeToEnd(t *testing.T) {
	Run(t, func(*testing.T) { go time.Sleep(time.Minute) })
}

func TestLeftoverIsNamed(t *testing.T) {
	b := start(t, func(*testing.T) { go outlive() })
	require.ErrorContains(t, b.watch(patience), "bubble.outlive")
}

func outlive() { <-make(chan struct{}) }
