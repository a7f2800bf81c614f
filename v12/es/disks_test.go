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
		settings diskSettings
		want     int64
	}{
		"percent":     {diskSettings{Defaults: layer{floodStageSetting: "95%"}}, 500 << 30},
		"ratio":       {diskSettings{Defaults: layer{floodStageSetting: "0.9"}}, 1000 << 30},
		"size":        {diskSettings{Defaults: layer{floodStageSetting: "1gb"}}, 1 << 30},
		"short unit":  {diskSettings{Defaults: layer{floodStageSetting: "500M"}}, 500 << 20},
		"bytes":       {diskSettings{Defaults: layer{floodStageSetting: "7b"}}, 7},
		"headroom":    {diskSettings{Defaults: version8}, 100 << 30},
		"no headroom": {diskSettings{Defaults: layer{floodStageSetting: "95%", headroomSetting: "-1"}}, 500 << 30},
		"changed":     {diskSettings{Persistent: layer{floodStageSetting: "97%"}, Defaults: version8}, 300 << 30},
		"disabled":    {diskSettings{Persistent: layer{thresholdSetting: "false"}, Defaults: version8}, 0},
		"transient": {
			diskSettings{Transient: layer{floodStageSetting: "1kb"}, Persistent: layer{floodStageSetting: "97%"}},
			1024,
		},
	} {
		got, err := tt.settings.keptFree(total)
		require.NoError(t, err, name)
		require.Equal(t, tt.want, got, name)
	}

	_, err := diskSettings{}.keptFree(total)
	require.Error(t, err, "a missing watermark must not count as none")
}
