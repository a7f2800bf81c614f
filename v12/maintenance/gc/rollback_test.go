package gc

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/chapter12/health/status"
	"gostore/chapter12/rs"
	"gostore/common/hash"
)

// TestRollbackRemovesNothing restores an old counter. No program may remove an orphan or a version until a recovery
// has raised it.
func TestRollbackRemovesNothing(t *testing.T) {
	h := &history{store: newStore(1)}
	run := func() (status.Report, error) {
		c := h.keeping(1)
		err := c.RunOnce(t.Context())
		return c.state.Get(), err
	}
	snapshot := h.counter
	_, err := run()
	require.NoError(t, err, "the pass fails although nothing is wrong")

	h.counter, h.versions = snapshot, numbered("x", 1, 2)
	h.add(1, expected)
	for range 2 {
		got, err := run()
		require.Error(t, err, "the pass does not notice that the metadata has gone back, as c.refresh would")
		require.Contains(t, got.RolledBack, "gostore-admin recover")
		require.Equal(t, 2*rs.Shards, h.count(), "an orphan is removed although the metadata has gone back")
		require.Len(t, h.versions, 2, "a version is removed although the metadata has gone back")
	}
	h.counter = savedDocument(`{"counter":1001}`)
	got, err := run()
	require.NoError(t, err)
	require.Empty(t, got.RolledBack)
	require.Equal(t, rs.Shards, h.count())
}

// counterDocument stands for es.CounterDocument.
type counterDocument struct{ saved *savedDocument }

func (d counterDocument) Load(ctx context.Context) (es.Counter, error) {
	var counter es.Counter
	err := d.saved.Load(ctx, &counter)
	return counter, err
}

func (d counterDocument) Save(ctx context.Context, counter es.Counter) error {
	return d.saved.Save(ctx, counter)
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
