package lifecycle

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/chapter12/lock"
	"gostore/chapter12/tenants/buckets"
	"gostore/common/embedded/elastic"
	"gostore/common/metrics"
	"gostore/tools/gate"
)

// testSweeper has an index that runs in this process. It ends uploads after two idle days. Its
// methods list versions oldest first, in the words of parseVersions and kindOf.
type testSweeper struct {
	*Sweeper
	t *testing.T
}

// startIndex returns the URL of an empty index.
func startIndex(t *testing.T) string {
	index, err := elastic.Listen("127.0.0.1:0", t.TempDir())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, index.Close()) })
	return index.URL()
}

func newTestSweeper(t *testing.T) testSweeper { return newTestSweeperAt(t, startIndex(t)) }

func newTestSweeperAt(t *testing.T, indexURL string) testSweeper {
	log := slog.New(slog.DiscardHandler)
	metadata, err := es.New(es.Config{URL: indexURL, Index: "metadata"}, metrics.New(), log)
	require.NoError(t, err)
	t.Cleanup(metadata.Close)
	return testSweeper{Sweeper: NewSweeper(metadata, today, 2*oneDay, oneDay, log), t: t}
}

func (sw testSweeper) setBucket(name, id, versioning, rules string) buckets.Bucket {
	bucket := buckets.Bucket{ID: id, Created: today(), Versioning: versioning}
	err := sw.store.Change(sw.t.Context(), func(all map[string]buckets.Bucket) error {
		all[name] = bucket
		return nil
	})
	require.NoError(sw.t, err)

	lifecycle := buckets.Lifecycle{Rules: parseRules(sw.t, rules)}
	require.NoError(sw.t, sw.store.LifecycleOf(name, bucket).Overwrite(sw.t.Context(), lifecycle))
	return bucket
}

func (sw testSweeper) add(name, history string) []es.Metadata {
	versions := parseVersions(sw.t, history)
	for i := range versions {
		versions[i].Name = name
		number, err := sw.store.Metadata.Add(sw.t.Context(), versions[i])
		require.NoError(sw.t, err)
		versions[i].Version = number
	}
	return versions
}

func (sw testSweeper) historyOf(name string) string {
	var kinds []string
	for number := int64(1); ; number++ {
		version, err := sw.store.Metadata.VersionOrTombstone(sw.t.Context(), name, number)
		if err != nil {
			require.ErrorIs(sw.t, err, es.ErrNotFound)
			return strings.Join(kinds, " ")
		}
		kinds = append(kinds, kindOf(version))
	}
}

// TestWhatSweepRemoves checks which versions of the object cat are left after one pass.
func TestWhatSweepRemoves(t *testing.T) {
	tests := []struct{ versioning, rules, before, after string }{
		{"Enabled", keep2, "v v v v v", "- - v v v"},
		{"Enabled", keep1, "v v marker", "- v marker"},
		{"Enabled", oldAfter3, "v:9 v:8 v:2", "- v v"},
		{"Enabled", oldAfter3, "null:9 null:9 v:9", "- - v"},
		{"Suspended", keep1, "v null null", "v - null"},

		{"Enabled", expireAfter3, "v:9 v:2", "v v"},
		{"Enabled", expireAfter3, "native:9 null:3", "native null marker"},
		{"Enabled", expireAfter3 + "," + keep1, "v:9 v:9 v:9", "- v v marker"},
		{"Suspended", expireAfter3, "native:9 null:3", "native - marker"},
		{"", expireAfter3, "native:9 null:3", "- - -"},
		{"", expireAfter3, "v:9 null:3", "v - hiding"},

		{"Enabled", dropMarkers, "marker", "-"},
		{"Enabled", dropMarkers, "v marker", "v marker"},
		{"Enabled", expireAfter3, "v:9 marker:9", "v marker"},

		// The first rule that matches counts.
		{"Enabled", `"Status": "Disabled",` + keep1, "v v v", "v v v"},
		{"Enabled", `"Prefix": "dog",` + keep1 + `; "Prefix": "c",` + keep2, "v v v v", "- v v v"},
		{"Enabled", expireAfter3 + ";" + keep1, "v v v", "- v v"},

		// Without rules, only invisible versions are removed.
		{"Enabled", "", "v:9 null:9 marker:9", "v null marker"},
		{"", "", "null native null", "- native null"},
		{"", "", "null hiding", "- -"},
		{"", "", "native hiding", "native hiding"},
	}

	sw := newTestSweeper(t)
	for i, test := range tests {
		bucket := fmt.Sprint("bucket", i)
		sw.setBucket(bucket, "ID", test.versioning, test.rules)
		sw.add(bucket+"/cat", test.before)
	}

	require.NoError(t, sw.Sweep(t.Context()))
	for i, test := range tests {
		assert.Equal(t, test.after, sw.historyOf(fmt.Sprint("bucket", i, "/cat")), "%+v", test)
	}
}

// TestReachOfRule checks that a rule counts the versions of each object by themselves, stays in its
// bucket, and is applied once a day.
func TestReachOfRule(t *testing.T) {
	sw := newTestSweeper(t)
	sw.setBucket("photos", "ID", "Enabled", keep1)
	want := map[string]string{"photos/a": "v v v", "photos/b": "- v v", "photos/c": "- v v", "photos2/a": "v v v"}
	for name := range want {
		sw.add(name, "v v v")
	}
	damaged := es.Metadata{Name: "photos/a", Version: 4}
	require.NoError(t, sw.store.Metadata.Document("wrong").Overwrite(t.Context(), damaged))

	require.NoError(t, sw.Sweep(t.Context()))
	for name, history := range want {
		assert.Equal(t, history, sw.historyOf(name), name)
	}

	sw.add("photos/b", "v")
	require.NoError(t, sw.Sweep(t.Context()))
	assert.Equal(t, "- v v v", sw.historyOf("photos/b"))
}

// TestBucketChangesDuringPass changes a bucket after the sweeper has read its rules.
func TestBucketChangesDuringPass(t *testing.T) {
	sw := newTestSweeper(t)

	for _, test := range []struct{ name, id, versioning, rules, after string }{
		{"unchanged", "ID", "", expireAfter3, "- -"},
		{"other-rules", "ID", "", keep1, "null"},
		{"versioning", "ID", "Enabled", expireAfter3, "null marker"},
		{"created-again", "OTHER", "", expireAfter3, "null"},
	} {
		sw.add(test.name+"/cat", "null:9")
		bucket := sw.setBucket(test.name, "ID", "", expireAfter3)

		var lifecycle buckets.Lifecycle
		document := sw.store.LifecycleOf(test.name, bucket)
		require.NoError(t, document.Load(t.Context(), &lifecycle))
		sw.setBucket(test.name, test.id, test.versioning, test.rules)

		require.NoError(t, sw.applyToBucket(t.Context(), test.name, bucket, lifecycle, document))
		require.NoError(t, sw.removeHidden(t.Context()))
		assert.Equal(t, test.after, sw.historyOf(test.name+"/cat"), test.name)

		var stored buckets.Lifecycle
		require.NoError(t, document.Load(t.Context(), &stored))
		assert.Zero(t, stored.Applied, "%s: the sweeper overwrites a client's rules", test.name)
	}
}

// TestObjectChangesDuringPass lets a client write or delete after the sweeper has listed an object.
// The sweeper must not delete what has become the newest version, or one that the rule keeps.
func TestObjectChangesDuringPass(t *testing.T) {
	sw := newTestSweeper(t)

	for _, test := range []struct {
		name, rule string
		checked    int // the number of the version that the sweeper has reached
		removed    int // the number of the version that the client removes, or 0
		added      string
		after      string
		applies    bool
	}{
		{"no change", keep1, 1, 0, "", "- v v", true},
		{"latest removed", keep1, 1, 3, "", "v v -", false},
		{"kept one removed", keep1, 1, 2, "", "v - v", false},
		{"expired one removed", expireAfter3, 3, 3, "", "v v -", false},
		{"overwritten", expireAfter3, 3, 0, "v", "v v v v", false},
		{"overwritten and restored", expireAfter3, 3, 4, "v", "v v v - marker", true},
	} {
		versions := sw.add(test.name, "v:9 v:9 v:9")
		entry := buckets.Entry{Metadata: versions[test.checked-1], IsLatest: test.checked == 3}
		var newer []es.Metadata
		if !entry.IsLatest {
			newer = []es.Metadata{versions[2], versions[1]}
		}

		versions = append(versions, sw.add(test.name, test.added)...)
		if test.removed > 0 {
			require.NoError(t, sw.store.Remove(t.Context(), versions[test.removed-1], lock.Actor{}))
		}

		bucket := buckets.Bucket{Versioning: "Enabled"}
		applied, err := sw.applyToVersion(t.Context(), bucket, parseRules(t, test.rule), entry, newer)
		require.NoError(t, err, test.name)
		assert.Equal(t, test.applies, applied, test.name)
		assert.Equal(t, test.after, sw.historyOf(test.name), test.name)
	}
}

// TestPutIsFasterThanExpiry lets a PUT take the number that the sweeper has chosen for its marker.
func TestPutIsFasterThanExpiry(t *testing.T) {
	sw := newTestSweeper(t)
	versions := sw.add("cat", "native:9")
	sw.Stamp = sync.OnceValue(func() time.Time {
		sw.add("cat", "null")
		return today()
	})

	expired, err := sw.expire(t.Context(), buckets.Bucket{}, versions[0])
	require.NoError(t, err)
	assert.False(t, expired)
	assert.Equal(t, "native null", sw.historyOf("cat"))
}

// TestRemovalIsFasterThanExpiry checks that an object that is gone does not end the pass.
func TestRemovalIsFasterThanExpiry(t *testing.T) {
	sw := newTestSweeper(t)
	version := sw.add("cat", "v:9")[0]
	require.NoError(t, sw.store.Remove(t.Context(), version, lock.Actor{}))

	expired, err := sw.expire(t.Context(), buckets.Bucket{}, version)
	require.NoError(t, err)
	assert.False(t, expired)
	assert.Equal(t, "-", sw.historyOf("cat"))
}

// TestTimeOfExpiry checks the time of a marker. The days of the expired version count from it.
func TestTimeOfExpiry(t *testing.T) {
	sw := newTestSweeper(t)
	_, err := sw.expire(t.Context(), buckets.Bucket{Versioning: "Enabled"}, sw.add("cat", "v:9")[0])
	require.NoError(t, err)

	marker, err := sw.store.Newest(t.Context(), "cat")
	require.NoError(t, err)
	assert.Equal(t, today().UnixMilli(), marker.Added)
	assert.Equal(t, today(), buckets.Modified(marker).UTC())
}

// TestWhichUploadsEnd checks that an upload keeps its parts until it is idle, or a rule ends it.
func TestWhichUploadsEnd(t *testing.T) {
	tests := []struct {
		id, rules, upload, parts string
		isLive                   bool
	}{
		{"new", "", "null:1", "", true},
		{"idle", "", "null:2", "null:2", false},
		{"idle-no-more", "", "null:9", "null:9 null:1 null:9", true},
		{"completed", "", "null hiding", "null", false},
		{"missing", "", "", "null", false},
		{"kept-by-rule", abortAfter3, "null:2", "null:2", true},
		{"ended-by-rule", `"Prefix": "cat",` + abortAfter3, "null:3", "null", false},
		{"other-prefix", `"Prefix": "dog",` + abortAfter3, "null:3", "null", true},
	}

	sw := newTestSweeper(t)
	namesByID := map[string][]string{}
	for _, test := range tests {
		bucket := sw.setBucket(test.id, "ID", "", test.rules)
		upload := buckets.UploadsOf(test.id, bucket) + "/cat" + buckets.IDSeparator + test.id
		sw.add(upload, test.upload)
		namesByID[test.id] = []string{upload}

		for i, history := range strings.Fields(test.parts) {
			part := buckets.PartName(test.id, i+1)
			sw.add(part, history)
			namesByID[test.id] = append(namesByID[test.id], part)
		}
	}

	for pass := range 2 { // the rules also count when they are not due
		require.NoError(t, sw.Sweep(t.Context()))
		for _, test := range tests {
			for _, name := range namesByID[test.id] {
				assert.Equal(t, test.isLive, strings.Contains(sw.historyOf(name), "null"), "pass %d: %q", pass, name)
			}
		}
	}
}

// TestUploadRuleIsWithdrawnDuringPass fails if an upload is ended by the rules of the pass's beginning.
func TestUploadRuleIsWithdrawnDuringPass(t *testing.T) {
	indexURL := startIndex(t)
	proxyURL, setFault := gate.HTTP(t, indexURL)
	sw := newTestSweeperAt(t, proxyURL)
	client := newTestSweeperAt(t, indexURL)

	bucket := sw.setBucket("b", "ID", "", abortAfter3)
	upload := buckets.UploadsOf("b", bucket) + "/cat" + buckets.IDSeparator + "id"
	sw.add(upload, "null:3")
	sw.add(buckets.PartName("id", 1), "null")

	withdraw := sync.OnceFunc(func() { client.setBucket("b", "ID", "", keep1) })
	setFault(func(r *http.Request, _ string) (int, string) {
		if strings.HasSuffix(r.URL.Path, "/_search") {
			withdraw()
		}
		return 0, ""
	})

	require.NoError(t, sw.Sweep(t.Context()))
	require.Equal(t, "null", sw.historyOf(upload))
}

// TestEverySuccessorIsConfirmed checks that a replaced version stays if the index has discarded its
// successor, wherever it is in a batch.
func TestEverySuccessorIsConfirmed(t *testing.T) {
	sw := newTestSweeper(t)
	cat := sw.add("cat", "null null")
	dog := sw.add("dog", "null")
	discarded := es.Metadata{Name: "dog", Version: 2}

	found := batch{replaced: []es.Metadata{cat[0], dog[0]}, successors: []es.Metadata{cat[1], discarded}}
	assert.Error(t, sw.removeBatch(t.Context(), found))
	assert.Equal(t, "null", sw.historyOf("dog"))
}

// TestMarkerAboveUnknownVersion checks that a marker stays if what it hides cannot be read.
func TestMarkerAboveUnknownVersion(t *testing.T) {
	sw := newTestSweeper(t)
	marker := sw.add("cat", "v marker")[1]
	damaged := es.Metadata{Name: "cat", Version: 7}
	require.NoError(t, sw.store.Metadata.Document("cat_1").Overwrite(t.Context(), damaged))

	removed, err := sw.removeMarker(t.Context(), marker)
	require.NoError(t, err)
	assert.False(t, removed)

	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	_, err = sw.hasOlder(canceled, marker)
	assert.Error(t, err)
}

// TestDamageStaysLocal checks that a damaged version changes nothing for the names after it.
func TestDamageStaysLocal(t *testing.T) {
	sw := newTestSweeper(t)
	bucket := sw.setBucket("photos", "ID", "Enabled", expireAfter3)
	upload := buckets.UploadsOf("photos", bucket) + "/cat" + buckets.IDSeparator
	sw.add(upload+"live", "null:9")
	sw.add(buckets.PartName("live", 1), "null")
	sw.add("photos/a", "v:9")
	sw.add("photos/b", "v:9")

	for id, name := range map[string]string{
		"upload":     upload + "damaged",
		"part":       buckets.PartName("stopped", 1),
		"photos/a_2": "elsewhere", // the listing of the bucket does not show this one
	} {
		damaged := es.Metadata{Name: name, Version: 7}
		require.NoError(t, sw.store.Metadata.Document(id).Overwrite(t.Context(), damaged))
	}

	require.NoError(t, sw.Sweep(t.Context()))
	assert.Equal(t, "null", sw.historyOf(upload+"live"))
	assert.Equal(t, "null", sw.historyOf(buckets.PartName("live", 1)))
	assert.Equal(t, "v marker", sw.historyOf("photos/b"))
}

// TestFailedRemovalIsReported checks that each step of a pass reports what it could not remove, and
// that the next pass makes up for it.
func TestFailedRemovalIsReported(t *testing.T) {
	refuseRemovals := func(r *http.Request, _ string) (int, string) {
		if strings.HasSuffix(r.URL.Path, "/_bulk") {
			return http.StatusBadRequest, "{}"
		}
		return 0, ""
	}

	proxyURL, setFault := gate.HTTP(t, startIndex(t))
	sw := newTestSweeperAt(t, proxyURL)
	sw.setBucket("films", "ID", "Enabled", keep1)
	sw.setBucket("photos", "ID", "Enabled", keep1) // its success must not hide the error

	for _, test := range []struct{ name, before, after string }{
		{"films/cat", "v v v", "- v v"},
		{buckets.PartName("ended", 1), "null", "-"},
		{"logs/cat", "null null", "- null"},
	} {
		sw.add(test.name, test.before)
		setFault(refuseRemovals)
		assert.Error(t, sw.Sweep(t.Context()), test.name)

		setFault(nil)
		require.NoError(t, sw.Sweep(t.Context()))
		assert.Equal(t, test.after, sw.historyOf(test.name), test.name)
	}
}

// TestMoreHiddenVersionsThanOneBatch lets a batch end within a deleted object. The version that
// hides it must wait for the last batch, or the object would reappear between the two.
func TestMoreHiddenVersionsThanOneBatch(t *testing.T) {
	const numReplaced = buckets.PageSize + 1
	indexURL := startIndex(t)
	proxyURL, setFault := gate.HTTP(t, indexURL)
	sw := newTestSweeperAt(t, proxyURL)

	var bulk bytes.Buffer // one request is much faster than one for each version
	for number := 1; number <= numReplaced; number++ {
		fmt.Fprintf(&bulk, `{"index":{"_id":"cat_%d"}}`+"\n", number)
		fmt.Fprintf(&bulk, `{"name":"cat","version":%d,"hash":"any","headers":{%q:"null"}}`+"\n",
			number, buckets.VersionHeader)
	}
	response, err := http.Post(indexURL+"/metadata/_bulk", "application/x-ndjson", &bulk)
	require.NoError(t, err)
	require.NoError(t, response.Body.Close())
	hiding := sw.add("cat", "hiding")[0]
	sw.add("dog", "null null")

	isHiddenAtLastBatch := false
	setFault(func(r *http.Request, body string) (int, string) {
		if strings.HasSuffix(r.URL.Path, "/_bulk") && strings.Contains(body, `"cat_1"`) {
			_, err := sw.store.Metadata.Version(t.Context(), "cat", hiding.Version)
			isHiddenAtLastBatch = err == nil
		}
		return 0, ""
	})

	require.NoError(t, sw.removeHidden(t.Context()))
	assert.True(t, isHiddenAtLastBatch, "the first batch uncovers the versions of the second")
	assert.Equal(t, "- null", sw.historyOf("dog"))

	_, _, err = sw.store.Metadata.Newest(t.Context(), "cat")
	assert.ErrorIs(t, err, es.ErrNotFound, "one sweep leaves work for the next")
}
