package app

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"

	"github.com/dustin/go-humanize"

	"gostore/chapter12/blobs/objectstream"
	"gostore/chapter12/cluster/heartbeat"
	"gostore/chapter12/cluster/members"
	"gostore/chapter12/es"
	"gostore/common/httpd"
	"gostore/common/service"
)

// footprint compares what clients have uploaded with the space that its shards take.
type footprint struct {
	UploadedBytes uint64 `json:"uploadedBytes"` // the sum of all buckets

	DiskBytes  int64 `json:"diskBytes"` // of the blocks, as du counts them
	FileBytes  int64 `json:"fileBytes"` // the sum of the lengths
	IsEstimate bool  `json:"estimated"` // a data service has measured only a sample

	IsComplete bool     `json:"complete"`
	Warnings   []string `json:"warnings"` // what is not counted, and why
}

// measureDisks asks all data services what their files take. It cannot fail, because the usage of the
// buckets does not depend on it.
func (a *admin) measureDisks(ctx context.Context, metadata *es.Client) *footprint {
	f := &footprint{Warnings: []string{}} // not null in JSON
	if err := a.askDisks(ctx, metadata, f); err != nil {
		f.warn("no data service is counted: %v", err)
	}

	for i, warning := range f.Warnings {
		f.Warnings[i] = a.reword(warning)
	}
	f.IsComplete = len(f.Warnings) == 0
	return f
}

// askDisks adds the responses of the data services to f. It returns an error if it knows of none.
func (a *admin) askDisks(ctx context.Context, metadata *es.Client, f *footprint) error {
	broker, err := a.openBroker()
	if err != nil {
		return err
	}
	broker.Store = metadata.StoreID

	monitor := heartbeat.NewMonitor(broker).WithRollCall()
	dataServices := members.New(monitor, metadata.Document("map"), nil, slog.New(slog.DiscardHandler))
	if err := dataServices.Load(ctx); err != nil {
		return err
	}

	clients := service.NewGroup(ctx)
	defer clients.Stop()
	clients.Go(broker.Run)

	// The heartbeats name the retiring disks too, and the map names those that are down.
	httpd.AwaitReady(ctx, func() error { return checkAllHeard(dataServices) })
	live, err := dataServices.Live()
	if err != nil {
		return err
	}
	for _, address := range silentMembers(dataServices, live) {
		f.warn("%s is down, so its files are not counted", address)
	}

	f.addAll(ctx, a.newDataClient(metadata), live)
	return nil
}

func checkAllHeard(dataServices *members.Members) error {
	live, err := dataServices.Live()
	if err != nil {
		return err
	}
	if silent := silentMembers(dataServices, live); len(silent) > 0 {
		return fmt.Errorf("no heartbeat from %s", silent)
	}
	return nil
}

// silentMembers returns the sorted addresses of the disks in the map that are not live.
func silentMembers(dataServices *members.Members, live []string) []string {
	isLive := map[string]bool{}
	for _, address := range live {
		isLive[dataServices.Last(address).ID] = true
	}

	var silent []string
	for _, member := range dataServices.Map().Members() {
		if !isLive[member.ID] {
			silent = append(silent, member.Address)
		}
	}
	slices.Sort(silent)
	return silent
}

// addAll asks some data services concurrently.
func (f *footprint) addAll(ctx context.Context, client *objectstream.Client, addresses []string) {
	responses := make([]objectstream.Footprint, len(addresses))
	errs := make([]error, len(addresses))

	var requests sync.WaitGroup
	for i, address := range addresses {
		requests.Go(func() { responses[i], errs[i] = client.Footprint(ctx, address) })
	}
	requests.Wait()

	for i, address := range addresses {
		if errs[i] != nil {
			f.warn("%s has not measured its files, so they are not counted: %v", address, errs[i])
			continue
		}
		f.add(address, responses[i])
	}
}

func (f *footprint) add(address string, disk objectstream.Footprint) {
	f.DiskBytes += disk.DiskBytes
	f.FileBytes += disk.FileBytes
	f.IsEstimate = f.IsEstimate || disk.IsEstimate

	if disk.Unreadable > 0 {
		f.warn("%s cannot read %d of its directories or files, so they are not counted", address, disk.Unreadable)
	}
}

func (f *footprint) warn(format string, args ...any) {
	f.Warnings = append(f.Warnings, fmt.Sprintf(format, args...))
}

// describe returns the lines of text.
func (f *footprint) describe() []string {
	size := humanize.IBytes(uint64(f.DiskBytes))
	if f.IsEstimate {
		size = "about " + size
	}

	switch {
	case f.IsComplete:
		size += " (shards with parity, garbage and the journal; without the index)"
	case f.DiskBytes > 0:
		size += " and what is not counted"
	default:
		size = "unknown"
	}

	lines := []string{"uploaded:      " + humanize.IBytes(f.UploadedBytes), "on the disks:  " + size}
	return append(lines, asWarnings(f.Warnings)...)
}
