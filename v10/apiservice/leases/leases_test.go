package leases

import (
	"context"
	"errors"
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

	"github.com/stretchr/testify/require"

	"gostore/chapter10/apiservice/objectstream"
	"gostore/chapter10/apiservice/placement"
	"gostore/chapter10/es"
	"gostore/chapter10/rs"
	"gostore/common/embedded/elastic"
	"gostore/common/hash"
	"gostore/common/httpd"
	"gostore/common/metrics"
)

const (
	fiveShards = "1h 2h 3h 4h 5h gone"
	fourShards = "1h 2h 3h 4h gone gone"
)

// large returns a blob with six shards.
func large() []es.Blob { return []es.Blob{{Hash: hash.Of([]byte("x")), Size: rs.StripeSize}} }

// newClient returns a Client without metadata. replies has a word for each shard: how long its data service protects
// it, or "gone". Shards with the same word are on the same data service. No data service has a blob with the hash 0.
func newClient(t *testing.T, replies string) *Client {
	var located placement.Locations
	addresses := map[string]string{}
	for shard, reply := range strings.Fields(replies) {
		if addresses[reply] == "" {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				w.Header().Set("Leased", reply)
				body, _ := io.ReadAll(r.Body) // the client notices if something is missing
				for blob := range strings.FieldsSeq(string(body)) {
					for shard, word := range strings.Fields(replies) {
						if word == reply && blob != (hash.Hash{}).Hex() {
							_, _ = fmt.Fprintf(w, "%s.%d\n", blob, shard)
						}
					}
				}
			}))
			t.Cleanup(server.Close)
			addresses[reply] = server.Listener.Addr().String()
		}
		located[shard] = addresses[reply]
	}
	locate := func(context.Context, rs.Blob) (placement.Locations, bool, error) { return located, true, nil }
	live := func() ([]string, error) { return slices.Collect(maps.Values(addresses)), nil }
	return &Client{locate: locate, live: live, dataClient: objectstream.NewClient(nil)}
}

func newMetadata(t *testing.T) *es.Client {
	server, err := elastic.Listen("127.0.0.1:0", t.TempDir())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Close()) })
	metadata, err := es.New(es.Config{URL: server.URL(), Index: "metadata"}, metrics.New(), slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	t.Cleanup(metadata.Close)
	return metadata
}

func requireUnavailable(t *testing.T, err error) {
	t.Helper()
	require.True(t, httpd.IsUnavailable(err), "want a 503, got %v", err)
}

// TestLeaseQuorum checks that a lease needs five shards on four data services, and ends when the first shard loses its
// protection.
func TestLeaseQuorum(t *testing.T) {
	for _, replies := range []string{fiveShards, "4h 4h 1h 2h 3h"} {
		start := time.Now()
		until, err := newClient(t, replies).lease(t.Context(), large(), writeQuorum)
		require.NoError(t, err, replies)
		require.WithinRange(t, until.Add(-time.Hour), start, time.Now(), replies)
	}
	for _, replies := range []string{"", fourShards, "1h 1h 2h 2h 3h 3h"} {
		_, err := newClient(t, replies).lease(t.Context(), large(), writeQuorum)
		requireUnavailable(t, err)
	}
}

// TestLeaseOfCopies checks that the size in a version or a record decides how many shards a lease needs.
func TestLeaseOfCopies(t *testing.T) {
	ctx, metadata := t.Context(), newMetadata(t)
	m := es.Metadata{Name: "name", Size: 1, Hash: hash.Of([]byte("x")).String()}
	for replies, isEnough := range map[string]bool{"1h 2h gone": true, "1h 1h gone": false, "1h gone gone": false} {
		c := newClient(t, replies)
		c.esClient = metadata
		_, err := c.AddVersion(ctx, m, nil)
		require.Equal(t, isEnough, err == nil, "%s: %v", replies, err)
		err = c.AddRecord(ctx, es.Record{Upload: "id", Blob: es.Blob{Hash: large()[0].Hash, Size: 1}, Piece: &es.Piece{}})
		require.Equal(t, isEnough, err == nil, "%s: %v", replies, err)
	}
}

// TestReuse checks that blobs that are already named need four shards, wherever they are. Each blob of each batch counts.
func TestReuse(t *testing.T) {
	many, add := slices.Repeat(large(), batchSize+1), func(context.Context) error { return nil }
	for _, blobs := range [][]es.Blob{large(), many} {
		require.NoError(t, newClient(t, "1h 1h 2h 2h").Reuse(t.Context(), blobs, add))
		requireUnavailable(t, newClient(t, "1h 2h 3h gone").Reuse(t.Context(), blobs, add))
	}
	requireUnavailable(t, newClient(t, fiveShards).Reuse(t.Context(), append(many, es.Blob{}), add))
}

// TestLeaseCountsFromTheRequest checks that the wait for a response does not extend a lease, and that the first batch
// decides when it ends. Otherwise a request would rely on a protection that has ended.
func TestLeaseCountsFromTheRequest(t *testing.T) {
	arrived := make(chan time.Time, 2)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		arrived <- time.Now()
		w.Header().Set("Leased", "1h")
		for shard := range rs.Shards {
			_, _ = fmt.Fprintln(w, rs.Name(large()[0].Hash, shard)) // the client notices if it is missing
		}
	}))
	t.Cleanup(server.Close)
	c := newClient(t, "")
	c.live = func() ([]string, error) { return []string{server.Listener.Addr().String()}, nil }
	until, err := c.lease(t.Context(), slices.Repeat(large(), batchSize+2), readQuorum)
	require.NoError(t, err)
	require.False(t, until.After((<-arrived).Add(time.Hour)), "the lease ends after the protection of a shard")
}

// TestNothingNamesLostContent checks that a version or a record is added only if its content could be leased.
func TestNothingNamesLostContent(t *testing.T) {
	ctx, metadata := t.Context(), newMetadata(t)
	lost, stored := newClient(t, fourShards), newClient(t, fiveShards)
	lost.esClient, stored.esClient = metadata, metadata

	m := es.Metadata{Name: "name", Size: rs.StripeSize, Hash: hash.Of([]byte("x")).String()}
	_, err := lost.AddVersion(ctx, m, nil)
	requireUnavailable(t, err)
	version, err := stored.AddVersion(ctx, m, nil)
	require.NoError(t, err)
	require.EqualValues(t, 1, version)

	record := es.Record{Upload: "id", Number: 1, Blob: large()[0], Piece: &es.Piece{}}
	requireUnavailable(t, lost.AddRecord(ctx, record))
	require.NoError(t, stored.AddRecord(ctx, record))
	require.ErrorIs(t, stored.AddRecord(ctx, record), es.ErrExists)
}

// TestLeaseEnds checks that the end of a lease cancels the request to Elasticsearch. If the request succeeds anyway,
// the PUT is acknowledged only if its content is still there.
func TestLeaseEnds(t *testing.T) {
	ctx, c := t.Context(), newClient(t, "1ns 2ns 3ns 4ns 5ns")
	canceled := func(ctx context.Context) error { return ctx.Err() }
	late := func(context.Context) error { return nil }
	lost := func(context.Context) error { c.locate = newClient(t, fourShards).locate; return nil }
	requireUnavailable(t, c.withLease(ctx, large(), writeQuorum, time.Time{}, canceled))
	require.NoError(t, c.withLease(ctx, large(), writeQuorum, time.Time{}, late))
	requireUnavailable(t, c.withLease(ctx, large(), writeQuorum, time.Time{}, lost))
}

// TestConditionIsCheckedAgain lets another writer take the number between the check and the write.
func TestConditionIsCheckedAgain(t *testing.T) {
	c, errTaken := newClient(t, fiveShards), errors.New("taken")
	c.esClient = newMetadata(t)
	m := es.Metadata{Name: "name", Size: rs.StripeSize, Hash: hash.Of([]byte("x")).String()}
	_, err := c.AddVersion(t.Context(), m, func(newest es.Metadata) error {
		if newest.Version > 0 {
			return errTaken
		}
		_, err := c.esClient.Add(t.Context(), m)
		return err
	})
	require.ErrorIs(t, err, errTaken)
	version, err := c.AddVersion(t.Context(), m, func(es.Metadata) error { return nil })
	require.NoError(t, err)
	require.EqualValues(t, 2, version)
}

// TestFailedAddIsReported cancels a request between the check and the write. After that the check fails too, which must
// not look like an object without versions.
func TestFailedAddIsReported(t *testing.T) {
	c := &Client{esClient: newMetadata(t)}
	ctx, cancel := context.WithCancel(t.Context())
	allows := func(es.Metadata) error { cancel(); return nil }
	_, err := c.Add(ctx, es.Metadata{Name: "name"}, allows)
	require.Error(t, err)
	_, err = c.CheckCondition(ctx, "name", allows)
	require.Error(t, err)
}

// TestCopyNeedsFourDataServices checks that a copy is refused as a PUT would be, even if its blob can be leased.
func TestCopyNeedsFourDataServices(t *testing.T) {
	_, err := newClient(t, "1h 1h 2h 2h 3h 3h").AddCopy(t.Context(), es.Metadata{Name: "copy", Blobs: large()}, nil)
	requireUnavailable(t, err)
}
