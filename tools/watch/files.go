package watch

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"gostore/common/hash"
	"gostore/common/names"
)

// The layout of an object.
const (
	shards     = 6
	dataShards = 4
	minBlock   = 4 << 10 // bytes
)

// states of a piece.
const (
	intact     = "intact"
	corrupt    = "corrupt"
	missing    = "missing"
	padding    = "padding"    // not stored, because the object is too short to fill this shard
	unverified = "unverified" // the chapter stores no checksum, or the page cannot read the file
)

// piece is a file that stores an object or one of its shards.
type piece struct {
	Shard   int    `json:"shard"` // −1 for a whole object
	Service string `json:"service,omitempty"`
	File    string `json:"file"` // name in objects/
	Size    int64  `json:"size"`
	State   string `json:"state"`
}

// pieces serves GET /pieces?name=NAME&hash=BASE64&size=BYTES: the pieces of an object, by shard number. Those that no
// data service has are listed as missing, or as padding. With &first=VERSION, it serves those of the first blob of
// that version.
func (p *Page) pieces(w http.ResponseWriter, r *http.Request) {
	files, err := p.filesOf(r.FormValue("name"), r.FormValue("hash"))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	size := r.FormValue("size")
	if version, err := strconv.ParseInt(r.FormValue("first"), 10, 64); err == nil {
		if files, size, err = p.firstBlob(r.Context(), r.FormValue("name"), version); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
	}
	found := []piece{}
	for i, file := range files {
		shard := i
		if !p.has.Shards {
			shard = -1
		}
		held := p.holders(file, shard)
		if len(held) == 0 {
			held = []piece{{Shard: shard, File: file, State: p.absent(shard, size)}}
		}
		found = append(found, held...)
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(found) // an error means that the page was closed
}

// absent returns the state of a shard that no data service has.
func (p *Page) absent(shard int, size string) string {
	if n, err := strconv.ParseInt(size, 10, 64); err == nil && p.has.isPadding(shard, n) {
		return padding
	}
	return missing
}

// isPadding reports whether a blob is too short to fill a shard. rs.Layout.IsPadding has the rule.
func (f features) isPadding(shard int, size int64) bool {
	return f.Copies && 0 < shard && shard < dataShards && size <= int64(shard)*minBlock
}

// filesOf returns the names of an object's files in this chapter.
func (p *Page) filesOf(name, base64 string) ([]string, error) {
	if !p.has.Versions {
		file, err := names.File(name)
		return []string{file}, err
	}
	content, err := hash.Parse(base64)
	if err != nil || !p.has.Shards {
		return []string{content.Hex()}, err
	}
	return shardFiles(content.Hex()), nil
}

func shardFiles(hex string) (files []string) {
	for shard := range shards {
		files = append(files, hex+"."+strconv.Itoa(shard))
	}
	return files
}

// firstBlob returns the files and the size of a version's first blob, which only Elasticsearch knows. It searches,
// because the ID of a document does not hold all of a long name.
func (p *Page) firstBlob(ctx context.Context, name string, version int64) (files []string, size string, err error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	quoted, _ := json.Marshal(name) // a string cannot fail
	query := fmt.Sprintf(`{"query": {"term": {"name": %s}}, "sort": [{"version": {"order": "desc"}}],
		"search_after": [%d], "size": 1, "track_total_hits": false}`, quoted, version+1)
	found, err := search[struct {
		Version int64
		Blobs   []string
	}](ctx, http.DefaultClient, p.cfg.Servers.URLs().Elasticsearch+"/"+p.cfg.Cluster.Index(), query)
	if len(found) == 0 || found[0].Version != version || len(found[0].Blobs) == 0 {
		return nil, "", errors.Join(fmt.Errorf("found no blobs of version %d", version), err)
	}
	hex, size, _ := strings.Cut(found[0].Blobs[0], ":")
	return shardFiles(hex), size, nil
}

// pathOf returns the path of a stored file. From chapter 8 on, it is in the partition of its first two digits.
func pathOf(root, file string) string {
	partition := filepath.Join(root, "objects", file[:min(2, len(file))])
	if info, err := os.Stat(partition); err == nil && info.IsDir() {
		return filepath.Join(partition, file)
	}
	return filepath.Join(root, "objects", file)
}

func (p *Page) holders(file string, shard int) (held []piece) {
	for _, process := range p.cfg.Cluster.All() {
		if process.Root == "" {
			continue
		}
		if state, size := p.stateOf(pathOf(process.Root, file)); state != missing {
			held = append(held, piece{Shard: shard, Service: process.Name, File: file, Size: size, State: state})
		}
	}
	return held
}
