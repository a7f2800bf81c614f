package es

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"

	"github.com/olivere/elastic/v7"

	"gostore/common/hash"
)

// An Elasticsearch node that is cut off from the others goes on answering searches from its old
// copy. Checking the node first is not enough, because the next request may reach another one. So
// the response itself must prove that it is fresh.
//
// Elasticsearch divides an index into shards, and a search reads one copy of each. We write a random
// token into one document in each shard, its marker. A copy that shows the token also has all writes
// that were acknowledged before. So a response is fresh if it has found the token in every shard.

// MarkerPrefix begins the IDs of markers, and their tokens. A marker lists its tokens where other
// documents list blobs. They are not hashes in hex, so they are never taken for blobs.
const MarkerPrefix = "marker:"

const (
	maxTokens    = 16  // a marker keeps earlier tokens, because another collector may still need its own
	markAttempts = 5   // to write a marker while other collectors write it too
	idsPerShard  = 100 // limits the search for the IDs of markers
)

// ErrStale means that a response does not prove that it is fresh.
var ErrStale = errors.New("the response may be stale: check that all Elasticsearch nodes are in the cluster")

// ReferencedNow is like Referenced, but it never misses a write that was acknowledged before the
// call. If it cannot prove that, the error wraps ErrStale. It writes to each index, so it fails
// while one refuses writes.
func (r References) ReferencedNow(ctx context.Context, hashes []hash.Hash) (BlobSet, error) {
	found := BlobSet{}
	for _, field := range r.referenceFields() {
		written, err := r.writeMarkers(ctx, field)
		if err != nil {
			return nil, err
		}
		field.markers = written

		if err := r.findInField(ctx, field, hashes, found); err != nil {
			return nil, err
		}
	}
	return found, nil
}

// markers describes the markers of an index, one in each shard.
type markers struct {
	token string
	count int
}

// writeMarkers writes a new token to each shard of an index, and makes it visible to searches.
func (r References) writeMarkers(ctx context.Context, field blobField) (markers, error) {
	ids, err := r.markerIDs(ctx, field.index)
	if err != nil {
		return markers{}, err
	}

	token := MarkerPrefix + rand.Text()
	for _, id := range ids {
		if err := r.addToken(ctx, field, id, token); err != nil {
			return markers{}, err
		}
	}

	if err := r.client.refresh(ctx, field.index); err != nil {
		return markers{}, err
	}
	return markers{token: token, count: len(ids)}, nil
}

func (f blobField) hasMarkers() bool {
	return f.markers.count > 0
}

// orMarkers returns a query that also selects the field's markers, if it has any.
func (f blobField) orMarkers(query elastic.Query) elastic.Query {
	if !f.hasMarkers() {
		return query
	}
	return elastic.NewBoolQuery().Should(query, elastic.NewTermsQuery(f.name, f.markers.token))
}

// checkMarkers returns an error if the field has markers, and a search of numShards shards has not
// found the token in each. After a split, some shards have no marker.
func (f blobField) checkMarkers(numShards, numFound int) error {
	hasAll := numShards == f.markers.count && numFound == f.markers.count
	if f.hasMarkers() && !hasAll {
		return fmt.Errorf("search %s: %w", f.index, ErrStale)
	}
	return nil
}

// addToken adds a token to the marker with this ID, and drops the oldest one if the marker is full.
func (r References) addToken(ctx context.Context, field blobField, id, token string) error {
	document := &Document{client: r.client, index: field.index, id: id}

	for range markAttempts {
		marker := map[string][]string{}
		if err := document.Load(ctx, &marker); err != nil {
			return err
		}

		tokens := slices.Insert(marker[field.name], 0, token)
		marker[field.name] = tokens[:min(len(tokens), maxTokens)]

		err := document.Save(ctx, marker)
		if !errors.Is(err, ErrConflict) {
			return err // success, or a real error
		}
	}
	return fmt.Errorf("read %s in %s: %w", id, field.index, ErrStale)
}

// markerIDs returns one ID for each shard of an index. The hash of an ID decides its shard, so
// markerIDs tries "marker:0", "marker:1", and so on. It finds the same IDs every time, so markers
// do not pile up.
func (r References) markerIDs(ctx context.Context, index string) ([]string, error) {
	shards, err := r.listShards(ctx, index, "")
	if err != nil {
		return nil, err
	}

	ids := map[indexShard]string{}
	for n := range idsPerShard * len(shards) {
		id := MarkerPrefix + strconv.Itoa(n)
		holders, err := r.listShards(ctx, index, id)
		if err != nil {
			return nil, err
		}
		if len(holders) != 1 || !slices.Contains(shards, holders[0]) {
			break // the two responses describe different indices
		}

		ids[holders[0]] = id
		if len(ids) == len(shards) {
			return slices.Collect(maps.Values(ids)), nil
		}
	}
	return nil, fmt.Errorf("list the shards of %s: %w", index, ErrStale)
}

// indexShard identifies a shard of an index.
type indexShard struct {
	Index string // the real name, not an alias
	Shard int
}

// listShards returns the shard of an index that a document's ID belongs to, or all shards if id is
// "".
func (r References) listShards(ctx context.Context, index, id string) ([]indexShard, error) {
	path := "/" + index + "/_search_shards"
	if id != "" {
		path += "?routing=" + id
	}

	var response struct{ Shards [][]indexShard }
	if err := r.client.requestJSON(ctx, http.MethodPost, path, &response); err != nil {
		return nil, convertError("list the shards of "+index, err)
	}

	var shards []indexShard
	for _, copies := range response.Shards {
		if len(copies) == 0 {
			return nil, errPartial
		}
		shards = append(shards, copies[0])
	}
	return shards, nil
}
