package gc

import (
	"context"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/chapter12/lock"
)

// history is a store with a list of versions.
type history struct {
	*store
	versions []es.Metadata // sorted by name and number
	deleted  []es.Metadata // a client deletes these right after the search
	largest  int           // the most versions that one request has removed

	confirmErr error
}

func numbered(name string, numbers ...int64) (list []es.Metadata) {
	for _, number := range numbers {
		list = append(list, es.Metadata{Name: name, Version: number})
	}
	return list
}

func has(list []es.Metadata, m es.Metadata) bool {
	return slices.ContainsFunc(list, func(b es.Metadata) bool { return b.Version == m.Version && b.Name == m.Name })
}

// keeping returns a collector with KEEP_VERSIONS=n.
func (h *history) keeping(n int64) *Collector {
	c := h.collector()
	c.metadata, c.cfg.KeepVersions = h, n
	c.references, c.uploads = h, h
	return c
}

func (h *history) Each(ctx context.Context, _ string, do func(es.Metadata) error) error {
	found := slices.Clone(h.versions)
	_, err := h.RemoveAs(ctx, lock.Actor{}, h.deleted...)
	for i := 0; i < len(found) && err == nil; i++ {
		err = do(found[i])
	}
	return err
}

func (h *history) AllExist(_ context.Context, versions []es.Metadata) (bool, error) {
	return !slices.ContainsFunc(versions, func(m es.Metadata) bool { return !has(h.versions, m) }), nil
}

func (h *history) Confirm(context.Context, string, es.Metadata) error {
	return h.confirmErr
}

func (h *history) RemoveAs(_ context.Context, _ lock.Actor, versions ...es.Metadata) (es.Refusals, error) {
	h.largest = max(h.largest, len(versions))
	h.versions = slices.DeleteFunc(h.versions, func(m es.Metadata) bool { return has(versions, m) })
	return nil, nil
}

// TestKeepCountsVersions has gaps where clients have deleted versions. A gap must not count as a version.
func TestKeepCountsVersions(t *testing.T) {
	five := numbered("a", 1, 2, 3, 4, 7)
	h := &history{store: newStore(0), versions: slices.Concat(five, numbered("b", 1, 2, 4, 6, 8, 9), numbered("c", 9))}
	require.NoError(t, h.keeping(5).RunOnce(t.Context()))
	require.Equal(t, slices.Concat(five, numbered("b", 2, 4, 6, 8, 9), numbered("c", 9)), h.versions)
}

// TestKeptVersionIsDeleted deletes one of the versions to keep during a pass. An older one must take its place, and
// other names must not wait.
func TestKeptVersionIsDeleted(t *testing.T) {
	for deleted, other := range map[int64]int64{3: 4, 4: 3} {
		h := &history{
			store:    newStore(0),
			versions: slices.Concat(numbered("a", 1, 2, 3, 4), numbered("b", 1, 2, 3)), deleted: numbered("a", deleted),
		}
		c := h.keeping(2)
		require.NoError(t, c.RunOnce(t.Context()))
		require.Equal(t, slices.Concat(numbered("a", 1, 2, other), numbered("b", 2, 3)), h.versions,
			"old versions are removed although a client has deleted a newer one")
		require.NoError(t, c.RunOnce(t.Context()))
		require.Equal(t, slices.Concat(numbered("a", 2, other), numbered("b", 2, 3)), h.versions)
	}
}

// TestKeptVersionIsNotDurable checks that a version does not make way for one that may be discarded.
func TestKeptVersionIsNotDurable(t *testing.T) {
	h := &history{store: newStore(0), versions: numbered("a", 1, 2), confirmErr: es.ErrUnreachable}
	require.ErrorIs(t, h.keeping(1).RunOnce(t.Context()), es.ErrUnreachable)
	require.Equal(t, numbered("a", 1, 2), h.versions)
}

// TestManyOldVersions checks that one pass removes all old versions of a name, with requests of limited size.
func TestManyOldVersions(t *testing.T) {
	const n = 2*batchSize + 10
	h := &history{store: newStore(0)}
	for i := range int64(n) {
		h.versions = append(h.versions, numbered("x", i+1)...)
	}
	c := h.keeping(2)
	require.NoError(t, c.RunOnce(t.Context()))
	require.Equal(t, numbered("x", n-1, n), h.versions)
	require.Equal(t, batchSize, h.largest)
	require.EqualValues(t, n-2, c.state.Get().VersionsRemoved)
}
