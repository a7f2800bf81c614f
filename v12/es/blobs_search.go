package es

import (
	"context"
	"encoding/json"
	"maps"
	"slices"

	"github.com/olivere/elastic/v7"

	"gostore/common/hash"
)

// A ReferenceTable is minutes old when a pass uses it. So before a blob is removed or called lost,
// a search for just such candidates decides.

// maxCandidates is the number of hashes in one search. Each is a clause, and Elasticsearch allows
// 1,024.
const maxCandidates = 100

// findInField adds those of the hashes to found that a field lists, without their sizes.
func (r References) findInField(ctx context.Context, field blobField, hashes []hash.Hash, found BlobSet) error {
	for batch := range slices.Chunk(hashes, maxCandidates) {
		documents, err := r.findDocuments(ctx, field, batch)
		if err != nil {
			return err
		}

		for blobHash := range documents {
			found.add(field.origin, Blob{Hash: blobHash})
		}
	}
	return nil
}

// findWithSizes is like findInField, but also reads the sizes.
func (r References) findWithSizes(ctx context.Context, field blobField, hashes []hash.Hash, found BlobSet) error {
	listed := map[hash.Hash]bool{}
	var ids []string // of one document for each listed blob

	for batch := range slices.Chunk(hashes, maxCandidates) {
		documents, err := r.findDocuments(ctx, field, batch)
		if err != nil {
			return err
		}

		for blobHash, id := range documents {
			listed[blobHash] = true
			found.add(field.origin, Blob{Hash: blobHash})
			ids = append(ids, id)
		}
	}

	// Only the lists have the sizes. The search has decided, even if a document is removed by now.
	slices.Sort(ids)
	return r.readLists(ctx, field, slices.Compact(ids), func(entry string) {
		if blob, ok := parseEntry(entry); ok && listed[blob.Hash] {
			found.add(field.origin, blob)
		}
	})
}

// findDocuments returns the ID of one document for each of the hashes that a field lists.
//
// The documents of one blob may fill a response, and hide those of the others. So findDocuments
// asks again for the hashes that it has not seen. Only a response with nothing but markers shows
// that no document lists them.
func (r References) findDocuments(
	ctx context.Context, field blobField, hashes []hash.Hash,
) (map[hash.Hash]string, error) {
	unseen := map[string]hash.Hash{}
	for _, blobHash := range hashes {
		unseen[blobHash.Hex()] = blobHash
	}

	ids := map[hash.Hash]string{}
	for len(unseen) > 0 {
		hexHashes := slices.Sorted(maps.Keys(unseen))
		found, err := r.searchHashes(ctx, field, hexHashes)
		if err != nil {
			return nil, err
		}

		numMarkers := 0
		for _, hit := range found.Hits.Hits {
			for _, name := range hit.MatchedQueries {
				if blobHash, ok := unseen[name]; ok {
					ids[blobHash] = hit.Id
					delete(unseen, name)
				} else if name == field.markers.token {
					numMarkers++
				}
			}
		}

		if len(found.Hits.Hits) == numMarkers {
			return ids, field.checkMarkers(found.Shards.Total, numMarkers)
		}
		if len(unseen) == len(hexHashes) {
			return nil, errPartial // the hits do not say what they have matched
		}
	}
	return ids, nil
}

// searchHashes returns some documents that list one of the hashes, or are markers. Each
// clause is named after its hash, so a hit says what it has matched without its list being read.
func (r References) searchHashes(
	ctx context.Context, field blobField, hexHashes []string,
) (*elastic.SearchResult, error) {
	var clauses []elastic.Query
	for _, hexHash := range hexHashes {
		clauses = append(clauses, elastic.NewPrefixQuery(field.name, hexHash).QueryName(hexHash))
	}
	if field.hasMarkers() {
		token := field.markers.token
		clauses = append(clauses, elastic.NewPrefixQuery(field.name, token).QueryName(token))
	}

	search := r.client.slow.Search(field.index).
		Query(elastic.NewBoolQuery().Should(clauses...)).
		Sort("_doc", ascending). // so that the search stops when it has enough
		FetchSource(false).
		Size(len(hexHashes) + field.markers.count)

	found, err := r.client.runSearch(ctx, search)
	if err != nil {
		return nil, err
	}
	if found.Shards == nil || found.Hits == nil {
		return nil, errPartial
	}
	return found, nil
}

// readLists calls do for the entries that some documents have in a field, or had until their
// removal.
func (r References) readLists(ctx context.Context, field blobField, ids []string, do func(string)) error {
	for batch := range slices.Chunk(ids, longLists) {
		var items []*elastic.MultiGetItem
		for _, id := range batch {
			items = append(items, elastic.NewMultiGetItem().Index(field.index).Id(id))
		}

		docs, err := multiGetWith(ctx, r.client.slow, items)
		if err != nil {
			return err
		}

		for _, doc := range docs {
			var lists struct{ Blob, Blobs, RemovedBlob, RemovedBlobs any }
			_ = json.Unmarshal(doc.Source, &lists) // a damaged document leaves the size unknown
			eachEntry([]any{lists.Blob, lists.Blobs, lists.RemovedBlob, lists.RemovedBlobs}, do)
		}
	}
	return nil
}
