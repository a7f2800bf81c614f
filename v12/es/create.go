package es

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"

	"github.com/olivere/elastic/v7"
)

// An index is created only once. If it is lost later, an empty one must not take its place: clients would be told that
// their objects do not exist, and Elasticsearch would refuse to restore a snapshot over it.
//
// So each index gets a template, which stays when the index is deleted. The template shows that the index has existed,
// and stops Elasticsearch from creating it for the next write.
const (
	definition = `{
		"settings": {"number_of_shards": %d, "auto_expand_replicas": "0-1"},
		"mappings": {"_meta": %s, "dynamic": false, "properties": %s}
	}`
	template = `{"index_patterns": [%q], "priority": 1000, "allow_auto_create": false}`
)

// createIfNew creates an index unless it has existed before. Several services may call it at the same time.
func (c *Client) createIfNew(ctx context.Context, name, fields string) error {
	existed, err := c.hasExisted(ctx, name)
	if existed || err != nil {
		return err
	}
	return c.create(ctx, name, fields, IndexMeta{Store: rand.Text()}, 1)
}

// create creates an index unless it exists. Elasticsearch creates one index after the other, and goes on when a request
// times out. So create asks again.
func (c *Client) create(ctx context.Context, name, fields string, l IndexMeta, shards int) (err error) {
	label, _ := json.Marshal(l) // never fails
	for range 3 {
		_, err = c.es.CreateIndex(name).BodyString(fmt.Sprintf(definition, shards, label, fields)).Do(ctx)
		if late, is := errors.AsType[net.Error](err); !is || !late.Timeout() {
			break
		}
	}
	if err != nil && strings.Contains(err.Error(), "already exists") {
		return nil
	}
	return err
}

func (c *Client) hasExisted(ctx context.Context, name string) (bool, error) {
	_, err := c.es.IndexGetIndexTemplate(name).Do(ctx)
	if elastic.IsNotFound(err) && name == c.index { // a restore may have brought back only the uploads
		return c.es.IndexExists(c.uploads()).Do(ctx)
	}
	if elastic.IsNotFound(err) {
		return false, nil
	}
	return err == nil, err
}

func (c *Client) putTemplate(ctx context.Context, name, pattern string) error {
	_, err := c.es.IndexPutIndexTemplate(name).BodyString(fmt.Sprintf(template, pattern)).Do(ctx)
	return err
}

// prepare adds the template of an index. It then waits until the index can be read, because another service may have
// just created it. A failure is only logged: a read-only cluster refuses the template, but can still serve objects.
func (c *Client) prepare(ctx context.Context, name string) {
	err := c.putTemplate(ctx, name, name)
	if err == nil {
		path := "/_cluster/health/" + name + "?wait_for_active_shards=1" // ClusterHealth garbles this parameter
		_, err = c.es.PerformRequest(ctx, elastic.PerformRequestOptions{Method: http.MethodGet, Path: path})
	}
	if err != nil {
		c.log.WarnContext(ctx, "cannot prepare the index: the next start will try again", "index", name, "error", err)
	}
}
