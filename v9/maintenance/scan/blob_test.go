package scan

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter9/maintenance/inventory"
)

func TestNumSpread(t *testing.T) {
	tests := map[string]int{ // "a0" is shard 0 on data service a
		"":                        0,
		"a0 b1 c2 d3 e4 f5":       6,
		"a0 a1 c2 d3 e4 f5":       5,
		"a0 b0 c2 d3 e4 f5":       5,
		"a0 a1 b1 b2 c0 d3 e4 f5": 6, // but not with the first copy of each shard
		"a0 a1 b2 c2 d3 e4 f5":    5, // although six shards are on six data services
	}
	for text, want := range tests {
		var files shardFiles
		for file := range strings.FieldsSeq(text) {
			files = append(files, inventory.Shard{Address: file[:1], Number: int(file[1] - '0')})
		}
		require.Equal(t, want, files.numSpread(), text)
	}
}
