package s3

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
)

func splitTests() []suite.Test {
	return []suite.Test{
		{Name: "S3RemovalsOnSplitIndex", Run: s3RemovalsOnSplitIndex, Needs: suite.OwnStore | suite.Simulated},
		{Name: "S3SweepOnSplitIndex", Run: s3SweepOnSplitIndex, Needs: suite.OwnStore | suite.Simulated},
	}
}

// s3RemovalsOnSplitIndex splits the index of a running store, and removes versions in each way that
// a client has. If a tombstone became visible before the write that it depends on, a listing would
// miss the key, or show an object that was overwritten.
func s3RemovalsOnSplitIndex(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t)
	require.NoError(t, s.Cluster.Maintenance.Stop()) // its refreshes would hide a missing one
	versioned := NewVersionedBucket(t, s)
	plain := NewBucket(t, s)

	// One API service writes, and the other removes. So no PUT tells that one about the split.
	remover := versioned.Owner(t, 1)
	replace := func(key string) (oldID string) {
		oldID = IDOf(versioned.Owner(t, 0).Want(t, "200", "PUT /"+key, "old"))
		versioned.Owner(t, 0).Want(t, "200", "PUT /"+key, "new")
		return oldID
	}

	ways := []struct {
		name      string
		refreshes int // on a split index
		remove    func(key string)
	}{
		{"by ID", 1, func(key string) {
			remover.Want(t, "204", "DELETE /"+key+"?versionId="+replace(key), "")
		}},
		{"native", 1, func(key string) {
			replace(key)
			url := suite.ObjectURL(s.API[1], versioned.Name+"/"+key) + "?version=1"
			suite.RequireStatus(t, http.StatusNoContent, s.Send(t, http.MethodDelete, url, nil))
		}},
		{"delete marker", 1, func(key string) {
			markerID := IDOf(versioned.Owner(t, 0).Want(t, "204", "DELETE /"+key, ""))
			replace(key)
			remover.Want(t, "204", "DELETE /"+key+"?versionId="+markerID, "")
		}},
		{"DeleteObjects", 1, func(prefix string) {
			var objects string
			for i := range 20 { // more than the service deletes at a time
				key := fmt.Sprint(prefix, i)
				objects += fmt.Sprintf("<Object><Key>%s</Key><VersionId>%s</VersionId></Object>", key, replace(key))
			}
			remover.Want(t, "200", "POST ?delete", "<Delete>"+objects+"</Delete>")
		}},
		{"overwritten null", 2, func(key string) {
			plain.putVersions(t, key, 2)
			plain.Owner(t, 1).Want(t, "204", "DELETE /"+key+"?versionId=null", "")
		}},
		{"native version without versioning", 1, func(key string) {
			s.Put(t, plain.Name+"/"+key, []byte("native"))
			plain.Owner(t, 1).Want(t, "204", "DELETE /"+key, "")
		}},
		{"nothing to remove", 0, func(key string) {
			plain.putVersions(t, key, 2)
			plain.Owner(t, 1).Want(t, "204", "DELETE /"+key, "")
		}},
	}

	for _, way := range ways {
		order := newWriteOrder(s)
		set(order.observe)
		way.remove(suite.NewName())
		assert.Zero(t, order.countRefreshes(), "%s: an index with one shard needs no refresh", way.name)
	}

	splitIndex(t, s)
	for _, way := range ways {
		order := newWriteOrder(s)
		set(order.observe)
		way.remove(suite.NewName())
		assert.Empty(t, order.earlyRemovals(), "%s: these tombstones may become visible too early", way.name)
		assert.Equal(t, way.refreshes, order.countRefreshes(), "%s: refreshes", way.name)
	}
}

// s3SweepOnSplitIndex is like s3RemovalsOnSplitIndex for the versions that maintenance removes.
func s3SweepOnSplitIndex(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t)
	require.NoError(t, s.Cluster.Maintenance.Stop())
	splitIndex(t, s)

	plain := NewBucket(t, s)
	plain.putVersions(t, "overwritten", 2)
	plain.putVersions(t, "deleted", 1)
	require.NoError(t, plain.delete(t.Context(), "deleted", 0))
	versioned := NewVersionedBucket(t, s)
	versioned.putVersions(t, "kept", 3)

	order := newWriteOrder(s)
	set(order.observe)
	s.RestartMaintenance(t, "ORPHAN_AGE=1m")
	order.awaitRemovals(t, plain.Name+"/overwritten", 1)
	order.awaitRemovals(t, plain.Name+"/deleted", 2) // and then the version that hides it

	s.RestartMaintenance(t, "KEEP_VERSIONS=2")
	order.awaitRemovals(t, versioned.Name+"/kept", 1)
	require.Empty(t, order.earlyRemovals(), "these tombstones may become visible too early")
}

// s3RulesOnSplitIndex is like s3RemovalsOnSplitIndex for a lifecycle rule.
func s3RulesOnSplitIndex(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t)
	require.NoError(t, s.Cluster.Maintenance.Stop())
	splitIndex(t, s)

	const keepOne = "<NoncurrentVersionExpiration><NewerNoncurrentVersions>1</NewerNoncurrentVersions>" +
		"</NoncurrentVersionExpiration>"
	b := NewVersionedBucket(t, s)
	b.putVersions(t, "key", 3)
	b.Owner(t, 0).Want(t, "200", "PUT ?lifecycle", Configuration(Rule("key", keepOne)))

	order := newWriteOrder(s)
	set(order.observe)
	s.RestartMaintenance(t, "ORPHAN_AGE=1m")
	order.awaitRemovals(t, b.Name+"/key", 1)
	require.Empty(t, order.earlyRemovals(), "these tombstones may become visible too early")
}

// splitIndex replaces the index with an alias of one that has four shards, as the manual does.
func splitIndex(t *testing.T, s *suite.Store) {
	send := func(method, path, body string) {
		url := s.Servers.URLs().Elasticsearch + strings.ReplaceAll(path, "@", s.Cluster.Index())
		body = strings.ReplaceAll(body, "@", s.Cluster.Index())
		header := http.Header{"Content-Type": {"application/json"}}
		suite.RequireStatus(t, http.StatusOK, s.SendWith(t, method, url, header, []byte(body)))
	}

	send(http.MethodPut, "/@/_block/write", "")
	send(http.MethodPost, "/@/_split/@-split-4", `{"settings":{"index.number_of_shards":4,"index.blocks.write":null}}`)
	send(http.MethodGet, "/_cluster/health/@-split-4?wait_for_status=yellow", "")
	send(http.MethodPost, "/_aliases",
		`{"actions":[{"remove_index":{"index":"@"}},{"add":{"index":"@-split-4","alias":"@"}}]}`)
}

// writeOrder watches the requests to the index. Any shard may refresh by itself at any time, so a
// tombstone is safe only if a refresh has come between it and the earlier writes of its name.
type writeOrder struct {
	path    string         // of the index
	bulkIDs *regexp.Regexp // finds the names in the IDs of a bulk request

	mu          sync.Mutex
	unrefreshed []string       // the names that were written after the last refresh
	early       []string       // the names that got a tombstone while they were in unrefreshed
	removals    map[string]int // by name
	refreshes   int
}

func newWriteOrder(s *suite.Store) *writeOrder {
	return &writeOrder{
		path:     "/" + s.Cluster.Index(),
		bulkIDs:  regexp.MustCompile(`"_id":"([^"]+)_\d+"`),
		removals: map[string]int{},
	}
}

// observe is a gate.Fault that lets every request pass.
func (o *writeOrder) observe(r *http.Request, body string) (int, string) {
	o.mu.Lock()
	defer o.mu.Unlock()

	id, isDocument := strings.CutPrefix(r.URL.Path, o.path+"/_doc/")
	switch {
	case r.URL.Path == o.path+"/_refresh":
		o.refreshes++
		o.unrefreshed = nil
	case r.URL.Path == o.path+"/_bulk":
		o.noteBulk(body)
	case isDocument && r.Method == http.MethodPut:
		name := strings.TrimRight(id, "0123456789")
		o.unrefreshed = append(o.unrefreshed, strings.TrimSuffix(name, "_"))
	}
	return 0, ""
}

// noteBulk notes a bulk request, which either adds a version or writes tombstones.
func (o *writeOrder) noteBulk(bulk string) {
	var names []string
	for _, match := range o.bulkIDs.FindAllStringSubmatch(bulk, -1) {
		names = append(names, match[1])
	}

	if strings.HasPrefix(bulk, `{"index"`) { // a new version has the action "create"
		o.noteTombstones(names)
	}
	o.unrefreshed = append(o.unrefreshed, names...)
}

func (o *writeOrder) noteTombstones(names []string) {
	for _, name := range names {
		if slices.Contains(o.unrefreshed, name) {
			o.early = append(o.early, name)
		}
		o.removals[name]++
	}
}

func (o *writeOrder) earlyRemovals() []string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.early)
}

func (o *writeOrder) countRefreshes() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.refreshes
}

// awaitRemovals waits until some versions of a name have got their tombstones.
func (o *writeOrder) awaitRemovals(t *testing.T, name string, want int) {
	t.Helper()
	suite.Eventually(t, suite.MaintenanceTimeout, func() error {
		o.mu.Lock()
		defer o.mu.Unlock()

		if got := o.removals[name]; got < want {
			return fmt.Errorf("maintenance has removed %d versions of %s instead of %d", got, name, want)
		}
		return nil
	})
}
