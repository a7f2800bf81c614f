package s3

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7/pkg/signer"
	"github.com/stretchr/testify/require"

	"gostore/chapter12/blobs/leases"
	"gostore/chapter12/blobs/objectstream"
	"gostore/chapter12/cluster/clock"
	"gostore/chapter12/es"
	"gostore/chapter12/rs"
	"gostore/chapter12/tenants/accounts"
	"gostore/chapter12/tenants/buckets"
	"gostore/chapter12/tenants/quota"
	"gostore/common/embedded/elastic"
	"gostore/common/hash"
	"gostore/common/metrics"
	"gostore/common/service"
)

// testStore is a Service for the decisions that handlers make. Its index runs in this process. It
// has no data services, so it can do everything but read and write the content of objects.
type testStore struct {
	*Service
	t          *testing.T
	numBuckets int
	numWaits   int                        // for the caches of other services, which take no time here
	response   *httptest.ResponseRecorder // to the last request
}

// startIndex returns the URL of an empty index.
func startIndex(t *testing.T) string {
	index, err := elastic.Listen("127.0.0.1:0", t.TempDir())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, index.Close()) })
	return index.URL()
}

func newTestStore(t *testing.T) *testStore { return newTestStoreAt(t, startIndex(t)) }

func newTestStoreAt(t *testing.T, indexURL string) *testStore {
	config := es.Config{URL: indexURL, Index: "metadata"}
	metadata, err := es.New(config, metrics.New(), slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	t.Cleanup(metadata.Close)

	holder := httptest.NewServer(http.HandlerFunc(grantLeases))
	t.Cleanup(holder.Close)
	live := func() ([]string, error) {
		return slices.Repeat([]string{holder.Listener.Addr().String()}, rs.DataShards), nil
	}

	now := func() (time.Time, error) { return time.Now(), nil }
	defaults := buckets.Defaults{Store: &buckets.Store{Metadata: metadata}, Now: now}
	leaseClient := leases.New(nil, live, objectstream.NewClient(nil), metadata)
	leaseClient.ApplyDefault = defaults.Apply
	leaseClient.ConfirmBucket = defaults.Confirm

	quotas := quota.NewLedger(metadata, slog.New(slog.DiscardHandler))
	runInBackground(t, quotas.Run)

	service := &Service{
		Metadata: metadata,
		Leases:   leaseClient,
		Defaults: defaults,
		Quotas:   quotas,
		Admit:    func(context.Context) error { return nil },

		ClockOffset: func() clock.Offset { return 0 },
		TimeReached: time.Now,

		MaxComplianceDays: 3653,
	}
	service.Handler()

	store := &testStore{Service: service, t: t}
	service.awaitCaches = func() { store.numWaits++ }
	return store
}

// grantLeases responds like a data service that has enough shards of every blob.
func grantLeases(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Leased", "1h")
	body, _ := io.ReadAll(r.Body) // the client notices if something is missing
	for blob := range strings.FieldsSeq(string(body)) {
		for shard := range rs.DataShards {
			_, _ = fmt.Fprintf(w, "%s.%d\n", blob, shard)
		}
	}
}

// setAccount makes one of testAccounts the only account. It takes the place of root, with its own
// rights, because the other accounts expire on a slow machine.
func (s *testStore) setAccount(who string) {
	s.setRoot(testAccounts()[who])
}

// revokeAccount changes the secret of the account.
func (s *testStore) revokeAccount(who string) {
	account := testAccounts()[who]
	account.Secret = "another secret"
	s.setRoot(account)
}

// setRoot replaces the directory by one that cannot read any other account.
func (s *testStore) setRoot(root accounts.Account) {
	load := func(context.Context) ([]accounts.Account, error) { return nil, es.ErrUnreachable }
	s.Accounts = accounts.NewDirectory(accounts.Config{Root: root}, load, slog.New(slog.DiscardHandler))
	runInBackground(s.t, s.Accounts.Run)
}

// runInBackground calls run, and stops it when the test ends.
func runInBackground(t *testing.T, run func(context.Context)) {
	group := service.NewGroup(t.Context())
	group.Go(run)
	t.Cleanup(group.Stop)
}

// replaceHandlers lets handle do all operations.
func (s *testStore) replaceHandlers(handle func(http.ResponseWriter, *request) error) {
	for route, replaced := range s.operations {
		replaced.handle = handle
		s.operations[route] = replaced
	}
}

// send signs a request for requestFromText, and returns its outcome.
func (s *testStore) send(who, text string) string {
	s.setAccount(who)

	r := requestFromText(text)
	if who != "anonymous" {
		r.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
		r = signer.SignV4(*r, who, formSecret, "", region)
	}
	return s.sendRequest(r)
}

func (s *testStore) sendRequest(r *http.Request) string {
	s.response = httptest.NewRecorder()
	return outcomeOf(s.serve(withoutDeadlines{s.response}, r))
}

// sendInterrupted is like send, but calls interrupt between the authorization and the handler.
func (s *testStore) sendInterrupted(who, text string, interrupt func()) string {
	original := maps.Clone(s.operations)
	s.replaceHandlers(func(w http.ResponseWriter, r *request) error {
		s.operations = original
		interrupt()
		return original[r.route()].handle(w, r)
	})

	return s.send(who, text)
}

// newBucket creates a bucket of alice, and returns its name. history has the kinds of the versions
// of its object cat, the oldest first.
func (s *testStore) newBucket(prefix string, settings buckets.Bucket, history string) string {
	s.numBuckets++
	name := fmt.Sprintf("%s-%d", prefix, s.numBuckets)

	settings.ID = "first"
	settings.Owner = "alice"
	settings.Created = time.Now()
	s.editBucket(name, func(bucket *buckets.Bucket) { *bucket = settings })

	s.addVersions(name+"/cat", history)
	return name
}

// editBucket changes the settings of a bucket, without any check.
func (s *testStore) editBucket(name string, edit func(*buckets.Bucket)) {
	err := s.buckets.Change(s.t.Context(), func(all map[string]buckets.Bucket) error {
		bucket := all[name]
		edit(&bucket)
		all[name] = bucket
		return nil
	})
	require.NoError(s.t, err)
}

func (s *testStore) settingsOf(name string) buckets.Bucket {
	bucket, err := s.buckets.Current(s.t.Context(), name)
	require.NoError(s.t, err)
	return bucket
}

func (s *testStore) addVersions(name, history string) {
	for kind := range strings.FieldsSeq(history) {
		version := versionOfKind(kind)
		version.Name = name
		_, err := s.Metadata.Add(s.t.Context(), version)
		require.NoError(s.t, err)
	}
}

// historyOf returns the kinds of an object's versions, the oldest first.
func (s *testStore) historyOf(name string) string {
	var kinds []string
	for number := int64(1); ; number++ {
		version, err := s.Metadata.VersionOrTombstone(s.t.Context(), name, number)
		if err != nil {
			require.ErrorIs(s.t, err, es.ErrNotFound)
			return strings.Join(kinds, " ")
		}
		kinds = append(kinds, kindOfVersion(version))
	}
}

func kindOfVersion(version es.Metadata) string {
	switch {
	case version.Removed:
		return "-"
	case buckets.HidesObject(version):
		return "hiding"
	case buckets.IsMarker(version) && buckets.IsNull(version):
		return "null-marker"
	case buckets.IsMarker(version):
		return "marker"
	case buckets.IsNull(version):
		return "null"
	case buckets.IsNative(version):
		return "native"
	}
	return "numbered"
}

// versionOfKind is the inverse of kindOfVersion.
func versionOfKind(kind string) es.Metadata {
	headers := map[string]string{"Last-Modified": "Wed, 01 Jan 2020 00:00:00 GMT"}
	switch kind {
	case "marker":
		headers[buckets.MarkerHeader] = "true"
		return es.Metadata{Headers: headers}
	case "null-marker":
		headers[buckets.MarkerHeader] = "true"
		headers[buckets.VersionHeader] = buckets.NullID
		return es.Metadata{Headers: headers}
	case "hiding":
		headers[buckets.VersionHeader] = buckets.NullID
		return es.Metadata{Headers: headers}
	case "null":
		headers[buckets.VersionHeader] = buckets.NullID
	case "native":
		clear(headers)
	}
	headers["Etag"] = `"tag"`
	headers[buckets.TagsHeader] = "secret=yes"

	// Two pieces can be leased without a locator.
	piece := es.Blob{Hash: hash.Of([]byte("a")), Size: 1}
	return es.Metadata{
		Hash:    hash.Of([]byte("aa")).String(),
		Size:    2,
		Pieces:  2,
		Blobs:   []es.Blob{piece, piece},
		Headers: headers,
	}
}

// numberedIDOf returns the ID of a version of this kind and number.
func numberedIDOf(kind string, number int64) string {
	version := versionOfKind(kind)
	version.Version = number
	return buckets.NumberedID(version)
}
