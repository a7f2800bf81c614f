package watch

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode"
)

// s3 follows the requests, buckets and uploads of S3 clients.
type s3 struct {
	at   time.Time
	sent *s3State
}

type s3State struct {
	Operations map[string]int `json:"operations"` // number of requests since the page was opened
	Buckets    []string       `json:"buckets"`
	Uploads    []string       `json:"uploads"` // BUCKET/KEY of each multipart upload in progress
}

// allMultipart finds the versions of multipart uploads, see docs/format.md. GET /versions/ leaves them out.
const allMultipart = `{"size": 10000,
	"query": {"range": {"name": {"gte": "\u0000uploads/", "lt": "\u0000uploads0"}}}}`

// changed returns the state, or nil if it has not changed.
func (c *s3) changed(ctx context.Context, s *stream) *s3State {
	if time.Since(c.at) < time.Second {
		return nil
	}
	c.at = time.Now()
	index := s.page.cfg.Servers.URLs().Elasticsearch + "/" + s.page.cfg.Cluster.Index()
	now := &s3State{
		Operations: s.traffic.operations(), Buckets: s.page.buckets(ctx, s.client), Uploads: multipart(ctx, s.client, index),
	}
	if reflect.DeepEqual(now, c.sent) {
		return nil
	}
	c.sent = now
	return now
}

// multipart returns BUCKET/KEY of each multipart upload in progress, sorted.
func multipart(ctx context.Context, client *http.Client, index string) []string {
	type document struct {
		Name    string
		Version int64
	}
	found, _ := search[document](ctx, client, index, allMultipart) // none while Elasticsearch is down
	newest := map[string]int64{}
	for _, d := range found {
		newest[d.Name] = max(newest[d.Name], d.Version)
	}
	keys := []string{}
	for _, name := range slices.Sorted(maps.Keys(newest)) {
		if newest[name] == 1 { // a second version ends the upload
			key, _, _ := strings.Cut(strings.TrimPrefix(name, "\x00uploads/"), "\x00")
			keys = append(keys, key)
		}
	}
	return keys
}

// operations returns the number of requests for each S3 operation.
func (t *traffic) operations() map[string]int {
	t.mu.Lock()
	defer t.mu.Unlock()
	counts := map[string]int{}
	if len(t.sums) == 0 {
		return counts
	}
	for s, value := range t.sums[len(t.sums)-1].sum {
		if s.name == requests && unicode.IsUpper(rune(s.handler[0])) && value > 0 {
			counts[string(s.handler)] += int(value)
		}
	}
	return counts
}

// buckets returns the names of all buckets. One document lists them.
func (p *Page) buckets(ctx context.Context, client *http.Client) []string {
	url := p.cfg.Servers.URLs().Elasticsearch + "/" + p.cfg.Cluster.Index() + "/_doc/buckets"
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil
	}
	response, err := client.Do(request)
	if err != nil {
		return nil
	}
	defer response.Body.Close() // the rest is not needed
	var found struct {
		Source struct{ Buckets map[string]any } `json:"_source"`
	}
	if json.NewDecoder(response.Body).Decode(&found) != nil {
		return nil
	}
	return append([]string{}, slices.Sorted(maps.Keys(found.Source.Buckets))...)
}
