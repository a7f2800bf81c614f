package space

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"gostore/chapter12/cluster/heartbeat"
	"gostore/chapter12/es"
	"gostore/chapter12/internal/fresh"
)

const (
	maxAge  = 5 * time.Second
	timeout = 6 * time.Second

	watermarksAge = time.Minute // they rarely change, and reading them is expensive
)

// Watcher finds the disks that are short of space. A count of the shards measures them too, but may
// be an hour old. It is safe for concurrent use.
type Watcher struct {
	dataServices dataServices
	usedBytes    func() map[string]int64
	metadata     *es.Client
	check        *fresh.Check // of Elasticsearch

	// Only the check uses these two.
	watermarks     es.Watermarks
	watermarksRead time.Time

	mu              sync.Mutex
	ofElasticsearch []string // warnings
}

// dataServices is implemented by members.Members.
type dataServices interface {
	Last(address string) heartbeat.Beat
}

// NewWatcher returns a watcher. usedBytes returns what is in use on the disks of the data services
// that respond, by address.
func NewWatcher(dataServices dataServices, usedBytes func() map[string]int64, metadata *es.Client) *Watcher {
	w := &Watcher{dataServices: dataServices, usedBytes: usedBytes, metadata: metadata}
	w.check = fresh.NewCheck(w.checkElasticsearch, maxAge)
	return w
}

// Warnings returns what is known, without waiting.
func (w *Watcher) Warnings() []string {
	w.mu.Lock()
	defer w.mu.Unlock()

	return slices.Concat(w.warnOfDataServices(), w.ofElasticsearch)
}

// Run measures the disks of Elasticsearch whenever that is asked for, until ctx is done.
func (w *Watcher) Run(ctx context.Context) {
	w.check.Run(ctx)
}

// Refresh brings the warnings about Elasticsearch up to date.
func (w *Watcher) Refresh(ctx context.Context) {
	w.check.Refresh(ctx, maxAge)
}

// warnOfDataServices returns at most one warning. It skips the data services that do not respond,
// because the check "disks" reports those.
func (w *Watcher) warnOfDataServices() []string {
	usedBytes := w.usedBytes()

	var short []string
	for _, address := range slices.Sorted(maps.Keys(usedBytes)) {
		last := w.dataServices.Last(address)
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

// checkElasticsearch measures the disks of Elasticsearch, and stores the warning.
func (w *Watcher) checkElasticsearch(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	indexDisks, err := w.measureElasticsearch(ctx)

	w.mu.Lock()
	defer w.mu.Unlock()

	if err != nil {
		w.ofElasticsearch = []string{fmt.Sprintf("the usable space of Elasticsearch is unknown: %v", err)}
		return err
	}
	w.ofElasticsearch = warnOfElasticsearch(indexDisks)
	return nil
}

// warnOfElasticsearch returns at most one warning.
func warnOfElasticsearch(indexDisks []es.Disk) []string {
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
		watermarks, err := w.metadata.Watermarks(ctx)
		if err != nil {
			return nil, err
		}
		w.watermarks = watermarks
		w.watermarksRead = time.Now()
	}

	disks, err := w.metadata.Disks(ctx, w.watermarks)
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
