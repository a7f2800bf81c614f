package main

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"gostore/common/hash"
	"gostore/tools/stack"
)

// shape is the kind of objects that fill a store.
type shape string

const (
	shapeSmall   shape = "small"   // each key has its own blob
	shapePieces  shape = "pieces"  // each key has piecesPerObject blobs
	shapeDeleted shape = "deleted" // each key has left two tombstones, and no blob
	shapeSkipped shape = "skipped" // like small, with buckets whose listings skip most keys; no passes
)

const (
	createLine = `{"create":{"_id":"%s_%d"}}` + "\n"
	nullID     = `,"X-Amz-Version-Id":"null"` // a header of each version that is written without versioning
)

const (
	bulk            = 5000 // documents in a request
	piecesPerObject = 1000
	pieceSize       = 8 * mib
	keysPerFolder   = 1000
	firstAdded      = 1_767_225_600_000 // when the first object was added, in milliseconds since 1970
)

func parseShape(text string) (shape, error) {
	switch s := shape(text); s {
	case shapeSmall, shapePieces, shapeDeleted, shapeSkipped:
		return s, nil
	}
	return "", fmt.Errorf("%q is not small, pieces, deleted or skipped", text)
}

// folderOf returns the folder of the i-th key. New folders lie between the old ones.
func folderOf(i int) string {
	return content(i / keysPerFolder).Hex()[:12] + "/"
}

// writeDocuments writes the lines of a bulk request for the i-th blob, or the i-th deleted key. The
// documents have the fields that S3 requests leave in a bucket without versioning.
func (s shape) writeDocuments(w io.Writer, i int) {
	name := largeBucket + "/" + folderOf(i) + keyOf(i)

	switch {
	case s == shapeDeleted:
		for version := 1; version <= 2; version++ {
			added := firstAdded + int64(i*version)
			printTo(w, createLine, name, version)
			printTo(w, `{"version":%d,"removed":true,"added":%d,"removedTime":%d}`+"\n", version, added, added+1)
		}

	case s != shapePieces:
		writeSmall(w, name, i, nullID)

	case i%piecesPerObject == 0: // the other pieces have no document of their own
		var blobs []hash.Hash
		for piece := range piecesPerObject {
			blobs = append(blobs, content(i+piece))
		}
		writePieces(w, name, i, blobs)
	}
}

// writePieces writes the lines of a bulk request for the first version of a name, with a piece for
// each blob. The version's own hash and time follow from i.
func writePieces(w io.Writer, name string, i int, blobs []hash.Hash) {
	var entries []string
	for _, blob := range blobs {
		entries = append(entries, fmt.Sprintf(`"%s:%d"`, blob.Hex(), pieceSize))
	}

	fields := versionFields(name, i, int64(len(blobs))*pieceSize, nullID)
	fields += fmt.Sprintf(`,"pieces":%d`, len(blobs))
	summary := base64.StdEncoding.EncodeToString([]byte("{" + fields + "}"))

	printTo(w, createLine, name, 1)
	printTo(w, `{%s,"blobs":[%s],"summary":%q}`+"\n", fields, strings.Join(entries, ","), summary)
}

// writeSmall writes the lines of a bulk request for the first version of a name, with the i-th blob.
func writeSmall(w io.Writer, name string, i int, idHeader string) {
	printTo(w, createLine, name, 1)
	printTo(w, `{%s,"blobs":["%s:%d"],"writer":"%.26s"}`+"\n",
		versionFields(name, i, sixShards, idHeader), content(i).Hex(), sixShards, content(-i).String())
}

// versionFields returns the fields that all versions have, as JSON without the braces. idHeader is
// nullID, or empty in a bucket with versioning.
func versionFields(name string, i int, size int64, idHeader string) string {
	const format = `"name":"%s","version":1,"size":%d,"hash":"%s","headers":{"Content-Type":"binary/octet-stream",` +
		`"Etag":"\"%.32s\"","Last-Modified":"%s"%s},"added":%d`

	added := firstAdded + int64(i)
	modified := time.UnixMilli(added).UTC().Format(http.TimeFormat)
	return fmt.Sprintf(format, name, size, content(i).String(), content(-i).Hex(), modified, idHeader, added)
}

// addDocuments adds what write produces for each number in a range, thousands in a request.
func addDocuments(ctx context.Context, t *target, from, to int, write func(w io.Writer, i int)) error {
	requests, inTime := errgroup.WithContext(ctx)
	requests.SetLimit(2) // the server has one thread for each

	for part := from; part < to && inTime.Err() == nil; part += bulk {
		var lines strings.Builder
		for i := part; i < min(part+bulk, to); i++ {
			write(&lines, i)
		}
		requests.Go(func() error { return post(inTime, t.metadata+"/_bulk", lines.String()) })
	}

	if err := requests.Wait(); err != nil {
		return err
	}
	return ctx.Err()
}

// post sends a bulk request.
func post(ctx context.Context, url, body string) error {
	ctx, cancel := context.WithTimeout(ctx, opTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, strings.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/x-ndjson")
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer answer.Body.Close() // ignore the error: ReadAll reads the whole body
	text, err := io.ReadAll(answer.Body)
	if err == nil && (answer.StatusCode != http.StatusOK || !strings.Contains(string(text), `"errors":false`)) {
		err = fmt.Errorf("bulk request: %s: %.300s", answer.Status, text)
	}
	return err
}

// askIndex sends a request for a path below the index, and decodes the response into result.
func (t *target) askIndex(ctx context.Context, method, path string, body []byte, result any) error {
	request, err := http.NewRequestWithContext(ctx, method, t.metadata+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")

	response, err := (&storeClient{http: http.DefaultClient}).do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close() // only read

	return json.NewDecoder(response.Body).Decode(result)
}

// hasRealIndex is false for the embedded server, which has no segments and no caches.
func (t *target) hasRealIndex() bool {
	return !strings.Contains(t.about, stack.EmbeddedFlavor+" Elasticsearch")
}

// settleIndex waits until the server has merged the segments of a load, and returns the bytes of
// the index. It forces no merge: an index in use has many segments too.
func (t *target) settleIndex(ctx context.Context) (int64, error) {
	if !t.hasRealIndex() {
		return 0, nil
	}

	for isMerging := true; isMerging; {
		if err := t.askIndex(ctx, http.MethodPost, "/_flush", nil, new(any)); err != nil {
			return 0, err
		}
		if err := sleep(ctx, time.Second); err != nil {
			return 0, err
		}

		var stats struct {
			All struct {
				Primaries struct{ Merges struct{ Current int } }
			} `json:"_all"`
		}
		if err := t.askIndex(ctx, http.MethodGet, "/_stats/merge", nil, &stats); err != nil {
			return 0, err
		}
		isMerging = stats.All.Primaries.Merges.Current > 0
	}

	if err := t.askIndex(ctx, http.MethodPost, "/_refresh", nil, new(any)); err != nil {
		return 0, err
	}
	return t.indexBytes(ctx)
}

// indexBytes adds up the segments that searches use, without replicas. The server's own total lags
// behind, and includes segments that a merge has replaced.
func (t *target) indexBytes(ctx context.Context) (int64, error) {
	type shardCopy struct {
		Segments map[string]struct {
			Search bool
			Bytes  int64 `json:"size_in_bytes"`
		}
	}
	var response struct {
		Indices map[string]struct{ Shards map[int][1]shardCopy }
	}
	if err := t.askIndex(ctx, http.MethodGet, "/_segments", nil, &response); err != nil {
		return 0, err
	}

	var sum int64
	for _, index := range response.Indices { // there is one, with one shard
		for _, segment := range index.Shards[0][0].Segments {
			if segment.Search {
				sum += segment.Bytes
			}
		}
	}
	return sum, nil
}

// forgetQueries empties the server's cache of queries, so that a repeated search is not cheaper.
func (t *target) forgetQueries(ctx context.Context) error {
	if !t.hasRealIndex() {
		return nil
	}
	return t.askIndex(ctx, http.MethodPost, "/_cache/clear?query=true", nil, new(any))
}

// forgetProgress deletes the documents that let maintenance skip work, so that its next pass reads
// everything.
func (t *target) forgetProgress(ctx context.Context) error {
	const lines = `{"delete":{"_id":"sweep"}}` + "\n" + `{"delete":{"_id":"walk"}}` + "\n"
	return post(ctx, t.metadata+"-maintenance/_bulk", lines)
}

// raiseEpoch makes the index look recovered. The journal then begins a checkpoint immediately, and
// does not first record the loaded documents as changes.
func (t *target) raiseEpoch(ctx context.Context) error {
	var indices map[string]struct {
		Mappings struct {
			Meta map[string]any `json:"_meta"`
		}
	}
	if err := t.askIndex(ctx, http.MethodGet, "", nil, &indices); err != nil {
		return err
	}

	meta := map[string]any{}
	for _, index := range indices { // there is one
		maps.Copy(meta, index.Mappings.Meta)
	}
	epoch, _ := meta["epoch"].(float64) // 0 before the first recovery
	meta["epoch"] = int64(epoch) + 1

	body, err := json.Marshal(map[string]any{"_meta": meta})
	if err != nil {
		return err
	}
	return t.askIndex(ctx, http.MethodPut, "/_mapping", body, new(any))
}
