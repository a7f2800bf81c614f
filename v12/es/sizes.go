package es

import (
	"context"
	"errors"
	"math"
	"slices"

	"github.com/olivere/elastic/v7"
)

// maxRewritten is how many versions Rewritten asks for, in all shards together.
const maxRewritten = 5000

// NameRange is the names from From up to, but not including, End.
type NameRange struct {
	From string
	End  string
}

// query returns a query for exactly the names in the range.
func (r NameRange) query() *elastic.BoolQuery {
	wider := namesBetween(r.From, r.End)
	query := elastic.NewBoolQuery().Filter(wider)

	if wider.AtLeast != r.From { // From is too long to start a range
		query.MustNot(rangeQuery{Field: "name", AtLeast: wider.AtLeast, Below: r.From})
	}
	return query
}

// SumSizes returns the bytes of all versions in a range, except those of some names. It includes
// versions that clients no longer see, and may miss changes after the last RefreshVersions.
func (c *Client) SumSizes(ctx context.Context, names NameRange, except []string) (int64, error) {
	query := names.query()
	if len(except) > 0 {
		query.MustNot(elastic.NewTermsQueryFromStrings("name", except...))
	}

	search := c.slow.Search(c.index).
		Query(query).
		Aggregation("bytes", elastic.NewSumAggregation().Field("size")).
		Size(0)

	found, err := c.runSearch(ctx, search)
	if err != nil {
		return 0, err
	}
	sum, ok := found.Aggregations.Sum("bytes")
	if !ok || sum.Value == nil {
		return 0, errors.New("sum the sizes: the response has no sum")
	}

	// A damaged document may have any size. The limit leaves room for additions.
	const maxSum = math.MaxInt64 / 1024
	return int64(min(max(*sum.Value, 0), maxSum)), nil
}

// Rewritten returns the sorted names in a range that have got a version since a cursor, other than
// their first. Only such a version can replace another. If the cursor means nothing here, all
// writes count. It may miss changes after the last RefreshVersions.
//
// There may be too many names for one call. So it also returns the beginning of the range for which
// the list is complete.
func (s State) Rewritten(ctx context.Context, names NameRange, since Cursor) ([]string, NameRange, error) {
	var all []string
	for shard := range s.Highest {
		hits, err := s.searchRewritten(ctx, names, shard, s.checkpointIn(since, shard))
		if err != nil {
			return nil, NameRange{}, err
		}
		if len(hits) == s.rewrittenPerShard() {
			names.End = positionOf(hits[len(hits)-1]).Name + "\x00"
		}
		all = append(all, distinctNames(hits)...)
	}

	slices.Sort(all)
	numInRange, _ := slices.BinarySearch(all, names.End)
	return slices.Compact(all[:numInRange]), names, nil
}

func (s State) rewrittenPerShard() int {
	return maxRewritten / len(s.Highest) // an index has at most 1,024 shards
}

// searchRewritten returns the first versions for Rewritten in one shard, with _seq_no > after.
func (s State) searchRewritten(
	ctx context.Context, names NameRange, shard int, after int64,
) ([]*elastic.SearchHit, error) {
	isNew := rangeQuery{Field: "_seq_no", Above: after}
	isNotFirst := rangeQuery{Field: "version", Above: 1}

	search := s.client.slow.Search(s.client.index).
		Query(names.query().Filter(isNew, isNotFirst)).
		Preference(s.onlyPrimary(shard)).
		Sort("name", ascending).
		Sort("version", descending).
		StoredField("_none_"). // unpacks no document: the sort values have the name
		Size(s.rewrittenPerShard())

	found, err := s.client.runSearch(ctx, search)
	if err != nil {
		return nil, err
	}
	return found.Hits.Hits, nil
}
