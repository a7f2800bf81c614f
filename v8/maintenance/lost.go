package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gostore/chapter8/es"
	"gostore/chapter8/rs"
	"gostore/common/hash"
)

const (
	// maxLost limits the lost blobs in the report, and the versions of each.
	maxLost = 100
	// locatePause limits the load on data services, because the last step of a scan locates the blobs of every version.
	locatePause = 5 * time.Millisecond
)

// findLost looks for blobs that versions name, but that have too few shards. It asks the metadata, because data
// services cannot list a blob that has lost all shards.
func (s *scanner) findLost(ctx context.Context) error {
	return s.metadata.EachBlob(ctx, func(blob es.Blob) error {
		located, _, err := s.locator.Locate(ctx, blob.Hash.Hex())
		if err == nil && located.NumShards() < rs.DataShards {
			s.suspectLost(ctx, blob.Hash.String())
		}
		sleep(ctx, locatePause)
		return cmp.Or(err, ctx.Err())
	})
}

// suspectLost reports the blob as lost if it is unreadable. It does nothing while a data service is down or the list is
// full.
func (s *scanner) suspectLost(ctx context.Context, blob string) {
	if len(s.state.get().Lost) < maxLost && !s.isWaiting() {
		s.checkLost(ctx, lost{Hash: blob})
	}
}

// checkLost adds a blob to the report if versions need it and it cannot be read. Otherwise it takes the blob out of
// the report. If it cannot tell, it changes nothing. The shards stay where they are.
func (s *scanner) checkLost(ctx context.Context, blob lost) {
	sum, _ := hash.Parse(blob.Hash) // if the report is damaged, no version needs that blob
	versions, err := s.metadata.Referrers(ctx, sum, maxLost)
	if err != nil {
		return
	}
	isLost := len(versions) > 0
	if isLost {
		if isLost, err = s.isUnreadable(ctx, &blob, sum); err != nil {
			return
		}
	}
	blob.Versions = nil
	for _, m := range versions {
		blob.Versions = append(blob.Versions, lostVersion{m.Name, m.Version})
	}
	s.state.update(func(r *report) {
		if isLost && !r.hasLost(blob.Hash) {
			s.log.Error("blob is lost", "hash", blob.Hash, "versions", fmt.Sprint(blob.Versions))
		}
		r.Lost = slices.DeleteFunc(slices.Clone(r.Lost), func(l lost) bool { return l.Hash == blob.Hash })
		if isLost {
			r.Lost = append(r.Lost, blob)
		}
	})
}

func (r report) hasLost(blob string) bool {
	return slices.ContainsFunc(r.Lost, func(l lost) bool { return l.Hash == blob })
}

// isUnreadable reports whether a blob has too few shards, or too many corrupt ones. The second case means reading it,
// so it sets blob.nextRead to keep all lost blobs together below the rate.
func (s *scanner) isUnreadable(ctx context.Context, blob *lost, sum hash.Hash) (bool, error) {
	named, err := s.metadata.Referenced(ctx, []hash.Hash{sum})
	if !named.Has(sum) {
		return false, err
	}
	size := named[sum].Size
	located, complete, err := s.locator.Locate(ctx, sum.Hex())
	switch {
	case err != nil || !complete || s.isWaiting():
		return false, errUnsure
	case located.NumShards() < rs.DataShards:
		blob.nextRead = time.Time{}
		return true, nil
	case time.Now().Before(blob.nextRead):
		return true, nil
	}
	err = s.shards.Verify(ctx, rs.NewBlob(size, sum), located)
	blob.nextRead = time.Now().Add(min(time.Duration(size*maxLost/s.rate), 24*60*60) * time.Second)
	return err != nil, ctx.Err()
}

func (s *scanner) isWaiting() bool {
	live, err := s.dataServices.Live()
	return err != nil || s.state.numDown(live) > 0
}

var errUnsure = errors.New("a data service that may hold the content does not respond")
