package objects

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/iotest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter10/apiservice/erasure"
	"gostore/chapter10/apiservice/heartbeat"
	"gostore/chapter10/apiservice/locate"
	"gostore/chapter10/apiservice/objectstream"
	"gostore/chapter10/apiservice/placement"
	databeat "gostore/chapter10/dataservice/heartbeat"
	datalocate "gostore/chapter10/dataservice/locate"
	dataobjects "gostore/chapter10/dataservice/objects"
	"gostore/chapter10/dataservice/store"
	"gostore/chapter10/dataservice/temp"
	"gostore/chapter10/es"
	"gostore/chapter10/rs"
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
	monitor, dataClient := heartbeat.NewMonitor(client).WithRollCall(), objectstream.NewClient(nil)
	for range 4 {
		root = t.TempDir()
		address, shards := serveStore(t, root)
		datalocate.Answer(client, address, shards, log)
		free := func() (int64, error) { return 1 << 30, nil }
		running.Go(func() { databeat.Announce(t.Context(), client, address, "disk", free, nil) })
	}
	running.Go(func() { client.Run(t.Context()) })
	require.Eventually(t, func() bool {
		live, err := monitor.Live()
		return err == nil && len(live) == 4
	}, time.Minute, 10*time.Millisecond)

	locator := locate.NewLocator(client, monitor.Live, dataClient.Client, stats.Locates(), log)
	shards, err := erasure.NewClient(dataClient, log)
	require.NoError(t, err)
	repairer := erasure.NewRepairer(shards, locator, monitor, stats.Repaired(), log)
	return NewBlobs(locator, monitor, shards, repairer), root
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

// TestPieces reads an object with more pieces than a reader remembers. The last piece is lost.
func TestPieces(t *testing.T) {
	c, root := newBlobs(t)
	var pieces []es.Blob
	for _, content := range []string{"abc", "de"} {
		sum, err := c.Put(t.Context(), []byte(content))
		require.NoError(t, err)
		pieces = append(pieces, es.Blob{Hash: sum, Size: int64(len(content))})
	}
	pieces = append(slices.Repeat(pieces, piecesInMemory), es.Blob{Hash: hash.Of([]byte("??")), Size: 2})
	const lost = 5 * piecesInMemory // offset of the last piece
	read := func(from, to int64) (string, error) {
		r := &pieceReader{ctx: t.Context(), blobs: c, next: from, to: to}
		r.list = func() ([]es.Blob, error) { return pieces, nil }
		if err := r.openNext(); err != nil {
			return "", err
		}
		defer r.Close() // never fails
		require.Less(t, len(r.pieces), piecesInMemory, "the reader remembers too many pieces")
		r.pieces = r.pieces[:min(1, len(r.pieces))] // so that it must read the list again soon
		got, err := io.ReadAll(r)
		return string(got), err
	}

	t.Run("a range has several pieces", func(t *testing.T) {
		got, err := read(6, 14)
		require.NoError(t, err, "a range of four pieces cannot be read")
		require.Equal(t, "bcdeabcd", got, "a range of four pieces returns %q instead of bcdeabcd", got)
	})
	t.Run("a lost piece is an error, not the end", func(t *testing.T) {
		got, err := read(lost-5, lost+2)
		require.True(t, httpd.IsUnavailable(err), "the error for a lost piece is %v instead of a 503", err)
		require.Equal(t, "abcde", got, "the pieces before a lost one are not returned")
	})
	t.Run("the list is too short", func(t *testing.T) {
		_, err := read(lost+2, lost+3)
		require.ErrorIs(t, err, io.ErrUnexpectedEOF, "the error of readList is not returned")
	})
	t.Run("a range ends before a lost piece", func(t *testing.T) {
		got, err := read(lost-5, lost)
		require.NoError(t, err, "the reader opens a piece after the end of its range")
		require.Equal(t, "abcde", got, "a range of two whole pieces returns %q instead of abcde", got)
		got, _ = read(1, 2)
		require.Equal(t, "b", got, "a range inside one piece returns %q instead of b", got)
	})
	t.Run("from piece to piece", func(t *testing.T) { testNextPiece(t, c, pieces[:4]) })
	t.Run("three data services cannot store a piece", func(t *testing.T) {
		require.NoError(t, os.RemoveAll(filepath.Join(root, "temp")))
		_, err := c.Put(t.Context(), make([]byte, rs.StripeSize))
		require.ErrorContains(t, err, "need 5 on 4")
	})
}

// TestPiecesAreWrittenInStripes fails if io.Copy moves an object in pieces through its own buffer.
func TestPiecesAreWrittenInStripes(t *testing.T) {
	c, _ := newBlobs(t)
	content := make([]byte, 2*rs.StripeSize)
	piece := es.Blob{Hash: hash.Of(content), Size: int64(len(content))}
	_, err := c.Put(t.Context(), content)
	require.NoError(t, err)
	lost := es.Blob{Hash: hash.Of([]byte("??")), Size: 2}

	copyRange := func(from, to int64) (writeSizes, error) {
		r := &pieceReader{ctx: t.Context(), blobs: c, next: from, to: to}
		r.list = func() ([]es.Blob, error) { return []es.Blob{piece, piece, lost}, nil }
		require.NoError(t, r.openNext())
		defer r.Close() // never fails

		var sizes writeSizes
		_, err := io.Copy(&sizes, r)
		return sizes, err
	}

	sizes, err := copyRange(1, 2*piece.Size-2)
	require.NoError(t, err)
	require.Equal(t, writeSizes{rs.StripeSize - 1, rs.StripeSize, rs.StripeSize, rs.StripeSize - 2}, sizes)

	_, err = copyRange(piece.Size, 2*piece.Size+lost.Size)
	require.True(t, httpd.IsUnavailable(err), "the error for a lost piece is %v instead of a 503", err)
}

// writeSizes records the length of each write.
type writeSizes []int

func (s *writeSizes) Write(p []byte) (int, error) {
	*s = append(*s, len(p))
	return len(p), nil
}

// openPiece is a piece that a reader has open.
type openPiece struct {
	io.Reader
	closed int
}

func (p *openPiece) Close() error { p.closed++; return nil }

// testNextPiece has a reader at the end of the first piece of abc, de, abc, de.
func testNextPiece(t *testing.T, c *Blobs, pieces []es.Blob) {
	broken := errors.New("broken")
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	for _, test := range []struct {
		situation         string
		ctx               context.Context
		pieceErr, listErr error
		want              string
		lists             int
	}{
		{"nothing fails", t.Context(), io.EOF, nil, "deabcde", 1},
		{"a piece breaks off", t.Context(), io.ErrUnexpectedEOF, nil, "", 0},
		{"the error of a piece only wraps io.EOF", t.Context(), fmt.Errorf("connection lost: %w", io.EOF), nil, "", 0},
		{"the list cannot be read", t.Context(), io.EOF, broken, "", 1},
		{"r.ctx is canceled", canceled, io.EOF, nil, "", 1},
	} {
		first, lists := &openPiece{Reader: iotest.ErrReader(test.pieceErr)}, 0
		r := &pieceReader{ctx: test.ctx, blobs: c, current: first, offset: 3, next: 3, to: 10}
		r.list = func() ([]es.Blob, error) {
			if lists++; test.listErr != nil {
				return nil, test.listErr
			}
			return pieces, nil
		}
		got, err := io.ReadAll(iotest.OneByteReader(r))
		require.Equal(t, test.want, string(got),
			"the reader returns %q instead of %q if %s", got, test.want, test.situation)
		require.Equal(t, test.want == "", err != nil, "the error of the reader is %v if %s", err, test.situation)
		require.LessOrEqual(t, lists, test.lists, "the list is read again, although r.pieces is not empty")
		require.NoError(t, r.Close())
		require.Equal(t, 1, first.closed,
			"a piece is closed %d times instead of once if %s", first.closed, test.situation)
	}
}

// TestNothingIsStoredWithoutBroker checks that content is not acknowledged while the data services are unknown.
func TestNothingIsStoredWithoutBroker(t *testing.T) {
	log, stats := slog.New(slog.DiscardHandler), metrics.New()
	client, err := rabbitmq.New("amqp://localhost", "", nil, stats, log) // never connects
	require.NoError(t, err)
	monitor := heartbeat.NewMonitor(client)
	c := NewBlobs(locate.NewLocator(client, monitor.Live, nil, stats.Locates(), log), monitor, nil, nil)
	_, err = c.Put(t.Context(), []byte("content"))
	require.Error(t, err)
	require.Error(t, c.storeBlob(t.Context(), rs.Blob{}, nil, placement.Locations{}))
}
