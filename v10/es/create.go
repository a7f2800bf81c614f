package es

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"

	"github.com/olivere/elastic/v7"

	"gostore/common/esreply"
)

// An index is created only once. If it is lost later, an empty one must not take its place: clients
// would be told that their objects do not exist, and Elasticsearch would refuse to restore a
// snapshot over it.
//
// So each index gets a template, which stays when the index is deleted. The template shows that the
// index has existed, and stops Elasticsearch from creating it for the next write.
//
// The durability "request" makes Elasticsearch sync each write before it responds. That is its
// default, but another program's template could change it.
const (
	indexFormat = `{
		"settings": {
			"number_of_shards": 1, "auto_expand_replicas": "0-1", "default_pipeline": "_none",
			"translog.durability": "request"
		},
		"mappings": {"_meta": {"store": %q}, "dynamic": false, "properties": %s}
	}`
	templateFormat = `{"index_patterns": [%q], "priority": 1000, "allow_auto_create": false}`
)

// OpenSearch does not know allow_auto_create. There the template sends writes through a pipeline
// that does not exist, so they fail before they can create the index. indexFormat overrides this
// setting, and a restored snapshot brings its own.
const (
	missingPipeline          = "gostore-index-is-lost"
	openSearchTemplateFormat = `{
		"index_patterns": [%q], "priority": 1000, "template": {"settings": {"default_pipeline": %q}}
	}`
)

// createAttempts limits how often a request to create an index is sent.
const createAttempts = 3

// createIndexIfNew creates an index unless it has existed before. Several services may call it at
// the same time.
func (c *Client) createIndexIfNew(ctx context.Context, name, fields string) error {
	existed, err := c.indexHasExisted(ctx, name)
	if err != nil {
		return err
	}
	if existed {
		return nil
	}

	storeID := rand.Text()
	return c.createIndex(ctx, name, fields, storeID)
}

// createIndex creates an index in which these fields are searchable, unless it exists.
func (c *Client) createIndex(ctx context.Context, name, fields, storeID string) error {
	body := fmt.Sprintf(indexFormat, storeID, fields)

	// Elasticsearch creates one index after the other, which can take longer than we wait. It goes
	// on when the request times out, so ask again.
	var err error
	for range createAttempts {
		_, err = c.es.CreateIndex(name).BodyString(body).Do(ctx)
		if !isTimeout(err) {
			break
		}
	}

	if err != nil && strings.Contains(err.Error(), "already exists") {
		return nil // another service has created it, or our earlier attempt
	}
	return err
}

func isTimeout(err error) bool {
	netErr, ok := errors.AsType[net.Error](err)
	return ok && netErr.Timeout()
}

// indexHasExisted reports whether an index was created before. Its template outlives it.
func (c *Client) indexHasExisted(ctx context.Context, name string) (bool, error) {
	_, err := c.es.IndexGetIndexTemplate(name).Do(ctx)
	if elastic.IsNotFound(err) && name == c.index {
		// A restore may have brought back only the uploads. Then the store is not new either.
		_, err = c.describeIndices(ctx, c.uploadsIndex())
	}
	if elastic.IsNotFound(err) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return true, nil
}

// checkShards returns an error if no node holds any part of an index. Writes to it would hang.
func (c *Client) checkShards(ctx context.Context, name string) error {
	var health esreply.IndexHealth
	if err := c.requestJSON(ctx, http.MethodGet, "/_cluster/health/"+name, &health); err != nil {
		return convertError("show the health of "+name, err)
	}
	return health.Check(name)
}

// prepareIndex adds the template of an index. It then waits until the index can be read, because
// another service may have just created it. A failure is only logged: a read-only cluster refuses
// the template, but can still serve objects.
func (c *Client) prepareIndex(ctx context.Context, name string) {
	const warning = "cannot prepare the index: the next start will try again"

	if err := c.putTemplate(ctx, name, name); err != nil {
		c.log.WarnContext(ctx, warning, "index", name, "error", err)
		return
	}
	if err := c.waitForIndex(ctx, name); err != nil {
		c.log.WarnContext(ctx, warning, "index", name, "error", err)
	}
}

// putTemplate stores a template that stops writes from creating an index that matches pattern.
func (c *Client) putTemplate(ctx context.Context, name, pattern string) error {
	body := fmt.Sprintf(templateFormat, pattern)
	_, err := c.es.IndexPutIndexTemplate(name).BodyString(body).Do(ctx)

	if err != nil && strings.Contains(err.Error(), "unknown field [allow_auto_create]") {
		body = fmt.Sprintf(openSearchTemplateFormat, pattern, missingPipeline)
		_, err = c.es.IndexPutIndexTemplate(name).BodyString(body).Do(ctx)
	}
	return err
}

// waitForIndex waits until an index can be read.
func (c *Client) waitForIndex(ctx context.Context, name string) error {
	// The library's ClusterHealth garbles this parameter, so build the request by hand.
	path := "/_cluster/health/" + name + "?wait_for_active_shards=1"
	_, err := c.es.PerformRequest(ctx, elastic.PerformRequestOptions{Method: http.MethodGet, Path: path})
	return err
}
