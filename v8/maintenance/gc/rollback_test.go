package gc

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter8/es"
	"gostore/chapter8/maintenance/status"
	"gostore/chapter8/rs"
	"gostore/common/hash"
)

// TestRollbackRemovesNothing restores an old counter. No program may remove an orphan or a version until the operator
// has accepted exactly that rollback.
func TestRollbackRemovesNothing(t *testing.T) {
	h := &history{store: newStore(1)}
	run := func(accepted int64) (status.Report, error) {
		c := h.keeping(1)
		c.counter.Accepted = accepted
		err := c.RunOnce(t.Context())
		return c.state.Get(), err
	}
	snapshot := h.counter
	_, err := run(0)
	require.NoError(t, err, "the pass fails although nothing is wrong")

	h.counter, h.versions = snapshot, numbered("x", 1, 2)
	h.add(1, expected)
	for _, accepted := range []int64{0, 0, 2} {
		got, err := run(accepted)
		require.Error(t, err, "the pass does not notice that the metadata has gone back, as c.refresh would")
		require.Contains(t, got.RolledBack, "ACCEPT_ROLLBACK=1", "the report does not say how to accept the rollback")
		require.Equal(t, 2*rs.Shards, h.count(), "an orphan is removed although the metadata has gone back")
		require.Len(t, h.versions, 2, "a version is removed although the metadata has gone back")
	}
	got, err := run(1)
	require.NoError(t, err, "the pass fails although the rollback is accepted")
	require.Empty(t, got.RolledBack, "the report still shows a rollback that is accepted")
	require.Equal(t, rs.Shards, h.count(), "the orphan stays although the rollback is accepted")

	h.counter = snapshot
	_, err = run(1)
	require.ErrorContains(t, err, "ACCEPT_ROLLBACK=2", "a forgotten setting accepts the next rollback too")
}

// restoring restores an old counter during the first removal.
type restoring struct{ *store }

func (s restoring) Remove(ctx context.Context, address, name, clock, reason string) (int64, error) {
	s.counter = savedDocument("{}")
	return s.store.Remove(ctx, address, name, clock, reason)
}

// TestRollbackDuringPass checks that the collector stops at the next partition.
func TestRollbackDuringPass(t *testing.T) {
	s := newStore(0)
	for partition := range byte(3) {
		orphan := hash.Hash{partition}
		s.shards["0"], s.removed[orphan] = append(s.shards["0"], rs.Name(orphan, 0)), es.Reference{}
	}
	c := s.collector()
	c.dataClient = restoring{s}
	require.ErrorContains(t, c.pass(t.Context()), "gone back in time")
	require.Equal(t, 2, s.count())
}
