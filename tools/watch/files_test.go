package watch

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestPaddingIsNotMissing checks that the page shows no damage where a chapter stores no shard.
func TestPaddingIsNotMissing(t *testing.T) {
	states := func(chapter, size string) (list []string) {
		p := &Page{has: featuresOf("../../" + chapter)}
		for shard := range shards {
			list = append(list, p.absent(shard, size))
		}
		return list
	}
	require.Equal(t, []string{missing, padding, padding, padding, missing, missing}, states("v9", "4096"))
	require.Equal(t, []string{missing, missing, padding, padding, missing, missing}, states("v9", "4097"))
	require.NotContains(t, states("v9", "12289"), padding)
	require.NotContains(t, states("v8", "1"), padding)
}
