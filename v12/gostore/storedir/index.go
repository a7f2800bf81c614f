package storedir

import (
	"os"
	"time"

	"gostore/common/files"
)

// Index returns the directory of the embedded Elasticsearch.
func (d *Dir) Index() string { return d.join("index") }

// NewIndex returns where a recovery builds an index. Until ReplaceIndex, the server ignores it.
func (d *Dir) NewIndex() string { return d.join("index.new") }

// ReplaceIndex puts the new index into the place of a damaged or missing one. It keeps a damaged one,
// which may have changes that the journal lacks, and returns its path. Otherwise that is "".
func (d *Dir) ReplaceIndex() (kept string, err error) {
	_ = os.Remove(d.Index()) // only if it is empty

	if exists(d.Index()) {
		kept = d.join("index.damaged-" + time.Now().UTC().Format("20060102T150405Z"))
		if err := os.Rename(d.Index(), kept); err != nil {
			return "", err
		}
	}

	if err := os.Rename(d.NewIndex(), d.Index()); err != nil {
		return "", err
	}
	return kept, files.SyncDir(d.Path)
}
