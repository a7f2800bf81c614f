package uploads

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"gostore/chapter9/es"
	"gostore/common/hash"
)

// pageSize is the number of records per request.
const pageSize = 1000

// finish adds the version of a complete upload, which lists its pieces. If the received bytes have the wrong hash,
// finish ends the upload instead and returns an error.
func (u *upload) finish(ctx context.Context) error {
	if u.last.Number == 0 { // an empty object has a piece too
		if err := u.addPiece(ctx, nil); err != nil {
			return err
		}
	}
	if added, err := u.hasAdded(ctx); added || err != nil {
		return err
	}
	m, err := u.version()
	if err != nil {
		return errors.Join(err, u.add(ctx, es.Record{Ended: true}))
	}
	if m.Blobs, err = u.pieces(ctx); err != nil {
		return err
	}
	if len(m.Blobs) > 1 {
		m.Pieces = len(m.Blobs)
	}
	return u.leases.Reuse(ctx, m.Blobs, func(ctx context.Context) error { return u.create(ctx, m) })
}

// create adds version m exactly once, even if several API services call it. It first records the number that the
// version will get, and then creates the version. If the number is taken, the version there says whether this upload
// created it. If not, create records the next number.
func (u *upload) create(ctx context.Context, m es.Metadata) error {
	ctx, cancel := es.WithAddTimeout(ctx)
	defer cancel()
	unlock, err := u.leases.Writers.Lock(ctx, m.Name)
	if err != nil {
		return err
	}
	defer unlock()
	for {
		now, err := u.find(ctx, u.first.Upload) // another request may be finishing the upload too
		if err != nil {
			return err
		}
		u.last = now.last
		newest, err := u.metadata.Latest(ctx, m.Name)
		if err != nil && !errors.Is(err, es.ErrNotFound) {
			return err
		}
		if added, err := u.hasAdded(ctx); added || err != nil {
			return err
		}
		m.Version = newest.Version + 1
		err = m.CheckNumber()
		if err == nil && (u.last.Object == nil || u.last.Object.Version != m.Version) {
			err = u.add(ctx, es.Record{Object: new(m)})
		}
		if err == nil {
			err = u.metadata.Create(ctx, m)
		}
		if !errors.Is(err, es.ErrExists) {
			return err
		}
	}
}

// hasAdded reports whether the version in the last record exists, and belongs to this upload.
func (u *upload) hasAdded(ctx context.Context) (bool, error) {
	m := u.last.Object
	if m == nil {
		return false, nil
	}
	found, err := u.metadata.VersionOrTombstone(ctx, m.Name, m.Version)
	if errors.Is(err, es.ErrNotFound) {
		return false, nil
	}
	return found.Upload == m.Upload, err
}

// version returns the version to add, or an error if the received bytes do not have the announced hash.
func (u *upload) version() (es.Metadata, error) {
	if u.last.Object != nil { // an earlier request has got that far
		return *u.last.Object, nil
	}
	m := *u.first.Object
	if announced, err := hash.Parse(m.Hash); err == nil { // the client need not announce one
		if err := hash.Check(u.sum, announced); err != nil {
			return m, err
		}
	}
	m.Hash, m.Upload = hash.Hash(u.sum.Sum(nil)).String(), hash.Of([]byte(u.first.Upload)).Hex()
	return m, nil
}

// pieces returns the pieces of the object in order. It starts from the last one, because each record has the number of
// the piece before it. So it skips pieces that were merged into later ones.
func (u *upload) pieces(ctx context.Context) (list []es.Blob, err error) {
	for next := u.last.Number; next > 0; {
		var numbers []int64
		for n := max(next-pageSize, 0) + 1; n <= next; n++ {
			numbers = append(numbers, n)
		}
		page, err := u.metadata.Uploads().Records(ctx, u.first.Upload, numbers...)
		if err != nil {
			return nil, err
		}
		if len(page) < len(numbers) {
			return nil, fmt.Errorf("upload %s: %d of its records are missing", u.first.Upload, len(numbers)-len(page))
		}
		for next >= numbers[0] {
			r := page[next-numbers[0]]
			if next--; r.Piece != nil {
				list, next = append(list, r.Blob), min(r.Before, next)
			}
		}
	}
	slices.Reverse(list)
	return list, nil
}
