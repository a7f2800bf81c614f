package journal

import (
	"context"
	"errors"
	"slices"

	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/es"
)

// maxLosses limits the memory for Recovery.Losses. Further losses go to the log.
const maxLosses = 10_000

// Loss is a version that a recovery knows of, but that clients do not get back.
type Loss struct {
	Name    string `json:"name"`
	Version int64  `json:"version"`
	Hash    string `json:"hash"` // empty if the version deletes the object
	Why     string `json:"why"`
}

// noteLoss tells the operator about a version.
func (r *Recovery) noteLoss(version es.Metadata, why string) {
	if len(r.Losses) == maxLosses {
		r.MoreLosses++
		r.options.Log.Warn(why, "name", version.Name, "version", version.Version, "hash", version.Hash)
		return
	}

	r.Losses = append(r.Losses, Loss{Name: version.Name, Version: version.Version, Hash: version.Hash, Why: why})
}

// leaveOut notes the loss of a version of the old index, unless an earlier recovery has added it
// again under another number.
func (r *Recovery) leaveOut(ctx context.Context, staging *es.Client, version es.Metadata) error {
	isSafe, err := hasCopy(ctx, staging, version)
	if err != nil {
		return err
	}

	if !isSafe {
		r.noteLoss(version, "left out, because the store has gone on without it; only the old index has it")
	}
	return nil
}

// hasCopy reports whether an index has a version of another index, under any number.
func hasCopy(ctx context.Context, index *es.Client, version es.Metadata) (bool, error) {
	isSame := func(other es.Metadata) bool {
		return other.Added == version.Added && other.Hash == version.Hash
	}

	_, _, err := index.NewestFunc(ctx, version.Name, isSame) // only its existence matters
	if errors.Is(err, es.ErrNotFound) || errors.Is(err, es.ErrDamaged) {
		return false, nil
	}
	return err == nil, err
}

// checkEnd looks for signs that the journal does not end where the recovery has found its end. It
// sets r.MovedOn and r.Silent. Call it before maintenance can adopt the new index.
func (r *Recovery) checkEnd(ctx context.Context, staging *es.Client) error {
	pointers, err := r.disks.readPointers(ctx)
	if err != nil {
		return err
	}
	counters, err := r.disks.readCounters(ctx)
	if err != nil {
		return err
	}

	var saved struct{ Changes []placement.Change }
	if err := staging.Document("map").Load(ctx, &saved); err != nil {
		return err
	}

	// A disk may have another address by now than in the map.
	pointersByID := map[string]Head{}
	for address, head := range pointers {
		pointersByID[r.disks.dataServices.Last(address).ID] = head
	}

	r.MovedOn = r.isBehind(pointers, counters)
	r.Silent = silentMembers(placement.NewMap(saved.Changes).Members(), pointersByID)
	return nil
}

// isBehind reports whether two data services have a newer pointer, or a higher counter, than the
// recovery has found at its start.
func (r *Recovery) isBehind(pointers map[string]Head, counters map[string]int64) bool {
	numbers := map[string]int64{}
	for address, head := range pointers {
		numbers[address] = head.Number
	}

	hasNewSegment := es.ConfirmedCounter(numbers) > r.counter.Recovered.Segment
	return hasNewSegment || es.ConfirmedCounter(counters) > r.counter.Value
}

// silentMembers returns the last known addresses of the members from which no pointer has come. It
// returns none if they are fewer than the quorum, because another one then has the newest pointer.
func silentMembers(members []placement.Change, pointersByID map[string]Head) []string {
	var silent []string
	for _, member := range members {
		if pointersByID[member.ID].Number == 0 {
			silent = append(silent, member.Address)
		}
	}
	if len(silent) < quorum {
		return nil
	}

	slices.Sort(silent)
	return silent
}
