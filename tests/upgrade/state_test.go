package upgrade

import (
	"encoding/json"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tests/suite"
)

// state has the content of indices, documents or files, by name.
type state map[string]string

// changedIn returns what a later state has in place of each entry that differs, or "gone".
func (before state) changedIn(after state) state {
	changed := maps.Clone(after)
	for name, content := range before {
		now, exists := after[name]
		if !exists {
			changed[name] = "gone"
		} else if now == content {
			delete(changed, name)
		}
	}
	return changed
}

// definitions returns the mappings and settings of all indices.
func (s *store) definitions(t *testing.T) state {
	got := s.Send(t, http.MethodGet, s.IndexURL()+"*", nil)
	suite.RequireStatus(t, http.StatusOK, got)

	var indices map[string]json.RawMessage
	require.NoError(t, json.Unmarshal(got.Body, &indices))

	definitions := state{}
	for name, definition := range indices {
		definitions[name] = string(definition)
	}
	return definitions
}

// index returns the definitions and the documents of all indices.
func (s *store) index(t *testing.T) state {
	all := s.definitions(t)
	for index := range maps.Clone(all) {
		url := s.Servers.URLs().Elasticsearch + "/" + index
		suite.RequireStatus(t, http.StatusOK, s.Send(t, http.MethodPost, url+"/_refresh", nil))

		header := http.Header{"Content-Type": {"application/json"}}
		got := s.SendWith(t, http.MethodPost, url+"/_search", header, []byte(`{"size":1000,"track_total_hits":false}`))
		suite.RequireStatus(t, http.StatusOK, got)

		var found struct {
			Hits struct {
				Hits []struct {
					ID     string          `json:"_id"`
					Source json.RawMessage `json:"_source"`
				}
			}
		}
		require.NoError(t, json.Unmarshal(got.Body, &found))
		for _, hit := range found.Hits.Hits {
			all[index+"/"+hit.ID] = string(hit.Source)
		}
	}

	require.Contains(t, all, s.Cluster.Index()+"/map")
	return all
}

// state returns the index, and the hashes of the files on all disks. It leaves out those that a running data service
// keeps writing by itself.
func (s *store) state(t *testing.T) state {
	all := s.index(t)
	add := func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.Name() == "temp":
			return fs.SkipDir
		case entry.IsDir() || entry.Name() == "time":
			return nil
		}

		content, err := os.ReadFile(path)
		all[path] = hash.Of(content).Hex()
		return err
	}

	for _, disk := range s.Cluster.Data {
		require.NoError(t, filepath.WalkDir(disk.Root, add))
	}
	return all
}
