package bubble

import (
	"strings"
	"testing"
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
}

func waitFor(c <-chan struct{}) {
	for range c {
		continue
	}
}

func TestLeftoverIsNamed(t *testing.T) {
	b := start(t, func(*testing.T) { go outlive() })
	require.ErrorContains(t, b.watch(patience), "bubble.outlive")
}

func outlive() { <-make(chan struct{}) }
