package es_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/common/hash"
)

// numbered returns the versions from first to last of an object.
func numbered(name string, first, last int64) (list []es.Metadata) {
	for version := first; version <= last; version++ {
		list = append(list, es.Metadata{Name: name, Version: version})
	}
	return list
}

// TestTombstone checks what remains of a removed version. Its number must stay in use.
func TestTombstone(t *testing.T) {
	s, ctx := newServer(t), t.Context()
	var log strings.Builder
	c, other := clientWithLog(t, es.Config{URL: s.url, Index: s.index}, &log), s.client(t)
	m := es.Metadata{Name: "x", Version: 1, Size: 1, Hash: whole("x", "h").Hash, Upload: "u", Meta: map[string]string{"Color": "red"}}
	addVersion(t, c, m)
	addVersion(t, c, es.Metadata{Name: "x"})
	require.NoError(t, other.RemoveVersions(ctx))
	before := time.Now().Add(-time.Millisecond)
	require.NoError(t, other.RemoveVersions(ctx, listVersions(t, c, "x")...))
	require.Regexp(t, `"_source":{"version":1,"removed":true,"upload":"u","removedTime":\d+,`+
		`"removedBlobs":\["`+blobOf("h").Hash.Hex()+`:1"\],"removedAt":`, s.send(t, http.MethodGet, "/@/_doc/x_1", ""))
	require.Regexp(t, `"_source":{"version":2,"removed":true,"removedTime":\d+}`, s.send(t, http.MethodGet, "/@/_doc/x_2", ""))
	tombstone, err := c.VersionOrTombstone(ctx, "x", 1)
	require.NoError(t, err)
	require.Equal(t, es.Metadata{Version: 1, Removed: true, Upload: "u", RemovedTime: tombstone.RemovedTime}, tombstone)
	require.False(t, tombstone.WasRemovedBy(before))
	require.True(t, tombstone.WasRemovedBy(time.Now()))
	require.ErrorIs(t, errorOf(c.Version(ctx, "x", 1)), es.ErrNotFound)
	require.Empty(t, listVersions(t, c, ""))
	require.NotContains(t, log.String(), "not a version")
	require.Empty(t, named(t, c, "h"))
	require.ErrorIs(t, c.Create(ctx, m), es.ErrExists)
	require.EqualValues(t, 3, addVersion(t, other, m))
	require.Len(t, named(t, c, "h"), 1)
}

// TestRelease checks that a released record explains its blob instead of protecting it, until it is removed.
func TestRelease(t *testing.T) {
	c, ctx := newServer(t).client(t), t.Context()
	addRecords(t, c, "u", es.Record{Blob: blobOf("a")}, es.Record{Blob: blobOf("b")})
	require.Equal(t, sizesOf("a", "b"), named(t, c, "a", "b"))
	var records []es.Record
	require.NoError(t, c.Uploads().EachRecord(ctx, func(page []es.Record) error { records = page; return nil }))
	require.NoError(t, c.Uploads().Release(ctx, records[:1]))
	require.Equal(t, sizesOf("a"), named(t, c, "a", "b"))
	require.Equal(t, sizesOf("b"), removed(t, c, "a", "b"))

	require.NoError(t, c.Uploads().RemoveRecords(ctx, records[2:]))
	_, _, err := c.Uploads().FirstAndLast(ctx, "u")
	require.ErrorIs(t, err, es.ErrNotFound, "an upload without record 0")
	require.NoError(t, c.Uploads().RemoveRecords(ctx, records))
	require.Empty(t, named(t, c, "a", "b"))
	require.Empty(t, removed(t, c, "a", "b"))
}

func removed(t *testing.T, c *es.Client, contents ...string) map[hash.Hash]int64 {
	t.Helper()
	require.NoError(t, c.References().Refresh(t.Context()))
	found, err := c.References().Removed(t.Context(), hashesOf(contents...))
	require.NoError(t, err)

	_, inTable := tableOf(t, c.References(), es.Scope{From: "0", To: "g", Removed: true})
	for _, blobHash := range hashesOf(contents...) {
		if reference, ok := found[blobHash]; ok {
			reference.Size = inTable[blobHash].Size // a search reads no sizes
			found[blobHash] = reference
		}
		require.Equal(t, found.Has(blobHash), inTable.Has(blobHash))
		require.Equal(t, found[blobHash], inTable[blobHash])
	}
	return sizesIn(found)
}

// TestMaintenanceOfLostIndex loses one index after the other. If a lost index looked empty, maintenance would take all
// content for orphans.
func TestMaintenanceOfLostIndex(t *testing.T) {
	s, ctx := newServer(t), t.Context()
	c := s.client(t)
	require.NoError(t, c.Indices().OpenSegments(ctx))
	s.send(t, http.MethodDelete, "/@-uploads", "")
	requireUnavailable(t, c.Uploads().Release(ctx, []es.Record{{Upload: "u"}}), lostAdvice)
	requireUnavailable(t, c.References().Refresh(ctx), lostAdvice)
	requireUnavailable(t, errorOf(c.References().Referenced(ctx, hashesOf("h"))), lostAdvice)
	s.send(t, http.MethodDelete, "/@", "")
	requireUnavailable(t, c.RemoveVersions(ctx, numbered("x", 1, 2)...), lostAdvice)
	requireUnavailable(t, errorOf(c.References().Removed(ctx, hashesOf("h"))), lostAdvice)
	requireUnavailable(t, errorOf(c.References().ReadTable(ctx, everything())), lostAdvice)
	requireUnavailable(t, errorOf(c.AllExist(ctx, numbered("x", 1, 2))), lostAdvice)
	requireUnavailable(t, errorOf(c.References().Referrers(ctx, hash.Hash{}, 1)), lostAdvice)
	s.send(t, http.MethodDelete, "/@-journal", "") // the journal fills this one again
	require.JSONEq(t, "{}", s.send(t, http.MethodGet, "/@*", ""))
}

// TestTombstoneListsItsBlobs checks that a tombstone explains the pieces of its version, even if the
// version is removed twice. A tombstone without a list must not look like a version without pieces.
func TestTombstoneListsItsBlobs(t *testing.T) {
	s, ctx := newServer(t), t.Context()
	c, large := s.client(t), inPieces("large", "a", "b")
	addVersion(t, c, large)
	version := listVersions(t, c, "")[0]

	require.NoError(t, c.RemoveVersions(ctx, version))
	require.NoError(t, c.RemoveVersions(ctx, version), "once more")
	require.Equal(t, sizesOf("a", "b"), removed(t, c, "a", "b", "unknown"))
	require.Contains(t, s.send(t, http.MethodGet, "/@/_doc/large_1", ""), `"removedPieces":2`)
	requireBlobs(t, c, version, large.Blobs...) // for a GET that has just found the version

	s.send(t, http.MethodPut, "/@/_doc/large_1", `{"version":1,"removed":true}`)
	requireUnavailable(t, errorOf(c.Blobs(ctx, version)), "removed meanwhile")
	require.NoError(t, c.RemoveVersions(ctx, version), "without a list")
}

// TestDropLists checks that a tombstone explains the blobs of its version, until it is old and none of them is left.
func TestDropLists(t *testing.T) {
	s, ctx := newServer(t), t.Context()
	c, large := s.client(t), inPieces("large", "a", "b")
	large.Upload = "u"
	addVersion(t, c, large)
	s.createVersions(t, "x", whole("x", "").Hash, 300)
	versions := listVersions(t, c, "")
	require.NoError(t, c.RemoveVersions(ctx, versions...))

	later := time.Now().Add(time.Hour)
	require.NoError(t, c.References().Refresh(ctx))
	require.NoError(t, c.References().DropLists(ctx, time.Now().Add(-time.Hour), keeping()))
	require.Equal(t, sizesOf("a", "b", ""), removed(t, c, "a", "b", "", "unknown"))
	require.NoError(t, c.References().DropLists(ctx, later, keeping("b")))
	require.Equal(t, sizesOf("a", "b"), removed(t, c, "a", "b", ""))
	require.NoError(t, c.References().DropLists(ctx, later, keeping()))
	require.Regexp(t, `"_source":{"version":1,"removed":true,"upload":"u","removedTime":\d+}`,
		s.send(t, http.MethodGet, "/@/_doc/large_1", ""))
	requireUnavailable(t, errorOf(c.Blobs(ctx, versions[0])), "removed meanwhile")
	require.NoError(t, c.RemoveVersions(ctx, versions[0]), "without a list")
}

// TestExist checks that maintenance notices a removal by another process without a refresh.
func TestExist(t *testing.T) {
	s := newServer(t)
	c := s.client(t)
	s.createVersions(t, "x", "h", 300)
	exist := func(first, last int64) bool {
		found, err := c.AllExist(t.Context(), numbered("x", first, last))
		require.NoError(t, err)
		return found
	}
	require.True(t, exist(1, 300))
	require.False(t, exist(300, 301))
	require.NoError(t, s.client(t).RemoveVersions(t.Context(), numbered("x", 299, 299)...))
	require.False(t, exist(1, 300))
	require.True(t, exist(1, 298))
}
