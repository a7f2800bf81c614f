package journal

import (
	"context"
	"encoding/json"
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/common/embedded/elastic"
	"gostore/common/hash"
	"gostore/common/metrics"
)

// newWriter returns a writer with empty indices, and without disks.
func newWriter(t *testing.T) *Writer {
	server, err := elastic.Listen("127.0.0.1:0", t.TempDir())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Close()) })

	log := slog.New(slog.DiscardHandler)
	metadata, err := es.New(es.Config{URL: server.URL(), Index: "metadata"}, metrics.New(), log)
	require.NoError(t, err)
	t.Cleanup(metadata.Close)
	require.NoError(t, metadata.Indices().OpenSegments(t.Context()))

	return &Writer{Metadata: metadata, Log: log}
}

// TestReplacedIndexIsNoRollback checks that a recovery during a round is noticed, even though the
// counter has failed first. Otherwise the report would ask for another recovery.
func TestReplacedIndexIsNoRollback(t *testing.T) {
	w := newWriter(t)
	w.Check = func(context.Context) error { return es.ErrOutdated }
	before, err := w.Metadata.Indices().State(t.Context())
	require.NoError(t, err)
	require.ErrorIs(t, w.checkIndex(t.Context(), before, false), es.ErrOutdated)

	recovered := before.IndexMeta
	recovered.Epoch++
	require.NoError(t, w.Metadata.Indices().SetMeta(t.Context(), recovered))

	err = w.checkIndex(t.Context(), before, false)
	require.ErrorContains(t, err, "replaced")
	require.NotErrorIs(t, err, es.ErrOutdated)
}

// TestNoSegmentBeforeAdoption ends a recovery in the middle of a round: after the writer has looked
// for an index to adopt, and before it reads the index.
func TestNoSegmentBeforeAdoption(t *testing.T) {
	ctx := t.Context()
	w := newWriter(t)
	w.Raise = func(context.Context) error { return nil }

	recovery := Recovery{counter: es.Counter{Recovered: &es.Recovered{Segment: 7, Epoch: counterStep}}}
	require.NoError(t, recovery.setCounter(ctx, w.Metadata))
	index, err := w.Metadata.Indices().State(ctx)
	require.NoError(t, err)

	require.ErrorIs(t, w.checkIndex(ctx, index, true), es.ErrConflict)

	adopted := Recovery{counter: es.Counter{Value: counterStep}}
	require.NoError(t, adopted.setCounter(ctx, w.Metadata))
	require.NoError(t, w.checkIndex(ctx, index, true))
}

// TestAbandonedSegmentGetsTombstone checks that a failed round leaves no unexpected orphan.
func TestAbandonedSegmentGetsTombstone(t *testing.T) {
	w := newWriter(t)
	blob := es.Blob{Hash: hash.Of([]byte("segment")), Size: 7}

	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	w.abandon(canceled, blob)
	require.Equal(t, blob, w.unnamed, "the segment is forgotten, although it has no tombstone")

	w.abandon(t.Context(), blob)
	require.Zero(t, w.unnamed)

	var tombstone json.RawMessage
	require.NoError(t, w.Metadata.Document(unnamedPrefix+blob.Hash.Hex()).Load(t.Context(), &tombstone))
	require.NotNil(t, tombstone, "the tombstone is not written immediately")
}
