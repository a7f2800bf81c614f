package blobs

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/blobs/erasure"
	"gostore/chapter12/blobs/locate"
	"gostore/chapter12/blobs/objectstream"
	"gostore/chapter12/cluster/heartbeat"
	"gostore/chapter12/cluster/members"
	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/cluster/vitals"
	databeat "gostore/chapter12/dataservice/heartbeat"
	datalocate "gostore/chapter12/dataservice/locate"
	dataobjects "gostore/chapter12/dataservice/objects"
	"gostore/chapter12/dataservice/store"
	"gostore/chapter12/dataservice/temp"
	"gostore/chapter12/rs"
	"gostore/common/embedded/broker"
	"gostore/common/files"
	"gostore/common/hash"
	"gostore/common/httpd"
	"gostore/common/metrics"
	"gostore/common/rabbitmq"
)

// newBlobs starts a broker and four data services in this process. It also returns the root of one of them.
func newBlobs(t *testing.T) (c *Blobs, root string) {
	log, stats := slog.New(slog.DiscardHandler), metrics.New()
	server, err := broker.Listen("127.0.0.1:0")
	require.NoError(t, err)
	var running sync.WaitGroup
	t.Cleanup(func() { running.Wait(); require.NoError(t, server.Close()) })
	client, err := rabbitmq.New(server.URL(), "", nil, stats, log)
	require.NoError(t, err)
	client.Store = func(context.Context) (string, error) { return "ours", nil } // or the data services would wait
	monitor, dataClient := heartbeat.NewMonitor(client).WithRollCall(), objectstream.NewClient(nil)
	for range 4 {
		root = t.TempDir()
		address, shards := serveStore(t, root)
		datalocate.Answer(client, address, shards, log)
		free := func() (int64, error) { return 1 << 30, nil }
		running.Go(func() {
			databeat.Announce(t.Context(), client, address, func() string { return "disk 1 rack 0 0 3" }, free, nil)
		})
	}
	running.Go(func() { client.Run(t.Context()) })
	require.Eventually(t, func() bool {
		live, err := monitor.Live()
		return err == nil && len(live) == 4
	}, time.Minute, 10*time.Millisecond)

	all := members.New(monitor, nil, nil, log) // without a map
	locator := locate.NewLocator(client, all, dataClient.Client, stats.Locates(), log)
	shards, err := erasure.NewClient(dataClient, log)
	require.NoError(t, err)
	reporter := vitals.NewReporter(nil, "", nil, stats)
	repairer := erasure.NewRepairer(shards, locator, all, stats.Repaired(), log)
	return New(locator, all, shards, repairer, reporter), root
}

func serveStore(t *testing.T, root string) (address string, shards *store.Store) {
	dir, err := files.Open(root)
	require.NoError(t, err)
	shards, err = store.Open(dir, time.Hour, metrics.New())
	require.NoError(t, err)
	server := httptest.NewServer(httpd.Routes{
		"objects": dataobjects.Handler(shards), "temp": temp.Handler(temp.NewUploads(shards)),
	})
	t.Cleanup(func() { server.Close(); require.NoError(t, dir.Close()) })
	return server.Listener.Addr().String(), shards
}

// TestPutAndOpen stores a blob on four data services, and then loses one of them.
func TestPutAndOpen(t *testing.T) {
	c, root := newBlobs(t)
	content := bytes.Repeat([]byte("ab"), rs.StripeSize)
	blob := rs.NewBlob(int64(len(content)), hash.Of(content))
	_, err := c.Put(t.Context(), blob.Hash(), content)
	require.NoError(t, err)

	reader, err := c.Open(t.Context(), blob, 1, blob.Size()-2)
	require.NoError(t, err)
	defer reader.Close() // never fails
	var got writes
	_, err = io.Copy(&got, reader)
	require.NoError(t, err)
	want := writes{string(content[1:rs.StripeSize]), string(content[rs.StripeSize : len(content)-2])}
	require.True(t, slices.Equal(want, got), "io.Copy does not get the range in whole stripes")

	_, err = c.Open(t.Context(), rs.NewBlob(2, hash.Of([]byte("??"))), 0, 2)
	require.True(t, httpd.IsUnavailable(err), "the error for a lost blob is %v instead of a 503", err)

	require.NoError(t, os.RemoveAll(filepath.Join(root, "temp")))
	content = make([]byte, rs.StripeSize)
	_, err = c.Put(t.Context(), hash.Of(content), content)
	require.ErrorContains(t, err, "need 5 on 4")
}

// writes records each write.
type writes []string

func (w *writes) Write(p []byte) (int, error) {
	*w = append(*w, string(p))
	return len(p), nil
}

// TestNothingIsStoredWithoutBroker checks that content is not acknowledged while the data services are unknown.
func TestNothingIsStoredWithoutBroker(t *testing.T) {
	log, stats := slog.New(slog.DiscardHandler), metrics.New()
	client, err := rabbitmq.New("amqp://localhost", "", nil, stats, log) // never connects
	require.NoError(t, err)
	monitor := members.New(heartbeat.NewMonitor(client), nil, nil, log)
	c := New(locate.NewLocator(client, monitor, nil, stats.Locates(), log), monitor, nil, nil, nil)
	_, err = c.Put(t.Context(), hash.Of(nil), nil)
	require.Error(t, err)
	require.Error(t, c.storeBlob(t.Context(), rs.Blob{}, nil, placement.Locations{}))
}
