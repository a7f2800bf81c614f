package es

import (
	"context"
	"encoding/json"

	"github.com/olivere/elastic/v7"
)

// A pass reads all references once, and then compares them with the disks: mark, then sweep. To ask
// for each page of blobs would cost the whole index each time, because an object with many pieces
// has some in every range of hashes.

// The size of a scroll's pages is fixed, and a search cannot ask how long a list is. So the
// documents that may have a long one get a scroll of their own.
const (
	shortLists = 2000 // documents in a page, if each lists one blob or a few
	longLists  = 16   // if each may list 32,768 blobs, in 2.5 MB

	// largeObject is the size from which a version may have a long list even without a summary.
	// Chapters 6 to 9 write none.
	largeObject = 256 << 20
)

// Scope says what a ReferenceTable contains.
type Scope struct {
	From string // the hashes in hex are at least From,
	To   string // and less than To

	Removed bool // also the blobs that were given up on purpose; Fresh does not cover them
	Fresh   bool // with the promise and the errors of ReferencedNow; otherwise nothing is written
}

// ReadTable reads the references in a scope. If they need too much memory, the table ends before
// scope.To. It is never incomplete within its range. Each call reads all lists of blobs, however
// narrow the scope is. Call Refresh first.
func (r References) ReadTable(ctx context.Context, scope Scope) (*ReferenceTable, error) {
	table := NewReferenceTable(scope, r.client.maxTableBlobs)
	for _, group := range documentGroups(scope) {
		if err := r.readGroup(ctx, group, scope.Fresh, table); err != nil {
			return nil, err
		}
	}

	if scope.Removed { // last, because a blob passes from a version to its tombstone
		for _, origin := range []Origin{RemovedSegment, RemovedVersion} {
			if err := r.readTombstones(ctx, origin, table); err != nil {
				return nil, err
			}
		}
	}

	table.Sort()
	return table, nil
}

// documentGroup describes the documents that one scroll reads.
type documentGroup struct {
	origin   Origin
	query    elastic.Query
	pageSize int
}

// documentGroups returns the groups in the order in which a blob passes through them: from an
// upload to a version, and from a part to the assembled object. So a blob that moves on between
// two scrolls is found by the later one.
//
// A blob also passes from a long list to a short one, if its bytes are stored again and the old
// object is removed. So the long lists are read both before and after the short ones. Only a blob
// that passes there and back while one table is read can be missed.
func documentGroups(scope Scope) []documentGroup {
	has := elastic.NewExistsQuery
	long := elastic.NewBoolQuery().Should(has("summary"), rangeQuery{Field: "size", AtLeast: largeObject})
	short := elastic.NewBoolQuery().Filter(has("blobs")).MustNot(long)

	groups := []documentGroup{
		{InUpload, has("blob"), shortLists},
		{InSegment, has("blobs"), longLists},
		{InVersion, long, longLists},
		{InVersion, short, shortLists},
		{InVersion, long, longLists},
	}
	if scope.Removed {
		groups = append(groups, documentGroup{RemovedUpload, has("removedBlob"), shortLists})
	}
	return groups
}

// readGroup adds the blobs of a group to a table. It refreshes the index first, or a blob that
// has left the previous group might not be visible in this one yet.
func (r References) readGroup(ctx context.Context, group documentGroup, fresh bool, table *ReferenceTable) error {
	field := r.fieldOf(group.origin)

	var err error
	if fresh {
		field.markers, err = r.writeMarkers(ctx, field)
	} else {
		err = r.client.refresh(ctx, field.index)
	}
	if err != nil {
		return err
	}

	search := scroll{
		index:  field.index,
		query:  field.orMarkers(group.query),
		fields: []string{field.name},
		size:   group.pageSize,
	}
	var numShards, numMarkers int
	add := func(entry string) {
		if blob, ok := parseEntry(entry); ok {
			table.Add(group.origin, blob)
		} else if entry == field.markers.token {
			numMarkers++
		}
	}

	err = r.client.eachPage(ctx, search, func(page scrollPage) error {
		numShards = max(numShards, page.Shards.Total)
		for _, hit := range page.Hits.Hits {
			eachEntry(hit.Source[field.name], add)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return field.checkMarkers(numShards, numMarkers)
}

// readTombstones is like readGroup for tombstones, which say how long their lists are.
func (r References) readTombstones(ctx context.Context, origin Origin, table *ReferenceTable) error {
	field := r.fieldOf(origin)
	if err := r.client.refresh(ctx, field.index); err != nil {
		return err
	}

	add := func(entry string) {
		if blob, ok := parseEntry(entry); ok {
			table.Add(origin, blob)
		}
	}

	query := elastic.NewExistsQuery(field.name)
	return r.eachTombstoneBatch(ctx, field.index, query, func(docs []*elastic.GetResult) error {
		for _, doc := range docs {
			var source struct{ RemovedBlobs any }
			if err := json.Unmarshal(doc.Source, &source); err != nil {
				return err
			}
			eachEntry(source.RemovedBlobs, add)
		}
		return nil
	})
}
