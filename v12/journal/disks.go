package journal

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"sync"

	"gostore/chapter12/apiservice/erasure"
	"gostore/chapter12/apiservice/locate"
	"gostore/chapter12/apiservice/members"
	"gostore/chapter12/apiservice/objectstream"
	"gostore/chapter12/apiservice/placement"
	"gostore/chapter12/es"
	"gostore/chapter12/rs"
	"gostore/common/metrics"
	"gostore/common/peer"
	"gostore/common/rabbitmq"
)

// quorum is how many data services must have a pointer, so that any two may fail.
const quorum = rs.ParityShards + 1

// Disks reads and writes segments and pointers. It needs no Elasticsearch, and is safe for concurrent use.
type Disks struct {
	dataServices *members.Members
	dataClient   *objectstream.Client
	shards       *erasure.Client
	locator      *locate.Locator
}

// NewDisks returns the disks of the live data services.
func NewDisks(broker *rabbitmq.Client, dataServices *members.Members, peers *peer.Client, log *slog.Logger) (
	*Disks, error) {
	dataClient := &objectstream.Client{Client: peers, UsesReserve: true} // on full disks, deletions need the journal
	shards, err := erasure.NewClient(dataClient)
	locator := locate.NewLocator(broker, dataServices, peers, metrics.New().Locates(), log)
	return &Disks{dataServices, dataClient, shards, locator}, err
}

// store stores a segment. Unlike a PUT it needs all shards, because the whole store will depend on them. So if a data
// service fails halfway, store tries again without it. isStored is true if there is at least one shard.
func (d *Disks) store(ctx context.Context, blob es.Blob, content []byte) (isStored bool, err error) {
	b, stored := rs.NewBlob(blob.Size, blob.Hash), placement.Locations{}
	order, err := d.dataServices.Order(b, rs.Shards)
	for needed := erasure.WriteQuorum(b.Layout); err == nil && stored.NumShards() < b.Stored(); needed = b.Stored() {
		to := stored.PlanWrite(b.Layout, order)
		stored, _, err = d.shards.Write(ctx, b, d.shards.Encoded(ctx, b, bytes.NewReader(content), stored), to, order, needed)
		order = order.Without(func(address string) bool { return to.ShardsOn(address) > 0 && stored.ShardsOn(address) == 0 })
		isStored = isStored || stored.NumShards() > 0
	}
	return isStored, err
}

// read reads a segment, and verifies its hash.
func (d *Disks) read(ctx context.Context, blob es.Blob) (segment, error) {
	b := rs.NewBlob(blob.Size, blob.Hash)
	reader := d.shards.Open(ctx, b, placement.Locations{})
	defer reader.Close()
	reader.Search = d.locator.Retrying(b)
	content, err := io.ReadAll(reader)
	if err != nil {
		return segment{}, fmt.Errorf("segment %s: %w", blob.Hash.Hex(), err)
	}
	s, err := decode(content)
	s.Blob = blob
	return s, err
}

// readNewest reads the newest segment that any pointer leads to and that can be read, or returns the zero value.
func (d *Disks) readNewest(ctx context.Context, pointers map[string]Head) (_ segment, unreadable []string) {
	tried := map[es.Blob]bool{{}: true}
	for _, h := range slices.SortedFunc(maps.Values(pointers), newestFirst) {
		for _, blob := range []es.Blob{h.Blob, h.Previous} {
			if tried[blob] {
				continue
			}
			s, err := d.read(ctx, blob)
			if err == nil {
				return s, unreadable
			}
			tried[blob], unreadable = true, append(unreadable, err.Error())
		}
	}
	return segment{}, unreadable
}

func newestFirst(a, b Head) int {
	return cmp.Or(cmp.Compare(b.Number, a.Number), cmp.Compare(b.Epoch, a.Epoch))
}

// hasSpace reports whether a full segment fits without the reserve.
func (d *Disks) hasSpace() bool {
	candidates, _ := d.dataServices.Choose(maxBytes/rs.DataShards, 0) // after an error there are none
	return len(candidates) >= rs.DataShards
}

// pointers returns the pointers of the data services that respond, by address, and the highest of them.
func (d *Disks) pointers(ctx context.Context) (all map[string]Head, highest Head, err error) {
	all, err = ask(d, "read the pointer", func(address string) (h Head, err error) {
		err = d.dataClient.Pointer(ctx, address, &h)
		return h, err
	})
	for _, h := range all {
		if newestFirst(h, highest) < 0 {
			highest = h
		}
	}
	return all, highest, err
}

// advance moves the pointers to h, except those that are known to be there.
func (d *Disks) advance(ctx context.Context, h Head, known map[string]Head) error {
	_, err := ask(d, "move the pointer", func(address string) (any, error) {
		if known[address].Number >= h.Number {
			return nil, nil
		}
		return nil, d.dataClient.SetPointer(ctx, address, h)
	})
	return err
}

// ask calls do concurrently for all live data services. It returns an error if fewer than the quorum succeed.
func ask[T any](d *Disks, what string, do func(address string) (T, error)) (map[string]T, error) {
	live, _ := d.dataServices.Live() // during a broker's outage, the known ones will do
	results, errs, byAddress := make([]T, len(live)), make([]error, len(live)), map[string]T{}
	var asking sync.WaitGroup
	for i, address := range live {
		asking.Go(func() { results[i], errs[i] = do(address) })
	}
	asking.Wait()
	for i, address := range live {
		if errs[i] == nil {
			byAddress[address] = results[i]
		}
	}
	if len(byAddress) >= quorum {
		return byAddress, nil
	}
	tooFew := fmt.Errorf("%s: %d data services have done that, need %d", what, len(byAddress), quorum)
	return nil, errors.Join(tooFew, cmp.Or(errs...))
}
