package buckets

import (
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// TestSharedCall lets two requests arrive while the refresh of another one runs. That refresh may miss what their
// clients have just written, so they need another one, which they share.
func TestSharedCall(t *testing.T) {
	var refreshes sharedCall[int]
	calls, began, end := 0, make(chan struct{}), make(chan struct{})
	refresh := func() (int, error) {
		if calls++; calls == 1 {
			close(began)
			<-end
		}
		return calls, nil
	}
	var requests sync.WaitGroup
	request := func(want int) {
		got, err := refreshes.do(refresh)
		assert.NoError(t, err)
		assert.Equal(t, want, got)
	}
	requests.Go(func() { request(1) })
	<-began
	requests.Go(func() { request(2) })
	var waiting func() (int, error) // what a third request would call
	require.Eventually(t, func() bool {
		refreshes.mu.Lock()
		defer refreshes.mu.Unlock()
		waiting = refreshes.next
		return waiting != nil
	}, time.Minute, time.Millisecond, "the second request does not wait for a refresh of its own")
	close(end)
	requests.Wait()
	got, err := waiting()
	require.NoError(t, err)
	require.Equal(t, 2, got, "requests that wait at the same time do not share a refresh")
}
