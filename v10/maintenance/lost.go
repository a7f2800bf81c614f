package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gostore/chapter10/es"
	"gostore/chapter10/rs"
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
		hashes, err := s.metadata.Contents(ctx, m)
		for _, text := range hashes {
			content, err := hash.Parse(text)
			if err != nil {
				continue // this version deletes the object, or its document is damaged
			}
			held, _, err := s.locator.Locate(ctx, content.Hex())
			if err := cmp.Or(err, ctx.Err()); err != nil {
				return err
			}
			if held.Known() < rs.DataShards {
				s.suspectLost(ctx, text)
			}
			sleep(ctx, locatePause)
		}
		return err
	})
}

// suspectLost is checkLost while the report has room, and no data service may bring the content back.
func (s *scanner) suspectLost(ctx context.Context, content string) {
	if len(s.journal.get().Lost) < maxLost && !s.isWaiting() {
		s.checkLost(ctx, content)
	}
}

// checkLost adds content to the report if versions need it and it cannot be read. Otherwise it takes the content out of
// the report. If it cannot tell, it changes nothing. The shards stay where they are.
func (s *scanner) checkLost(ctx context.Context, content string) {
	versions, err := s.unreadable(ctx, content)
	if err != nil {
		return
	}
	found := lost{Hash: content}
	for _, m := range versions {
		found.Versions = append(found.Versions, lostVersion{m.Name, m.Version})
	}
	s.journal.update(func(r *report) {
		others := slices.DeleteFunc(slices.Clone(r.Lost), func(l lost) bool { return l.Hash == content })
		if len(versions) > 0 && len(others) == len(r.Lost) {
			s.log.Error("content is lost", "hash", content, "versions", fmt.Sprint(found.Versions))
		}
		if r.Lost = others; len(versions) > 0 {
			r.Lost = append(others, found)
		}
	})
}

// unreadable returns the versions that need this content, or none if it can be read.
func (s *scanner) unreadable(ctx context.Context, text string) ([]es.Metadata, error) {
	content, err := hash.Parse(text)
	if err != nil {
		return nil, err
	}
	versions, size, err := s.metadata.Needing(ctx, text, maxLost)
	if err != nil || len(versions) == 0 {
		return nil, err
	}
	held, sure, err := s.locator.Locate(ctx, content.Hex())
	if err != nil || !sure || s.isWaiting() {
		return nil, errUnsure
	}
	if err := s.codec.Verify(ctx, rs.NewObject(size, content), held); held.Known() >= rs.DataShards && err == nil {
		return nil, nil
	}
	return versions, ctx.Err()
}

func (s *scanner) isWaiting() bool {
	live, err := s.dataServices.Live()
	return err != nil || s.journal.away(live) > 0
}

var errUnsure = errors.New("a data service that may hold the content does not respond")
