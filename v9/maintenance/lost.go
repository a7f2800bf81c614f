package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gostore/chapter9/es"
	"gostore/chapter9/rs"
	"gostore/common/hash"
)

const (
	// maxLost limits the lost contents in the report, and the versions of each.
	maxLost = 100
	// locatePause limits the load on data services, because the last step of a scan locates the content of every version.
	locatePause = 5 * time.Millisecond
)

// findLost looks for versions whose content has too few shards. It reads the versions, because data services cannot
// list content that has lost all shards.
func (s *scanner) findLost(ctx context.Context) error {
	return s.metadata.Each(ctx, "", func(m es.Metadata) error {
		records, err := s.metadata.Contents(ctx, m)
		for _, r := range records {
			content, err := hash.Parse(r.Hash)
			if err != nil {
				continue // this version deletes the object, or its document is damaged
			}
			o := rs.NewObject(r.Size, content)
			held, _, err := s.locator.Locate(ctx, o)
			if err := cmp.Or(err, ctx.Err()); err != nil {
				return err
			}
			if held.Known() < o.Needed() {
				s.suspectLost(ctx, r.Hash)
			}
			sleep(ctx, locatePause)
		}
		return err
	})
}

// suspectLost is checkLost while the report has room, and no data service may bring the content back.
func (s *scanner) suspectLost(ctx context.Context, content string) {
	if len(s.journal.get().Lost) < maxLost && !s.isWaiting() {
		s.checkLost(ctx, lost{Hash: content})
	}
}

// checkLost adds content to the report if versions need it and it cannot be read. Otherwise it takes the content out of
// the report. If it cannot tell, it changes nothing. The shards stay where they are.
func (s *scanner) checkLost(ctx context.Context, content lost) {
	versions, size, err := s.metadata.Needing(ctx, content.Hash, maxLost)
	if err != nil {
		return
	}
	isLost := len(versions) > 0
	if isLost {
		if isLost, err = s.isUnreadable(ctx, &content, size); err != nil {
			return
		}
	}
	content.Versions = nil
	for _, m := range versions {
		content.Versions = append(content.Versions, lostVersion{m.Name, m.Version})
	}
	s.journal.update(func(r *report) {
		if isLost && !r.hasLost(content.Hash) {
			s.log.Error("content is lost", "hash", content.Hash, "versions", fmt.Sprint(content.Versions))
		}
		r.Lost = slices.DeleteFunc(slices.Clone(r.Lost), func(l lost) bool { return l.Hash == content.Hash })
		if isLost {
			r.Lost = append(r.Lost, content)
		}
	})
}

func (r report) hasLost(content string) bool {
	return slices.ContainsFunc(r.Lost, func(l lost) bool { return l.Hash == content })
}

// isUnreadable reports whether content has too few shards, or too many corrupt ones. The second case means reading it,
// so it sets content.nextRead to keep all lost contents together below the rate.
func (s *scanner) isUnreadable(ctx context.Context, content *lost, size int64) (bool, error) {
	sum, err := hash.Parse(content.Hash)
	if err != nil {
		return false, err
	}
	o := rs.NewObject(size, sum)
	held, sure, err := s.locator.Locate(ctx, o)
	switch {
	case err != nil || !sure || s.isWaiting():
		return false, errUnsure
	case held.Known() < o.Needed():
		content.nextRead = time.Time{}
		return true, nil
	case time.Now().Before(content.nextRead):
		return true, nil
	}
	err = s.codec.Verify(ctx, o, held)
	content.nextRead = time.Now().Add(min(time.Duration(size*maxLost/s.rate), 24*60*60) * time.Second)
	return err != nil, ctx.Err()
}

func (s *scanner) isWaiting() bool {
	live, err := s.dataServices.Live()
	return err != nil || s.journal.away(live) > 0
}

var errUnsure = errors.New("a data service that may hold the content does not respond")
