package es

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

const (
	// The response leaves out nodes that are silent.
	disksPath = "/_nodes/stats/fs?timeout=2s&filter_path=nodes.*.name,nodes.*.roles,nodes.*.fs.data"

	// The defaults include the settings in elasticsearch.yml.
	watermarksPath = "/_cluster/settings?include_defaults=true&flat_settings=true&filter_path=*.cluster*disk*"

	thresholdSetting  = "cluster.routing.allocation.disk.threshold_enabled"
	floodStageSetting = "cluster.routing.allocation.disk.watermark.flood_stage"
	headroomSetting   = floodStageSetting + ".max_headroom" // from Elasticsearch 8.5 on
)

// Disk is a file system on which Elasticsearch stores indices.
type Disk struct {
	Node string // its name
	Used int64  // bytes, of the whole file system
	Free int64  // bytes until the flood stage, at which Elasticsearch refuses writes
}

// Watermarks returns the settings that say when a disk is full. Call it rarely: Elasticsearch works
// out the defaults of all its settings for that.
func (c *Client) Watermarks(ctx context.Context) (Watermarks, error) {
	var watermarks Watermarks
	if err := c.cluster.Get(ctx, watermarksPath, &watermarks); err != nil {
		return Watermarks{}, convertError("read the watermarks", err)
	}
	return watermarks, nil
}

// Disks returns the disks of the data nodes that respond, sorted by node.
func (c *Client) Disks(ctx context.Context, watermarks Watermarks) ([]Disk, error) {
	var stats struct{ Nodes map[string]nodeStats }
	if err := c.cluster.Get(ctx, disksPath, &stats); err != nil {
		return nil, convertError("measure the disks", err)
	}

	var disks []Disk
	for _, node := range stats.Nodes {
		if !slices.ContainsFunc(node.Roles, isDataRole) {
			continue
		}

		for _, fs := range node.FS.Data {
			kept, err := watermarks.keptFree(fs.Total)
			if err != nil {
				return nil, err
			}
			disks = append(disks, Disk{Node: node.Name, Used: fs.Total - fs.Free, Free: max(fs.Available-kept, 0)})
		}
	}

	slices.SortStableFunc(disks, func(a, b Disk) int { return strings.Compare(a.Node, b.Node) })
	return disks, nil
}

// nodeStats is a node in the response to disksPath.
type nodeStats struct {
	Name  string
	Roles []string
	FS    struct {
		Data []struct {
			Total     int64 `json:"total_in_bytes"`
			Free      int64 `json:"free_in_bytes"`
			Available int64 `json:"available_in_bytes"` // without the blocks that only root may use
		}
	}
}

// isDataRole reports whether a node with this role can hold our indices. A frozen node only has a
// cache, which fills its disk on purpose.
func isDataRole(role string) bool {
	return strings.HasPrefix(role, "data") && role != "data_frozen"
}

// Watermarks are the cluster's settings for its disks. The first layer that has a setting wins.
type Watermarks struct {
	Transient, Persistent, Defaults map[string]any
}

// changed returns a setting that was made through the API, or "".
func (w Watermarks) changed(name string) string {
	if value, ok := w.Transient[name].(string); ok {
		return value
	}

	value, _ := w.Persistent[name].(string)
	return value
}

// get returns the setting that is in effect, or "".
func (w Watermarks) get(name string) string {
	if value := w.changed(name); value != "" {
		return value
	}

	value, _ := w.Defaults[name].(string)
	return value
}

// keptFree returns how many bytes are still free at the flood stage, on a disk of total bytes.
func (w Watermarks) keptFree(total int64) (int64, error) {
	if w.get(thresholdSetting) == "false" {
		return 0, nil
	}

	watermark := w.get(floodStageSetting)
	usedShare, isShare := parseShare(watermark)
	if !isShare {
		return parseBytes(watermark)
	}
	kept := int64(math.Round(float64(total) * (1 - usedShare)))

	headroom := w.get(headroomSetting)
	if w.changed(floodStageSetting) != "" {
		headroom = w.changed(headroomSetting) // its default applies only to the default watermark
	}
	if headroom == "" || headroom == "-1" {
		return kept, nil
	}

	maxKept, err := parseBytes(headroom)
	if err != nil {
		return 0, err
	}
	return min(kept, maxKept), nil
}

// parseShare parses a watermark such as "95%" or "0.95".
func parseShare(text string) (share float64, ok bool) {
	digits, isPercent := strings.CutSuffix(text, "%")
	number, err := strconv.ParseFloat(digits, 64)
	if err != nil {
		return 0, false
	}

	if isPercent {
		return number / 100, true
	}
	return number, true
}

// parseBytes parses a size such as "500mb" or "1G". Each unit is 1,024 times the one before.
func parseBytes(text string) (int64, error) {
	digits := strings.TrimSuffix(strings.ToLower(text), "b")

	factor := 1.0
	for i, unit := range []string{"k", "m", "g", "t", "p"} {
		if rest, hasUnit := strings.CutSuffix(digits, unit); hasUnit {
			digits = rest
			factor = math.Pow(1024, float64(i+1))
		}
	}

	number, err := strconv.ParseFloat(strings.TrimSpace(digits), 64)
	if err != nil {
		return 0, fmt.Errorf("the watermark %.40q is neither a share nor a size", text)
	}
	return int64(number * factor), nil
}
