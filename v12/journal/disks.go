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

	"gostore/chapter12/blobs/erasure"
	"gostore/chapter12/blobs/locate"
	"gostore/chapter12/blobs/objectstream"
	"gostore/chapter12/cluster/members"
	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/es"
	"gostore/chapter12/rs"
	"gostore/common/metrics"
	"gostore/common/peer"
	"gostore/common/rabbitmq"
)

// A segment is a blob with some changes of the index. A pointer is what a data service stores so
// that the journal can be found: the Head of the newest segment that the data service knows.

// quorum is how many data services must have a pointer, so that any two may fail.
const quorum = rs.ParityShards + 1

// Disks reads and writes segments and pointers on the data services. It needs no Elasticsearch, and
// is safe for concurrent use.
type Disks struct {
	dataServices *members.Members
	dataClient   *objectstream.Client
	shardClient  *erasure.Client
	locator      *locate.Locator

	// Tests replace these.
	live        func() ([]string, error)
	readSegment readFunc
}

// NewDisks returns the disks of the live data services.
func NewDisks(
	broker *rabbitmq.Client, dataServices *members.Members, peerClient *peer.Client, log *slog.Logger,
) (*Disks, error) {
	dataClient := &objectstream.Client{Client: peerClient}
	shardClient, err := erasure.NewClient(dataClient, log)
	if err != nil {
		return nil, err
	}

	d := &Disks{
		dataServices: dataServices,
		dataClient:   dataClient,
		shardClient:  shardClient,
		locator:      locate.NewLocator(broker, dataServices, peerClient, metrics.New().Locates(), log),
		live:         dataServices.Live,
	}
	d.readSegment = d.readFromShards
	return d, nil
}

// storeSegment stores a segment. Unlike a PUT it needs all shards, because the whole store will
// depend on them. So if a data service fails halfway, it tries again without that one.
//
// hasShards reports whether at least one shard was stored, also after an error.
func (d *Disks) storeSegment(
	ctx context.Context, ref es.Blob, content []byte, reserve objectstream.Reserve,
) (hasShards bool, err error) {
	shardClient := d.shardClient.WithReserve(reserve)

	blob := rs.NewBlob(ref.Size, ref.Hash)
	order, err := d.dataServices.Order(blob, rs.Shards)
	if err != nil {
		return false, err
	}

	var stored placement.Locations
	allShards := blob.StoredShards()
	needed := erasure.WriteQuorum(blob.Layout)

	for stored.NumShards() < allShards {
		targets := stored.PlanWrite(blob.Layout, order)
		encoded := shardClient.EncodeStripes(ctx, blob, bytes.NewReader(content))

		// The second result, the number of new shards, is not needed.
		stored, _, err = shardClient.Write(ctx, blob, encoded, targets, order, needed)
		if stored.NumShards() > 0 {
			hasShards = true
		}
		if err != nil {
			return hasShards, err
		}

		// A second attempt leaves out the data services that have failed, and must store all
		// shards.
		order = order.Without(func(address string) bool {
			return targets.ShardsOn(address) > 0 && stored.ShardsOn(address) == 0
		})
		needed = allShards
	}
	return hasShards, nil
}

// readFromShards reads a segment, and verifies its hash.
func (d *Disks) readFromShards(ctx context.Context, ref es.Blob) (segment, error) {
	blob := rs.NewBlob(ref.Size, ref.Hash)
	reader := d.shardClient.Open(ctx, blob, placement.Locations{})
	defer reader.Close()
	reader.Search = d.locator.Retrying(blob)

	content, err := io.ReadAll(reader)
	if err != nil {
		return segment{}, fmt.Errorf("segment %s: %w", ref.Hash.Hex(), err)
	}

	s, err := decode(content)
	if err != nil {
		return segment{}, err
	}
	s.Blob = ref // a segment cannot contain its own hash
	return s, nil
}

// readNewest returns the newest readable segment that any pointer leads to, or the zero value. It
// also returns the error text for each segment that it had to skip. It never skips one of a later
// release: that is its only error.
func (d *Disks) readNewest(ctx context.Context, pointers map[string]Head) (segment, []string, error) {
	var unreadable []string
	tried := map[es.Blob]bool{}

	heads := slices.SortedFunc(maps.Values(pointers), newestFirst)
	for _, head := range heads {
		for _, blob := range []es.Blob{head.Blob, head.Previous} {
			if blob == (es.Blob{}) || tried[blob] {
				continue
			}
			tried[blob] = true

			s, err := d.readSegment(ctx, blob)
			if err == nil || errors.Is(err, es.ErrTooNew) {
				return s, unreadable, err
			}
			unreadable = append(unreadable, err.Error())
		}
	}
	return segment{}, unreadable, nil
}

// newestFirst is the sort order of pointers: it is negative if a is newer than b.
func newestFirst(a, b Head) int {
	if a.Number != b.Number {
		return cmp.Compare(b.Number, a.Number)
	}
	return cmp.Compare(b.Epoch, a.Epoch)
}

// highestPointer returns the newest of the pointers, or the zero value.
func highestPointer(pointers map[string]Head) Head {
	var highest Head
	for _, head := range pointers {
		if newestFirst(head, highest) < 0 {
			highest = head
		}
	}
	return highest
}

// readPointers returns the pointers of the data services that respond, by address. It returns an
// error if fewer than the quorum respond, or if the journal has a higher format.
func (d *Disks) readPointers(ctx context.Context) (map[string]Head, error) {
	pointers, err := fanOut(d, "read the pointer", func(address string) (Head, error) {
		var head Head
		err := d.dataClient.Pointer(ctx, address, &head)
		return head, err
	})
	if err != nil {
		return nil, err
	}
	return pointers, checkPointerFormats(pointers)
}

// CheckReachable returns an error if this program reaches too few data services to write the
// journal. It only reads their pointers, so neither free space nor the state of the index matters.
func (d *Disks) CheckReachable(ctx context.Context) error {
	pointers, err := d.readPointers(ctx)
	if err != nil {
		return err
	}

	live, _ := d.live() // while the broker is down, the known ones will do
	return checkReached(len(pointers), len(live))
}

// checkReached returns an error unless the reached data services can hold a segment, and are the
// majority that must confirm the counter.
func checkReached(reached, live int) error {
	needed := max(rs.DataShards, live/2+1)
	if reached < needed {
		return fmt.Errorf("%d data services respond, and the journal needs %d", reached, needed)
	}
	return nil
}

// dropUnconfirmed replaces the highest pointer by the zero value, unless a second data service or
// its own segment confirms it. It returns an error if it could not read that segment.
func (d *Disks) dropUnconfirmed(ctx context.Context, pointers map[string]Head) error {
	highest := highestPointer(pointers)

	var holders []string
	for address, head := range pointers {
		if newestFirst(head, highest) == 0 {
			holders = append(holders, address)
		}
	}
	if len(holders) != 1 {
		return nil
	}

	s, err := d.readSegment(ctx, highest.Blob)
	if err != nil {
		pointers[holders[0]] = Head{}
		return fmt.Errorf("what only %s points to: %w", holders[0], err)
	}
	if newestFirst(s.Head, highest) != 0 {
		pointers[holders[0]] = Head{}
	}
	return nil
}

// advancePointers moves the pointers to head. known has the pointers that the caller has read, by
// address, or is nil. Data services that are known to have reached head get no request.
func (d *Disks) advancePointers(ctx context.Context, head Head, known map[string]Head) error {
	_, err := fanOut(d, "move the pointer", func(address string) (any, error) {
		if known[address].Number >= head.Number {
			return nil, nil
		}
		err := d.dataClient.SetPointer(ctx, address, head)
		return nil, err
	})
	return err
}

// fanOut calls do concurrently for all live data services, and returns the successful results by
// address. If there are fewer than the quorum, it returns an error that begins with what.
func fanOut[T any](d *Disks, what string, do func(address string) (T, error)) (map[string]T, error) {
	live, _ := d.live() // while the broker is down, the known ones will do

	results := make([]T, len(live))
	errs := make([]error, len(live))
	var requests sync.WaitGroup
	for i, address := range live {
		requests.Go(func() { results[i], errs[i] = do(address) })
	}
	requests.Wait()

	byAddress := map[string]T{}
	var firstErr error
	for i, address := range live {
		if errs[i] == nil {
			byAddress[address] = results[i]
		} else if firstErr == nil {
			firstErr = errs[i]
		}
	}

	if len(byAddress) >= quorum {
		return byAddress, nil
	}
	quorumErr := fmt.Errorf("%s: %d data services have done that, need %d", what, len(byAddress), quorum)
	return nil, errors.Join(quorumErr, firstErr)
}
