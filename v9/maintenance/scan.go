package main

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"
)

// maxDamaged limits the blobs with corrupt files that are saved with the report, to about 3 MB.
const maxDamaged = 20_000

var errDamaged = errors.New("too many corrupt files are not repaired: see problems in the report")

// scanner has every shard read from time to time, to find corrupt files before a client does. It only notes them. The
// next repair pass does the rest.
type scanner struct {
	*executor
	reads *throttle
}

// run scans the store whenever a scan is due, until ctx is done.
func (s *scanner) run(ctx context.Context) {
	for ctx.Err() == nil {
		err := s.runOnce(ctx)
		pause := s.scanInterval - time.Since(s.state.get().ScanBegan)
		if err != nil && ctx.Err() == nil {
			s.log.Warn("scan interrupted", "error", err)
			s.state.update(func(r *report) { r.ScanStopped = err.Error() })
			pause = min(s.scanInterval, retryPause)
		}
		sleep(ctx, pause)
	}
}

// runOnce continues an interrupted scan, or starts one if that is due.
func (s *scanner) runOnce(ctx context.Context) error {
	if last := s.state.get(); last.Cursor == "" {
		if time.Since(last.ScanBegan) < s.scanInterval {
			return nil
		}
		s.state.update(func(r *report) { r.ScanBegan, r.Cursor = time.Now(), "0" })
	}
	for next := s.state.get().Cursor; next != "g"; {
		var err error
		if next, err = s.scanPage(ctx, next); err != nil {
			return err
		}
	}
	s.state.update(func(r *report) { r.Scans, r.ScanEnded, r.Cursor, r.ScanStopped = r.Scans+1, time.Now(), "", "" })
	return nil
}

// scanPage verifies the named blobs of one page, and returns where the next one starts. A page takes minutes, so each
// has new lists. Blobs are spread evenly, so all disks read at the same time.
func (s *scanner) scanPage(ctx context.Context, from string) (next string, err error) {
	known, err := s.survey(ctx)
	if err != nil {
		return "", err
	}
	var p page
	for p, err = range blobs(ctx, s.dataClient, known.up.addresses(), from) {
		break
	}
	if err != nil {
		return "", err
	}
	named, err := s.metadata.References().Referenced(ctx, hashes(p.blobs))
	if err != nil {
		return "", err
	}
	var workers errgroup.Group
	workers.SetLimit(len(p.addresses))
	defer workers.Wait() //nolint:errcheck // they return no errors
	for i, b := range p.blobs {
		if len(s.state.get().Damaged) >= maxDamaged {
			return "", errDamaged
		}
		workers.Go(func() error {
			if named.Has(b.hash) {
				j := known.facts(b, named[b.hash].Size)
				if _, err := s.verify(ctx, j, j.Files, s.reads); err != nil && ctx.Err() == nil {
					s.log.Warn("blob could not be checked", "hash", b.hash.String(), "error", err)
					s.state.update(func(r *report) { r.Unchecked++ })
				}
			}
			return nil
		})
		if ctx.Err() != nil {
			return "", ctx.Err()
		}
		inProgress := p.blobs[max(i+1-len(p.addresses), 0)] // unless an earlier one is much larger
		s.state.update(func(r *report) { r.Cursor, r.ScanStopped = inProgress.hash.Hex(), "" })
	}
	return p.to, ctx.Err()
}
