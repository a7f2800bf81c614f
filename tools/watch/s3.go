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

// uploadsPrefix is the prefix of the names of multipart uploads, see docs/format.md.
const uploadsPrefix = ".uploads/"

// changed returns the state, or nil if it has not changed.
func (c *s3) changed(ctx context.Context, s *stream) *s3State {
	if time.Since(c.at) < time.Second {
		return nil
	}
	c.at = time.Now()
	now := &s3State{Operations: s.traffic.operations(), Buckets: s.page.buckets(ctx, s.client), Uploads: []string{}}
	if s.objects.now != nil {
		for _, o := range s.objects.now.Objects {
			name, is := strings.CutPrefix(o.Name, uploadsPrefix)
			if is && len(o.Versions) == 1 { // a second version ends the upload
				name, _, _ = strings.Cut(name, "\x01")
				now.Uploads = append(now.Uploads, name)
			}
		}
	}
	if reflect.DeepEqual(now, c.sent) {
		return nil
	}
	c.sent = now
	return now
}

// operations returns the number of requests for each S3 operation.
func (t *traffic) operations() map[string]int {
	t.mu.Lock()
	defer t.mu.Unlock()
	counts := map[string]int{}
	if len(t.sums) == 0 {
		return counts
	}
	for series, value := range t.sums[len(t.sums)-1].sum {
		name, _, _ := strings.Cut(strings.TrimPrefix(series, handlers), `"`)
		if strings.HasPrefix(series, handlers) && unicode.IsUpper(rune(name[0])) && value > 0 {
			counts[name] += int(value)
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
