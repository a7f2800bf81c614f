package es

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestKeptFree checks the flood stage for each way to set it. If it is wrong, the warning comes after
// Elasticsearch has stopped, or far too early.
func TestKeptFree(t *testing.T) {
	const total = 10_000 << 30
	type layer = map[string]any
	version8 := layer{floodStageSetting: "95%", headroomSetting: "100GB"}

	for name, tt := range map[string]struct {
		settings Watermarks
		want     int64
	}{
		"percent":     {Watermarks{Defaults: layer{floodStageSetting: "95%"}}, 500 << 30},
		"ratio":       {Watermarks{Defaults: layer{floodStageSetting: "0.9"}}, 1000 << 30},
		"size":        {Watermarks{Defaults: layer{floodStageSetting: "1gb"}}, 1 << 30},
		"short unit":  {Watermarks{Defaults: layer{floodStageSetting: "500M"}}, 500 << 20},
		"bytes":       {Watermarks{Defaults: layer{floodStageSetting: "7b"}}, 7},
		"headroom":    {Watermarks{Defaults: version8}, 100 << 30},
		"no headroom": {Watermarks{Defaults: layer{floodStageSetting: "95%", headroomSetting: "-1"}}, 500 << 30},
		"changed":     {Watermarks{Persistent: layer{floodStageSetting: "97%"}, Defaults: version8}, 300 << 30},
		"disabled":    {Watermarks{Persistent: layer{thresholdSetting: "false"}, Defaults: version8}, 0},
		"transient": {
			Watermarks{Transient: layer{floodStageSetting: "1kb"}, Persistent: layer{floodStageSetting: "97%"}},
			1024,
		},
	} {
		got, err := tt.settings.keptFree(total)
		require.NoError(t, err, name)
		require.Equal(t, tt.want, got, name)
	}

	_, err := Watermarks{}.keptFree(total)
	require.Error(t, err, "a missing watermark must not count as none")
}
