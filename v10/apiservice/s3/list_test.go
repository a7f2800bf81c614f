package s3

import (
	"math"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// TestFolders lists a bucket and one of its folders. A listing may read only one key of each folder, because a folder
// may have millions.
func TestFolders(t *testing.T) {
	keys := []string{"a", "a/1", "a/2", "a/b/3", "a0", "b/", "b/1", "c", "猫/1", "猫/2", "🐈"}
	require.True(t, slices.IsSorted(keys))
	for prefix, want := range map[string][]string{
		"":   {"a", "a/", "a0", "b/", "c", "猫/", "🐈"},
		"a":  {"a", "a/", "a0"},
		"a/": {"a/1", "a/2", "a/b/"},
		"b/": {"b/", "b/1"},
	} {
		l := listing{bucket: "photos", prefix: prefix, delimiter: "/"}
		var got []string
		for i := 0; i < len(keys); i++ {
			if len(keys[i]) < len(prefix) || keys[i][:len(prefix)] != prefix {
				continue
			}
			folder := l.folder(keys[i])
			if folder == "" {
				got = append(got, keys[i])
				continue
			}
			got = append(got, folder)
			next := l.after(folder, true)
			require.EqualValues(t, math.MaxInt64, next.Version, "the position after a folder skips versions of the next name")
			i, _ = slices.BinarySearch(keys, next.Name[len("photos/"):])
			i--
		}
		require.Equal(t, want, got, "the listing of the prefix %q has the wrong keys or folders", prefix)
	}
	require.Empty(t, listing{}.folder("a/1"), "without a delimiter there are no folders")
}

// TestDelimiterOfSeveralBytes checks the position after folders whose last character has several bytes. Elasticsearch
// gets the position as JSON, so it must be valid UTF-8.
func TestDelimiterOfSeveralBytes(t *testing.T) {
	for delimiter, want := range map[string]string{"é": "photos/aê", "ÿ": "photos/aĀ"} {
		l := listing{bucket: "photos", delimiter: delimiter}
		got := l.after(l.folder("a"+delimiter+"1"), true).Name
		require.Equal(t, want, got, "after the folder a%s the listing continues at %q instead of %q", delimiter, got, want)
	}
}

// TestSharedCall lets two requests arrive while the refresh of another one runs. That refresh may miss what their
// clients have just written, so they need another one, which they share.
func TestSharedCall(t *testing.T) {
	var refreshes shared[int]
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
