package space

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"gostore/chapter12/apiservice/heartbeat"
	"gostore/chapter12/es"
	"gostore/chapter12/maintenance/task"
)

const (
	interval = 5 * time.Second
	timeout  = 6 * time.Second

	watermarksAge = time.Minute // they rarely change, and reading them is expensive
)

// Watcher measures the disks regularly. A count of the shards does that too, but may be an hour
// old. Set all exported fields. Warnings may be called while Run runs.
type Watcher struct {
	DataServices dataServices
	Used         func(ctx context.Context, address string) (int64, error) // asks a data service
	Metadata     *es.Client

	// Only Run uses these two.
	watermarks     es.Watermarks
	watermarksRead time.Time

	mu       sync.Mutex
	warnings []string
}

// dataServices is implemented by members.Members.
type dataServices interface {
	Live() ([]string, error)
	Last(address string) heartbeat.Beat
}

// Warnings returns the last results of Run, without waiting.
func (w *Watcher) Warnings() []string {
	w.mu.Lock()
	defer w.mu.Unlock()

	return w.warnings
}

// Run measures the disks until ctx is done.
func (w *Watcher) Run(ctx context.Context) {
	for ctx.Err() == nil {
		warnings := slices.Concat(w.checkDataServices(ctx), w.checkElasticsearch(ctx))

		w.mu.Lock()
		w.warnings = warnings
		w.mu.Unlock()

		task.Sleep(ctx, interval)
	}
}

// checkDataServices returns at most one warning. It skips the data services that do not respond,
// because the check "disks" reports those.
func (w *Watcher) checkDataServices(ctx context.Context) []string {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	live, _ := w.DataServices.Live() // while the broker is down, the known ones will do
	usedBytes := task.FanOut(live, func(address string) (int64, error) {
		return w.Used(ctx, address)
	})

	var short []string
	for _, address := range slices.Sorted(maps.Keys(usedBytes)) {
		last := w.DataServices.Last(address)
		if last.Heard.IsZero() || last.IsRetiring() {
			continue
		}

		disk := Disk{Used: usedBytes[address], Free: last.Free}
		if disk.Free == 0 { // a disk that has failed reports no space either
			short = append(short, address+" (100 %, or read-only)")
		} else if disk.IsShort() {
			short = append(short, fmt.Sprintf("%s (%d %%)", address, disk.Percent()))
		}
	}
	return warnOf("data services", short, "When disks are full")
}

// checkElasticsearch returns at most one warning.
func (w *Watcher) checkElasticsearch(ctx context.Context) []string {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	indexDisks, err := w.measureElasticsearch(ctx)
	if err != nil {
		return []string{fmt.Sprintf("the usable space of Elasticsearch is unknown: %v", err)}
	}

	var short []string
	for _, indexDisk := range indexDisks {
		disk := Disk{Used: indexDisk.Used, Free: indexDisk.Free}
		if disk.IsShort() {
			short = append(short, fmt.Sprintf("%s (%d %%)", indexDisk.Node, disk.Percent()))
		}
	}
	return warnOf("Elasticsearch nodes", short, "When Elasticsearch is full")
}

// measureElasticsearch returns the disks of Elasticsearch.
func (w *Watcher) measureElasticsearch(ctx context.Context) ([]es.Disk, error) {
	if time.Since(w.watermarksRead) > watermarksAge {
		watermarks, err := w.Metadata.Watermarks(ctx)
		if err != nil {
			return nil, err
		}
		w.watermarks = watermarks
		w.watermarksRead = time.Now()
	}

	disks, err := w.Metadata.Disks(ctx, w.watermarks)
	if err != nil {
		w.watermarksRead = time.Time{} // Elasticsearch may come back with other settings
	}
	return disks, err
}

// warnOf returns one warning for all disks of a kind that are short of space, or none.
func warnOf(kind string, short []string, section string) []string {
	if len(short) == 0 {
		return nil
	}

	warning := fmt.Sprintf("%s have used most of their usable space: %s: see %q in docs/operations.md",
		kind, strings.Join(short, ", "), section)
	return []string{warning}
}
