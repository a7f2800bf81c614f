package journal

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"gostore/chapter12/es"
	"gostore/chapter12/tenants/buckets"
)

// A lost change may have withdrawn a lifecycle rule, which would then remove objects again. So every
// recovery holds the rules that it brings back.

// holdAllRules holds the rules of the buckets in all.
func (r *Recovery) holdAllRules(ctx context.Context, store *buckets.Store, all map[string]buckets.Bucket) error {
	candidates, err := store.WithLifecycle(ctx, all)
	if err != nil {
		return err
	}

	var names []string
	for _, name := range candidates {
		var lifecycle buckets.Lifecycle
		if err := store.LifecycleOf(name, all[name]).Load(ctx, &lifecycle); err != nil {
			return err
		}
		if len(lifecycle.Rules) > 0 {
			names = append(names, name)
		}
	}
	return r.holdRules(ctx, store, names)
}

// holdRules holds the rules of some buckets, and adds them to r.Expiring.
func (r *Recovery) holdRules(ctx context.Context, store *buckets.Store, names []string) error {
	if err := store.HoldRules(ctx, names); err != nil {
		return fmt.Errorf("hold the lifecycle rules: %w", err)
	}

	r.Expiring = append(r.Expiring, names...)
	slices.Sort(r.Expiring)
	r.Expiring = slices.Compact(r.Expiring)
	return nil
}

// restoreRules brings back the document with the rules of a bucket, once they are held.
func (u *undeletion) restoreRules(ctx context.Context, change es.Change) error {
	var lifecycle buckets.Lifecycle
	if err := json.Unmarshal(change.Source, &lifecycle); err != nil {
		return fmt.Errorf("decode %q: %w", change.ID, err)
	}

	if len(lifecycle.Rules) > 0 {
		name, _, _ := strings.Cut(strings.TrimPrefix(change.ID, buckets.LifecyclePrefix), ":")
		if err := u.holdRules(ctx, u.store, []string{name}); err != nil {
			return err
		}
	}
	return u.create(ctx, change)
}

// restoreHeld brings back the list of held rules. It adds to the document, which restoreRules may
// have created meanwhile.
func (u *undeletion) restoreHeld(ctx context.Context, change es.Change) error {
	var held buckets.HeldRules
	if err := json.Unmarshal(change.Source, &held); err != nil {
		return fmt.Errorf("decode %q: %w", change.ID, err)
	}

	u.existing[change.ID] = change // so that older changes are skipped
	return u.holdRules(ctx, u.store, held.Buckets)
}
