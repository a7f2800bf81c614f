package es

import (
	"context"
	"encoding/json"

	"github.com/olivere/elastic/v7"
)

// EachOpen calls do for each upload that has stored bytes and has not ended, with the name of its
// object. It may miss changes after the last Refresh.
//
// Records stay for a day, but the next pass releases the pieces of an upload that has ended. So
// EachOpen reads only the records that still have a piece.
func (u Uploads) EachOpen(ctx context.Context, do func(name string, stored int64)) error {
	hasPiece := rangeQuery{Field: "blob", AtLeast: "0", Below: "g"} // a hash in hex, not a marker

	var current string // the records of an upload arrive from its last one back to its first
	return u.eachMatchingRecord(ctx, hasPiece, func(records []Record) error {
		var lastPieces []Record
		for _, record := range records {
			if record.Upload != current && record.Piece != nil {
				lastPieces = append(lastPieces, record)
				current = record.Upload
			}
		}
		return u.eachOpenAmong(ctx, lastPieces, do)
	})
}

// eachOpenAmong does the work of EachOpen for some uploads, given the last piece of each. An upload's
// first record has its name, and the one after its last piece says whether it has ended.
func (u Uploads) eachOpenAmong(ctx context.Context, lastPieces []Record, do func(string, int64)) error {
	var items []*elastic.MultiGetItem
	for _, last := range lastPieces {
		for _, number := range []int64{0, last.Number + 1} {
			item := elastic.NewMultiGetItem().Index(u.client.uploadsIndex()).Id(recordID(last.Upload, number))
			items = append(items, item)
		}
	}

	docs, err := u.client.multiGet(ctx, items)
	if err != nil {
		return err
	}
	byID := map[string]Record{}
	for _, doc := range docs {
		var record Record
		_ = json.Unmarshal(doc.Source, &record) // a damaged document must not hide the others
		byID[doc.Id] = record
	}

	for _, last := range lastPieces {
		first := byID[recordID(last.Upload, 0)]
		next, hasNext := byID[recordID(last.Upload, last.Number+1)]

		hasEnded := hasNext && next.Blob == Blob{}
		if first.Object != nil && !hasEnded {
			do(first.Object.Name, last.Offset+last.Blob.Size)
		}
	}
	return nil
}
