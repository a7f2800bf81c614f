package es

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"

	"github.com/olivere/elastic/v7"

	"gostore/chapter12/format"
)

// A program before release 1.1.1 checks the index only now and then. If it has slept through an
// upgrade, it would go on writing, and could remove a locked version. Only Elasticsearch can stop it:
// the indices of an upgraded store send each write through a pipeline that does not exist, unless the
// request skips it. Elasticsearch puts the name into its error. Deletions pass no pipeline, but the
// store deletes only the records of uploads that have ended.
const fencePipeline = "the-store-is-upgraded-to-release-2"

// Upgrade gives the store the current format. It changes no document, and sets the number last, so it
// can be interrupted and called again. The client needs Config.Upgrades.
func (ix Indices) Upgrade(ctx context.Context) error {
	if err := ix.PrepareUpgrade(ctx); err != nil {
		return err
	}

	state, err := ix.State(ctx)
	if err != nil {
		return err
	}
	if state.Outdated {
		return ErrOutdated
	}

	// Use the real name, so that an index which has replaced this one keeps its own label.
	state.Format = format.Current
	return state.client.Indices().SetMeta(ctx, state.IndexMeta)
}

// PrepareUpgrade is Upgrade without setting the number. It stops the writes of earlier releases, and
// adds the searchable fields that a store of chapter 11 lacks. It creates no index.
func (ix Indices) PrepareUpgrade(ctx context.Context) error {
	c := ix.client
	for _, index := range []struct{ name, fields string }{
		{c.uploadsIndex(), recordFields},
		{c.maintenanceIndex(), noFields},
		{c.segmentsIndex(), versionFields},
		{c.index, versionFields},
	} {
		err := c.upgradeIndex(ctx, index.name, index.fields)
		if err != nil && !elastic.IsNotFound(err) {
			return convertError("upgrade the index "+index.name, err)
		}
	}
	return nil
}

func (c *Client) upgradeIndex(ctx context.Context, name, fields string) error {
	indices, err := c.describeIndices(ctx, name)
	if err != nil {
		return err
	}
	if err := c.addFence(ctx, name); err != nil {
		return err
	}
	c.prepareIndex(ctx, name) // the template of an earlier release does not stop our writes on OpenSearch

	for _, info := range indices {
		if info.Mappings.Dynamic == nil {
			return nil // a write has created it, with guessed types that ours may contradict
		}
	}

	mapping := map[string]any{"properties": json.RawMessage(fields)} // those that it has do no harm
	_, err = c.es.PutMapping().Index(name).BodyJson(mapping).Do(ctx)
	return err
}

// addFence makes an index refuse the writes of earlier releases.
func (c *Client) addFence(ctx context.Context, name string) error {
	settings := map[string]any{"index.default_pipeline": fencePipeline}
	_, err := c.es.IndexPutSettings(name).BodyJson(settings).Do(ctx)
	return err
}

// skipDefaultPipeline lets a request pass fencePipeline, if it writes documents.
func skipDefaultPipeline(r *http.Request) {
	segments := strings.Split(r.URL.EscapedPath(), "/")
	hasDocuments := slices.Contains(segments, "_doc") || slices.Contains(segments, "_bulk")
	if !hasDocuments || isRead(r) {
		return
	}

	query := r.URL.Query()
	query.Set("pipeline", "_none")
	r.URL.RawQuery = query.Encode()
}
