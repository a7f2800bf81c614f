package main

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"gostore/chapter10/apiservice/erasure"
	"gostore/chapter10/apiservice/heartbeat"
	"gostore/chapter10/apiservice/locate"
	"gostore/chapter10/apiservice/objectstream"
	"gostore/chapter10/apiservice/placement"
	"gostore/chapter10/es"
	"gostore/chapter10/rs"
	"gostore/common/hash"
	"gostore/common/peer"
)

// scanner reads every shard of the store from time to time, and repairs damage before a client notices it.
type scanner struct {
	dataServices *heartbeat.Monitor
	dataClient   *objectstream.Client
	locator      *locate.Locator
	shards       *erasure.Client
	repairer     *erasure.Repairer
	metadata     *es.Client
	state        *state
	log          *slog.Logger

	interval time.Duration // from the start of one scan to the start of the next
	rate     int64         // bytes read per second
}

// run scans the store whenever a scan is due, until ctx is done.
func (s *scanner) run(ctx context.Context) {
	for ctx.Err() == nil {
		err := s.runOnce(ctx)
		pause := s.interval - time.Since(s.state.get().ScanBegan)
		if err != nil && ctx.Err() == nil {
			s.log.Warn("scan interrupted", "error", err)
			pause = time.Second
		}
		sleep(ctx, pause)
	}
}

// runOnce continues an interrupted scan, or starts one if that is due.
func (s *scanner) runOnce(ctx context.Context) error {
	last := s.state.get()
	if last.Cursor == "" {
		if time.Since(last.ScanBegan) < s.interval {
			return nil
		}
		s.state.update(func(r *report) { r.ScanBegan, r.Cursor = time.Now(), "0" })
	}
	if err := s.readShards(ctx); err != nil {
		return err
	}
	if err := s.findLost(ctx); err != nil {
		return err
	}
	s.state.update(func(r *report) { r.Scans, r.ScanEnded, r.Cursor = r.Scans+1, time.Now(), "" })
	return nil
}

// readShards checks all blobs that a version or an upload names, starting at the cursor.
func (s *scanner) readShards(ctx context.Context) error {
	live, err := s.dataServices.Live()
	if err != nil {
		return err
	}
	for page, err := range blobs(ctx, s.dataClient, live, s.state.get().Cursor) {
		if err != nil {
			return err
		}
		named, err := s.metadata.Referenced(ctx, hashes(page.blobs))
		if err != nil {
			return err
		}
		for _, c := range page.blobs {
			if ref, isNamed := named[c.hash]; isNamed {
				if err := s.check(ctx, rs.NewBlob(ref.Size, c.hash), c.shards); err != nil {
					s.log.Warn("blob could not be checked or repaired", "hash", c.hash.String(), "error", err)
				}
			}
			if ctx.Err() != nil {
				return ctx.Err()
			}
			s.state.update(func(r *report) { r.Cursor = c.hash.Hex() + "/" }) // after its shards
		}
	}
	return nil
}

// check verifies all copies of an object's shards. It repairs the object if a shard is corrupt, or if a repair would
// spread the shards over more data services. If every shard is in place, it removes surplus copies.
func (s *scanner) check(ctx context.Context, b rs.Blob, copies []shard) error {
	copies = withoutPadding(b, copies)
	located, intact, err := s.verify(ctx, b, copies)
	if err != nil {
		return err
	}
	live, err := s.dataServices.Live()
	if err != nil {
		return err
	}
	mayStay := intact == s.bestLocations(b, intact, live) || canWait(b, intact, s.state.numDown(live))
	if intact.NumShards() == located.NumShards() && mayStay {
		if intact.NumShards() < b.Stored() {
			return nil // a data service is down, and will bring back its shards
		}
		return s.removeSurplus(ctx, copies, intact)
	}
	err = s.repairer.Repair(ctx, b)
	if errors.Is(err, rs.ErrTooFewShards) && intact.NumShards() < b.Needed() { // otherwise it is only unreadable for now
		s.suspectLost(ctx, hash.Hash(b.Hash()).String())
	}
	if err == nil {
		s.state.update(func(r *report) { r.Repaired += int64(b.Stored() - intact.NumShards()) })
	}
	return err
}

// bestLocations returns where the shards should be: on as many of the candidates with space as possible.
func (s *scanner) bestLocations(b rs.Blob, located placement.Locations, candidates []string) placement.Locations {
	usable, _ := s.dataServices.Choose(b.MaxShardSize(), 0) // after an error, no better location is known
	usable = slices.DeleteFunc(usable, func(address string) bool { return !slices.Contains(candidates, address) })
	return located.PlanRepair(b.Layout, placement.Order(hash.Hash(b.Hash()).Hex(), usable))
}

// verify asks the data services to verify all copies. located has one copy of each shard. intact has only intact copies
// with the same encoding.
func (s *scanner) verify(ctx context.Context, b rs.Blob, copies []shard) (
	located, intact placement.Locations, err error) {
	byEncoding, corrupt := map[string]placement.Locations{}, 0
	for _, c := range copies {
		read, encoding, err := s.dataClient.Scrub(ctx, c.address, c.name, b.MaxShardSize(), s.rate)
		if errors.Is(err, peer.ErrNotFound) {
			continue // it is gone
		}
		if err != nil {
			return located, intact, err
		}
		s.state.update(func(r *report) { r.Shards, r.Bytes = r.Shards+1, r.Bytes+read })
		located = located.Merge(c.address, []int{c.number})
		if encoding == "" {
			corrupt++
			continue
		}
		byEncoding[encoding] = byEncoding[encoding].Merge(c.address, []int{c.number})
		if byEncoding[encoding].NumShards() >= intact.NumShards() {
			intact = byEncoding[encoding]
		}
	}
	s.state.update(func(r *report) {
		r.Corrupt += int64(corrupt)
		r.Missing += int64(b.Stored() - located.NumShards())
	})
	return located, intact, nil
}

// removeSurplus removes all copies except those that stay. Before each removal it reads the data service's clock, and
// then leases the copy that stays. So if two programs run at once and want to keep different copies, a data service
// refuses at least one removal.
func (s *scanner) removeSurplus(ctx context.Context, copies []shard, stay placement.Locations) error {
	const reason = "another data service has it"
	for _, c := range copies {
		if c.address == stay[c.number] {
			continue
		}
		clock, err := s.dataClient.Clock(ctx, c.address)
		if err != nil {
			return err
		}
		if _, _, err := s.dataClient.Lease(ctx, stay[c.number], c.name); err != nil {
			return err
		}
		size, err := s.dataClient.Remove(ctx, c.address, c.name, clock, reason)
		if objectstream.IsInUse(err) {
			continue // stored or leased recently: a later pass removes it
		}
		if err != nil {
			return err
		}
		s.log.Info("removed", "name", c.name, "address", c.address, "bytes", size, "reason", reason)
		s.state.update(func(r *report) { r.Surplus, r.BytesFreed = r.Surplus+1, r.BytesFreed+size })
	}
	return nil
}
