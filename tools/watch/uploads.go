package watch

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	uploadsInterval = time.Second // a search finds a document after about a second
	maxUploads      = 50          // to show

	// allRecords asks for enough records for a store that somebody watches.
	allRecords = `{"size": 10000, "query": {"exists": {"field": "upload"}}}`
)

// upload is an upload in progress, as HEAD would describe it.
type upload struct {
	ID     string `json:"id"`
	Name   string `json:"name"`
	Size   int64  `json:"size"`
	Offset int64  `json:"offset"`
}

// record is one step of an upload, see docs/format.md.
type record struct {
	Upload string
	Number int64
	Offset int64  // of a piece
	Blob   string // of a piece, as HEX:SIZE
	Ended  bool
	Object *struct { // in the first record, and in the one before the version is added
		Name string
		Size int64
	}
}

// uploads reads the uploads in progress from Elasticsearch. A HEAD would wait for the client's PATCH.
type uploads struct {
	at   time.Time
	sent []upload
}

// changed returns the uploads, or nil if they have not changed.
func (u *uploads) changed(ctx context.Context, s *stream) []upload {
	if time.Since(u.at) < uploadsInterval {
		return nil
	}
	u.at = time.Now()
	index := s.page.cfg.Servers.URLs().Elasticsearch + "/" + s.page.cfg.Cluster.Index() + "-uploads"
	records, err := search[record](ctx, s.client, index, allRecords)
	if err != nil {
		return nil
	}
	now := underWay(records)
	if reflect.DeepEqual(now, u.sent) {
		return nil
	}
	u.sent = now
	return now
}

// search returns the documents that a query finds. There are none if the index does not exist yet.
func search[T any](ctx context.Context, client *http.Client, index, query string) (documents []T, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, index+"/_search", strings.NewReader(query))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close() // the rest is not needed
	var found struct {
		Hits struct {
			Hits []struct {
				Source T `json:"_source"`
			}
		}
	}
	err = json.NewDecoder(response.Body).Decode(&found)
	for _, hit := range found.Hits.Hits {
		documents = append(documents, hit.Source)
	}
	return documents, err
}

// underWay returns the uploads that are not complete, sorted by ID.
func underWay(records []record) []upload {
	begun, last := map[string]record{}, map[string]record{}
	for _, r := range records {
		if r.Number == 0 && r.Object != nil {
			begun[r.Upload] = r
		}
		if r.Number >= last[r.Upload].Number {
			last[r.Upload] = r
		}
	}
	found := []upload{}
	for id, r := range last {
		first, known := begun[id]
		if known && !r.Ended && (r.Number == 0 || r.Object == nil) {
			_, digits, _ := strings.Cut(r.Blob, ":")
			size, _ := strconv.ParseInt(digits, 10, 64) // 0 in the first record
			found = append(found, upload{id, first.Object.Name, first.Object.Size, r.Offset + size})
		}
	}
	slices.SortFunc(found, func(a, b upload) int { return cmp.Compare(a.ID, b.ID) })
	return found[:min(len(found), maxUploads)]
}
