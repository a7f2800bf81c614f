package fault

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/gate"
)

const staleOrphanAge = 6 * time.Second

// staleSearchesRemoveNothing removes a version, and stores its content again. One shard of an index
// answers the collector's searches from the time in between, like a node that is cut off. The
// content must stay, and real orphans must go once the shard has caught up.
func staleSearchesRemoveNothing(t *testing.T, s *suite.Store) {
	s, setFault := s.Interfere(t, "ORPHAN_AGE="+staleOrphanAge.String())
	s.RestartMaintenance(t, "ORPHAN_AGE=300ms") // the pause between two passes
	server := elasticsearch{t: t, store: s}
	index := s.Cluster.Index()

	t.Log("the index of the uploads is stale")
	upload := s.BeginUpload(t, suite.NewBody(2000))
	records := server.newStaleCopy(index+"-uploads", 0, 1)
	records.requireStays(t, setFault, upload.Body[:1000], func() {
		s.RequirePatch(t, s.API[0], upload, 0, 1000)
	})
	s.RequirePatch(t, s.API[0], upload, 1000, 2000)
	s.RequireUploaded(t, upload)

	requireVersionStays := func(shard, shards int) {
		t.Logf("shard %d of %d of the versions is stale", shard, shards)
		name := server.nameInShard(index, shard)
		body := suite.NewBody(suite.Wide)
		versions := server.newStaleCopy(index, shard, shards)
		versions.requireStays(t, setFault, body, func() { s.Put(t, name, body) })
		s.RequireObject(t, name, body)
	}
	requireVersionStays(0, 1)

	server.splitInTwo(index)
	requireVersionStays(0, 2)
	requireVersionStays(1, 2)
}

// staleCopy is a copy of an index in which one shard can fall behind.
type staleCopy struct {
	server     elasticsearch
	original   string
	name       string
	staleShard int
	shards     int

	copying chan struct{} // full during a copy; waiting for a mutex would stop simulated time
}

// requireStays makes body an orphan, lets the shard fall behind, and calls storeAgain. It checks
// that the collector keeps body, and says why.
func (c *staleCopy) requireStays(t *testing.T, setFault func(gate.Fault), body []byte, storeAgain func()) {
	s := c.server.store
	require.NoError(t, s.Cluster.Maintenance.Stop())
	orphan := suite.NewBody(suite.Wide)
	s.PutAndRemove(t, orphan)
	s.PutAndRemove(t, body)

	require.NoError(t, c.copyShard(c.staleShard))
	storeAgain()
	awaitLeasesEnd(t, s)

	setFault(c.answer)
	defer setFault(nil)
	require.NoError(t, s.Cluster.Maintenance.Start())
	s.AwaitMaintenance(t, func(report suite.Maintenance) error {
		if s.CheckGone(t, body) == nil {
			return nil // the test has failed
		}
		return stoppedBy("stale")(report)
	})
	require.Error(t, s.CheckGone(t, body), "the collector believes a stale response, and removes all shards")

	setFault(nil)
	s.RequireGone(t, orphan)
	s.AwaitPasses(t, 1)
}

// awaitLeasesEnd waits until the leases that were taken so far have ended on every data service.
func awaitLeasesEnd(t *testing.T, s *suite.Store) {
	ends := map[string]time.Duration{}
	for _, data := range s.Cluster.Data {
		ends[data.URL()] = readClock(t, s, data.URL()) + staleOrphanAge
	}

	for url, end := range ends {
		suite.Eventually(t, suite.MaintenanceTimeout, func() error {
			if now := readClock(t, s, url); now <= end {
				return fmt.Errorf("the leases on %s last for another %v", url, end-now)
			}
			return nil
		})
	}
}

// readClock returns the time by which the data service at url ends its leases.
func readClock(t *testing.T, s *suite.Store, url string) time.Duration {
	got := s.Send(t, http.MethodGet, url+"/maintenance/clock", nil)

	var runID string
	var sinceStart time.Duration
	_, err := fmt.Sscan(string(got.Body), &runID, &sinceStart)
	require.NoError(t, err, "%d %s", got.Status, got.Body)
	return sinceStart
}

// answer is a gate.Fault. It sends the searches for blobs to the copy, after it has brought the
// other shards up to date.
func (c *staleCopy) answer(r *http.Request, query string) (int, string) {
	if r.URL.Path != "/"+c.original+"/_search" || !isSearchForBlobs(r, query) {
		return 0, ""
	}

	for shard := range c.shards {
		if shard == c.staleShard {
			continue
		}
		if err := c.copyShard(shard); err != nil {
			return http.StatusBadGateway, err.Error()
		}
	}

	r.URL.Path = "/" + c.name + "/_search"
	return 0, ""
}

// copyShard copies the documents of one shard of the original.
func (c *staleCopy) copyShard(shard int) error {
	c.copying <- struct{}{}
	defer func() { <-c.copying }()

	if _, err := c.server.send(http.MethodPost, c.original+"/_refresh", ""); err != nil {
		return err
	}
	path := fmt.Sprintf("%s/_search?preference=_shards:%d", c.original, shard)
	response, err := c.server.send(http.MethodPost, path, `{"size":1000,"query":{"range":{"_seq_no":{"gt":-1}}}}`)
	if err != nil {
		return err
	}

	var found struct {
		Hits struct {
			Hits []struct {
				ID     string          `json:"_id"`
				Source json.RawMessage `json:"_source"`
			}
		}
	}
	if err := json.Unmarshal(response, &found); err != nil {
		return err
	}
	if len(found.Hits.Hits) == 0 {
		return nil
	}

	var lines strings.Builder
	for _, hit := range found.Hits.Hits {
		fmt.Fprintf(&lines, `{"index":{"_id":%q}}`+"\n%s\n", hit.ID, hit.Source)
	}
	if _, err := c.server.send(http.MethodPost, c.name+"/_bulk", lines.String()); err != nil {
		return err
	}
	_, err = c.server.send(http.MethodPost, c.name+"/_refresh", "")
	return err
}

// elasticsearch sends requests to the Elasticsearch of a store.
type elasticsearch struct {
	t     *testing.T
	store *suite.Store
}

// send returns the body of a successful response.
func (e elasticsearch) send(method, path, body string) ([]byte, error) {
	url := e.store.Servers.URLs().Elasticsearch + "/" + path
	header := http.Header{"Content-Type": {"application/json"}}

	got, err := e.store.DoWith(e.t.Context(), method, url, header, []byte(body))
	if err != nil {
		return nil, err
	}
	if got.Status != http.StatusOK {
		return nil, fmt.Errorf("%s %s: %d %s", method, path, got.Status, got.Body)
	}
	return got.Body, nil
}

func (e elasticsearch) mustSend(method, path, body string) string {
	response, err := e.send(method, path, body)
	require.NoError(e.t, err)
	return string(response)
}

// newStaleCopy creates an empty copy of an index that has this many shards.
func (e elasticsearch) newStaleCopy(index string, staleShard, shards int) *staleCopy {
	const definition = `{"settings": {"number_of_shards": %d}, "mappings": {"dynamic": false, "properties": {
		"blobs": {"type": "keyword"}, "removedBlobs": {"type": "keyword"},
		"blob": {"type": "keyword"}, "removedBlob": {"type": "keyword"}}}}`

	name := fmt.Sprintf("%s-copy-%d-of-%d", index, staleShard, shards)
	e.mustSend(http.MethodPut, name, fmt.Sprintf(definition, shards))
	return &staleCopy{
		server:     e,
		original:   index,
		name:       name,
		staleShard: staleShard,
		shards:     shards,
		copying:    make(chan struct{}, 1),
	}
}

// splitInTwo replaces an index with an alias of one that has two shards.
func (e elasticsearch) splitInTwo(index string) {
	const settings = `{"settings":{"index.number_of_shards":2,"index.blocks.write":null}}`
	const swap = `{"actions":[{"remove_index":{"index":%[1]q}},{"add":{"index":%[2]q,"alias":%[1]q}}]}`
	split := index + "-split-2"

	e.mustSend(http.MethodPut, index+"/_block/write", "")
	e.mustSend(http.MethodPost, index+"/_split/"+split, settings)
	e.mustSend(http.MethodPost, "_aliases", fmt.Sprintf(swap, index, split))
}

// nameInShard returns a new name whose first version belongs to a shard of an index.
func (e elasticsearch) nameInShard(index string, shard int) string {
	for {
		name := suite.NewName()
		response := e.mustSend(http.MethodPost, index+"/_search_shards?routing="+name+"_1", "")
		if strings.Contains(response, fmt.Sprintf(`"shard":%d`, shard)) {
			return name
		}
	}
}
