package cache

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestLimitIsInBytes fails if a cache exceeds its limit, or drops more than it must.
func TestLimitIsInBytes(t *testing.T) {
	const unit = 1000
	c := New[string, int](3 * unit)
	add := func(key string, units int64) { c.Add(key, 1, units*unit-overhead) }

	add("a", 1)
	add("b", 1)
	add("c", 1)
	add("c", 1)
	require.Equal(t, []string{"a", "b", "c"}, c.entries.Keys(), "a replaced value still counts")

	_, ok := c.Get("a")
	require.True(t, ok)
	add("d", 2)
	require.Equal(t, []string{"a", "d"}, c.entries.Keys(), "the least recently used values must make space")

	add("huge", 4)
	require.Equal(t, []string{"a", "d"}, c.entries.Keys(), "a value that is too large has displaced others")

	c.Remove("d")
	add("e", 2)
	require.Equal(t, []string{"a", "e"}, c.entries.Keys(), "a removed value still counts")
}
