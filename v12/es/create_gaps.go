package es

import (
	"context"
	"errors"
	"net/http"

	"github.com/olivere/elastic/v7"
)

// A writer may see version 7 on a primary that is cut off, and create version 8 on the replica that
// takes over without version 7. Latest would stop at that gap, and miss version 8. So the request
// that creates a version also tries to create a tombstone for the number before it. Normally that
// number is in use, and Elasticsearch refuses the tombstone.

// maxGap is the number of discarded versions in a row that a writer replaces with tombstones. An API
// service writes only one version of a name at a time, so a gap is short.
const maxGap = 100

// errGap means that even the lowest number that createAfter has tried was missing.
var errGap = errors.New("earlier versions are missing")

// createAfter creates a version, and tombstones for those of the depth numbers before it that are
// missing, with one request. It returns errGap or an error of the library. The error is a conflict
// only if the version exists, and the numbers before it do too.
func (c *Client) createAfter(ctx context.Context, doc document, depth int64) error {
	// The journal's index may begin at any number, and a recovery fills its gaps itself.
	if doc.Version <= 1 || c.role == trustsIndex {
		_, err := c.es.Index().Index(c.index).Id(doc.id()).OpType("create").BodyJson(doc).Do(ctx)
		return err
	}

	bulk := c.es.Bulk().Index(c.index)
	lowest := max(doc.Version-depth, 1)
	for number := lowest; number < doc.Version; number++ {
		filler := tombstone{Version: number, Removed: true, Added: Gap}
		bulk.Add(elastic.NewBulkCreateRequest().Id(versionID(doc.Name, number)).Doc(filler))
	}
	bulk.Add(elastic.NewBulkCreateRequest().Id(doc.id()).Doc(doc))
	count := bulk.NumberOfActions()

	response, err := bulk.Do(ctx)
	if err != nil {
		return err
	}
	items := response.Created()
	if len(items) != count {
		return errPartial
	}

	for _, filler := range items[:count-1] {
		if err := itemError(filler); err != nil && !elastic.IsConflict(err) {
			return err
		}
	}
	if lowest > 1 && items[0].Status == http.StatusCreated {
		return errGap
	}
	return itemError(items[count-1])
}

// itemError returns the error of one write in a bulk request, or nil.
func itemError(item *elastic.BulkResponseItem) error {
	if item.Error == nil {
		return nil
	}
	return &elastic.Error{Status: item.Status, Details: item.Error}
}
