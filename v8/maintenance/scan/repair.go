package scan

import (
	"context"
	"maps"
	"slices"

	"gostore/chapter8/maintenance/inventory"
	"gostore/chapter8/maintenance/status"
	"gostore/chapter8/maintenance/task"
	"gostore/chapter8/rs"
)

// fullSpeed is a rate that no disk reaches, in bytes per second.
const fullSpeed = 1 << 40

// repair hands a blob to the Repairer, as a GET does when it meets damage. It returns what the data
// services hold afterwards.
func (s *Scanner) repair(ctx context.Context, listed storedBlob) storedBlob {
	// A PUT or the collector may have been at work while the files were listed.
	before := s.inspect(ctx, listed)
	if before.isRedundant() || before.files.numShards() < rs.DataShards {
		return before
	}

	s.reportDamage()
	err := s.repairer.Repair(ctx, before.Blob)

	// Repair succeeds if it stores any shard. Only the disks can tell whether all are there.
	after := s.inspect(ctx, before)
	if !after.isRedundant() && ctx.Err() == nil {
		s.log.Warn("repair failed", "hash", hexHash(after.Blob), "intact", after.intact, "error", err)
	}

	s.addToTotals(before, after)
	return after
}

// repairCanHelp reports whether a blob is not redundant, and a corrupt file could be replaced or
// another data service could take a shard. Otherwise every count would rewrite the whole store
// while one of six data services is down or full.
func (s *Scanner) repairCanHelp(blob storedBlob) bool {
	if blob.isRedundant() {
		return false
	}
	if len(blob.intact) < len(blob.files) {
		return true
	}

	usable, err := s.dataServices.Choose(blob.MaxShardSize(), 0) // 0: never fall back to full disks
	if err != nil {
		return false // the Repairer would get the same error
	}
	for _, file := range blob.files {
		if !slices.Contains(usable, file.Address) {
			usable = append(usable, file.Address)
		}
	}
	return blob.files.numSpread() < len(usable)
}

// inspect asks the data services again which files of a blob they hold, and verifies them. It
// leaves out those that do not respond.
func (s *Scanner) inspect(ctx context.Context, blob storedBlob) storedBlob {
	shardsAt := task.FanOut(blob.responding, func(address string) ([]int, error) {
		return s.dataClient.Shards(ctx, address, blob.Hash())
	})
	responding := slices.Sorted(maps.Keys(shardsAt))

	var files shardFiles
	for _, address := range responding {
		for _, number := range shardsAt[address] {
			files = append(files, inventory.Shard{Number: number, Address: address})
		}
	}

	intact, err := s.verify(ctx, blob.Blob, files, fullSpeed)
	return storedBlob{Blob: blob.Blob, files: files, intact: intact, responding: responding, unchecked: err != nil}
}

// addToTotals counts in the report what a repair has changed.
func (s *Scanner) addToTotals(before, after storedBlob) {
	wereMissing := max(after.files.numShards()-before.files.numShards(), 0)
	repaired := max(len(after.intact)-len(before.intact), 0)

	s.state.Update(func(r *status.Report) {
		r.Missing += int64(wereMissing)
		r.Repaired += int64(repaired)
	})
}
