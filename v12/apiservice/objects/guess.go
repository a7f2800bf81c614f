package objects

import (
	"context"
	"fmt"
	"io"

	"golang.org/x/sync/singleflight"

	"gostore/chapter12/blobs/erasure"
	"gostore/chapter12/es"
	"gostore/chapter12/internal/cache"
	"gostore/chapter12/rs"
	"gostore/common/hash"
)

// Clients download a large object in many ranges. So GETs remember what they have learned: the list
// of an object's pieces, and the table of each blob. Nothing else uses these guesses. A wrong one
// costs a GET some time, but would make a copy or a repair store something wrong.

// guesses is what GETs remember. It is safe for concurrent use.
type guesses struct {
	tables *erasure.Tables
	lists  *cache.Cache[string, []es.Blob] // by listKey

	fetchList func(context.Context, es.Metadata) ([]es.Blob, error)
	fetches   singleflight.Group
}

// newGuesses returns guesses that take at most limit bytes.
func newGuesses(limit int64, fetchList func(context.Context, es.Metadata) ([]es.Blob, error)) *guesses {
	forTables := limit / 4
	return &guesses{
		tables:    cache.New[rs.Blob, *rs.Table](forTables),
		lists:     cache.New[string, []es.Blob](limit - forTables),
		fetchList: fetchList,
	}
}

// openForGet is like OpenRange, but uses the guesses.
func (s *Service) openForGet(ctx context.Context, version es.Metadata, from, to int64) (io.ReadCloser, error) {
	if isSmall(version) { // sendSmall has already tried the homes
		return s.OpenRange(ctx, version, from, to)
	}

	openAtHome := func(ctx context.Context, blob rs.Blob, from, to int64) (io.ReadCloser, error) {
		return s.blobs.OpenAtHome(ctx, blob, s.guesses.tables, from, to)
	}
	guessing := opener{listPieces: s.guesses.list, openBlob: openAtHome}
	return guessing.openRange(ctx, version, from, to)
}

// list returns the pieces of a version. The caller must not change them. Concurrent calls for one
// version share a request.
func (g *guesses) list(ctx context.Context, version es.Metadata) ([]es.Blob, error) {
	const entrySize = 40 // bytes of an es.Blob
	key := listKey(version)

	result, err, _ := g.fetches.Do(key, func() (any, error) { // _ says whether it was shared
		if pieces, ok := g.lists.Get(key); ok {
			return pieces, nil
		}

		// Other clients may be waiting, even if this one leaves. The request has its own timeout.
		pieces, err := g.fetchList(context.WithoutCancel(ctx), version)
		if err != nil {
			return nil, err
		}

		g.lists.Add(key, pieces, int64(cap(pieces))*entrySize)
		return pieces, nil
	})
	if err != nil {
		return nil, err
	}
	return result.([]es.Blob), nil
}

// forgetList drops the list of a version. It may be damaged, and an operator may correct it.
func (g *guesses) forgetList(version es.Metadata) {
	g.lists.Remove(listKey(version))
}

// listKey identifies a version. Its name and number are not enough: after a recovery, another
// version may get them. Even the same content may then be cut into other pieces.
func listKey(v es.Metadata) string {
	identity := fmt.Appendf(nil, "%q %d %d %q %q %d %d", v.Name, v.Version, v.Added, v.Upload, v.Hash, v.Size, v.Pieces)
	return hash.Of(identity).Hex() // short, whatever the name's length
}
