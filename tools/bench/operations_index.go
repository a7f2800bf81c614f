package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"path"
	"time"
)

// The cheapest searches that return the names from %q up to %q in order, with or without documents.
const (
	sortedRange = `{"query": {"range": {"name": {"gte": %q, "lt": %q}}}, "size": 1001, "track_total_hits": false, ` +
		`"sort": [{"name": {"order": "asc"}}, {"version": {"order": "desc"}}]`

	documentSearch = sortedRange + `}`
	nameSearch     = sortedRange + `, "stored_fields": "_none_"}`
)

// indexCases time single requests to a chapter's index, without the store. An operation cannot be
// faster than the requests that it needs.
func indexCases() []operationCase {
	const name = "Elasticsearch"
	refresh := indexCall("POST", "_refresh", "")
	overwrite := indexCall("PUT", "_doc/bench", "{}") // as a change of the buckets does

	search := func(c *caller, query string, hits int) {
		folder := c.fullBucket() + "/"
		body := fmt.Sprintf(query, folder, folder+keyInFolder(hits))

		c.do(refresh)
		c.time(indexCall("POST", "_search", body).wantTimes(hits, `"sort"`))
	}

	return []operationCase{
		{name, "read by ID", ownOnly, func(c *caller) { c.time(indexCall("GET", "_doc/buckets?_source=false", "")) }},
		{name, "write", ownOnly, func(c *caller) { c.time(overwrite) }},
		{name, "refresh", ownOnly, func(c *caller) { c.time(refresh) }},
		{name, "refresh after a write", ownOnly, func(c *caller) {
			c.newObject(smallSize)
			c.time(refresh)
		}},
		{name, "refresh after overwriting", ownOnly, func(c *caller) {
			c.do(overwrite)
			c.time(refresh)
		}},
		{name, "search for one document", ownOnly, func(c *caller) { search(c, documentSearch, 1) }},
		{name, "search for a batch", ownOnly, func(c *caller) { search(c, documentSearch, c.batch) }},
		{name, "search for many names", ownOnly, func(c *caller) { search(c, nameSearch, c.manyKeys) }},
	}
}

// warmRefreshes is how many refreshes make a real Elasticsearch warm, at the default volume. Java
// optimizes a method after some thousand calls, and the turns of a case are far too short for that.
const warmRefreshes = 6000

// warmUpIndex writes and lists until the real Elasticsearch of a chapter is warm. A server that has
// served an earlier run needs nothing more.
func (r operationRunner) warmUpIndex(c *caller) error {
	if c.target.api == nil || !c.target.hasRealIndex() {
		return nil
	}
	r.progress.say("Elasticsearch", r.o.title(0), c.target.name)

	done, err := c.countRefreshes()
	if err != nil {
		return err
	}

	for range scaled(warmRefreshes, r.o.volume) - done {
		key := c.newName()
		c.do(s3Call("PUT", c.bucket("warm-up")+"/"+key))
		c.do(s3Call("GET", c.bucket("warm-up")+"?list-type=2&prefix="+key).want("<Contents>"))
	}
	return c.err
}

// awaitCompiler returns when Java's compiler is idle. New kinds of requests make it work again, and
// meanwhile it takes a core from whichever store has its turn.
func (r operationRunner) awaitCompiler(ctx context.Context) {
	const interval = 30 * time.Millisecond // Linux counts CPU time in steps of 10 ms

	var before float64
	for ctx.Err() == nil {
		used := r.compilerTime()
		if used <= before {
			return
		}

		before = used
		time.Sleep(interval)
	}
}

// compilerTime returns the CPU seconds of Java's compiler in all servers that are visible.
func (r operationRunner) compilerTime() (seconds float64) {
	for _, c := range r.callers {
		for _, server := range c.target.servers {
			seconds += compilerSeconds(server.pid())
		}
	}
	return seconds
}

// countRefreshes returns how often the target's node has refreshed any index since its start.
func (c *caller) countRefreshes() (int64, error) {
	server, _ := path.Split(c.target.metadata)
	request, err := http.NewRequestWithContext(c.ctx, http.MethodGet, server+"_nodes/_local/stats/indices/refresh", nil)
	if err != nil {
		return 0, err
	}

	answer, err := (&storeClient{http: c.http}).do(request)
	if err != nil {
		return 0, err
	}
	defer answer.Body.Close() // only read

	var stats struct {
		Nodes map[string]struct {
			Indices struct{ Refresh struct{ Total int64 } }
		}
	}
	if err := json.NewDecoder(answer.Body).Decode(&stats); err != nil {
		return 0, err
	}

	var total int64
	for _, node := range stats.Nodes { // only one
		total += node.Indices.Refresh.Total
	}
	return total, nil
}
