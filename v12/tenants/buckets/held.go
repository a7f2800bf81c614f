package buckets

import (
	"context"
	"slices"
)

// A recovery may bring back a lifecycle rule that its owner has withdrawn. So it holds the rules of
// all buckets that have any. They remove nothing until the operator releases them.

// HeldRulesID is the ID of the document with the HeldRules.
const HeldRulesID = "held-rules"

// HeldRules is the content of that document.
type HeldRules struct {
	Buckets []string `json:"buckets"` // sorted
}

// HeldRules returns the sorted names of the buckets whose rules are held. Call it after loading the
// rules, because a recovery may replace the index in between.
func (s *Store) HeldRules(ctx context.Context) ([]string, error) {
	var held HeldRules
	if err := s.Metadata.Document(HeldRulesID).Load(ctx, &held); err != nil {
		return nil, err
	}
	return held.Buckets, nil
}

// HoldRules holds the rules of more buckets.
func (s *Store) HoldRules(ctx context.Context, names []string) error {
	_, err := s.changeHeld(ctx, func(held []string) []string {
		all := slices.Concat(held, names)
		slices.Sort(all)
		return slices.Compact(all)
	})
	return err
}

// ReleaseRules lets all rules run again, and returns the buckets whose rules were held.
func (s *Store) ReleaseRules(ctx context.Context) ([]string, error) {
	return s.changeHeld(ctx, func([]string) []string { return nil })
}

// changeHeld replaces the list, and returns the old one. It returns es.ErrConflict if another
// command has just changed it.
func (s *Store) changeHeld(ctx context.Context, change func(held []string) []string) ([]string, error) {
	var old HeldRules
	document := s.Metadata.Document(HeldRulesID)
	if err := document.Load(ctx, &old); err != nil {
		return nil, err
	}

	next := HeldRules{Buckets: change(old.Buckets)}
	if slices.Equal(next.Buckets, old.Buckets) {
		return old.Buckets, nil
	}
	if err := document.Save(ctx, next); err != nil {
		return nil, err
	}
	return old.Buckets, nil
}
