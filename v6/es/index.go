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

// template describes the index. If somebody deletes the index, the next write creates it again from this template.
// Names are keywords: if they were text, a search would match single words. Fields that are not listed here are stored,
// but not indexed.
const template = `{
	"index_patterns": [%q],
	"template": {
		"settings": {"number_of_shards": 1, "auto_expand_replicas": "0-1"},
		"mappings": {
			"_meta": {"store": %q},
			"dynamic": false,
			"properties": {
				"name": {"type": "keyword"}, "version": {"type": "long"}, "size": {"type": "long"}, "hash": {"type": "keyword"}
			}
		}
	}
}`

// mapping is the part of an index's mapping that Ready checks.
type mapping struct {
	Mappings struct {
		Meta       struct{ Store string } `json:"_meta"`
		Properties map[string]struct{ Type string }
	}
}

// Ready returns nil if the index exists and has the right mapping. It creates the index if necessary.
func (c *Client) Ready(ctx context.Context) error {
	indices, err := c.mappings(ctx)
	if elastic.IsNotFound(err) {
		if err := c.createIndex(ctx, c.index, template); err != nil {
			return explained("create the index "+c.index, err)
		}
		indices, err = c.mappings(ctx)
	}
	if err != nil {
		return explained("show the index "+c.index, err)
	}
	index, found := indices[c.index]
	if !found { // c.index is an alias, and the response lists the indices behind it
		return unusable("%s is an alias: this store belongs to chapter 8 or later", c.index)
	}
	if index.Mappings.Properties["name"].Type != "keyword" {
		return unusable("index %s stores names as analysed text, not as keywords: set ES_INDEX to another name", c.index)
	}
	if c.store.Load() == nil { // the service is starting
		c.prepareUploads(ctx)
	}
	c.store.Store(fmt.Sprintf("%.200s/%s", c.index, index.Mappings.Meta.Store))
	return nil
}

// mappings returns the mapping of the index or, if its name is an alias, of the indices behind it.
func (c *Client) mappings(ctx context.Context) (indices map[string]mapping, err error) {
	request := elastic.PerformRequestOptions{Method: http.MethodGet, Path: "/" + c.index + "/_mapping"}
	answer, err := c.es.PerformRequest(ctx, request)
	if err != nil {
		return nil, err
	}
	return indices, json.Unmarshal(answer.Body, &indices)
}

// createIndex creates a template and its index, unless they exist. Several API services may call it at the same time.
// Elasticsearch creates one index after the other, and goes on when a request times out. So createIndex asks again.
func (c *Client) createIndex(ctx context.Context, name, template string) error {
	exists := func(err error) bool { return err != nil && strings.Contains(err.Error(), "already exists") }
	body := fmt.Sprintf(template, name, rand.Text())
	_, err := c.es.IndexPutIndexTemplate(name).Create(true).BodyString(body).Do(ctx)
	if err != nil && !exists(err) {
		return err
	}
	for range 3 {
		_, err = c.es.CreateIndex(name).Do(ctx)
		if late, is := errors.AsType[net.Error](err); !is || !late.Timeout() {
			break
		}
	}
	if exists(err) {
		return nil
	}
	return err
}

// Store returns the identity of the store. createIndex generates it when it creates the template.
func (c *Client) Store(ctx context.Context) (string, error) {
	if c.store.Load() == nil {
		if err := c.Ready(ctx); err != nil {
			return "", err
		}
	}
	return c.store.Load().(string), nil
}
