package fault

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
	"gostore/tools/gate"
)

// resumeTests lists the tests for what chapter 6 adds.
func resumeTests() []suite.Test {
	return []suite.Test{
		{Name: "RangeNeedsItsStripes", Run: rangeNeedsItsStripes, Needs: suite.Alone | suite.OwnStore | suite.Simulated},
		{Name: "APIServiceKilledInMidPatch", Run: apiServiceKilledInMidPatch, Needs: suite.Exclusive},
		{Name: "DataServicesGoneInMidUpload", Run: dataServicesGoneInMidUpload, Needs: suite.Exclusive | suite.Simulated},
		{Name: "OffsetNeedsShards", Run: offsetNeedsShards, Needs: suite.Exclusive | suite.Simulated},
		{Name: "OffsetNeedsItsRecord", Run: offsetNeedsItsRecord, Needs: suite.OwnStore | suite.Simulated},
		{Name: "UnacknowledgedUpload", Run: unacknowledgedUpload, Needs: suite.OwnStore | suite.Simulated},
		{Name: "FrozenAPIServiceWakesUp", Run: frozenAPIServiceWakesUp, Needs: suite.Exclusive},
		{Name: "OneVersionWhoeverFreezes", Run: oneVersionWhoeverFreezes, Needs: suite.Exclusive},
		{Name: "LargeUpload", Run: largeUpload, Needs: suite.OwnStore},
	}
}

// rangeNeedsItsStripes gets single bytes of a large object. Data services must send only the stripes that contain
// them, and connections must stay usable.
func rangeNeedsItsStripes(t *testing.T, s *suite.Store) {
	const objectSize, ranges = 40 << 20, 20
	s, gates := s.BehindGates(t)
	name, body := suite.NewName(), s.NewBody(objectSize)
	s.PutSix(t, name, body) // a missing sixth shard would be repaired, which reads the whole object
	connectionsBefore, bytesBefore := traffic(gates)
	for i := range ranges {
		at := 7 + i*objectSize/ranges
		header := http.Header{"Range": {fmt.Sprintf("bytes=%d-%d", at, at)}}
		got, err := s.DoWith(t.Context(), http.MethodGet, suite.ObjectURL(s.API[0], name), header, nil)
		require.NoError(t, err)
		require.Equal(t, body[at:at+1], got.Body)
	}
	connections, bytes := traffic(gates)
	require.Less(t, bytes-bytesBefore, int64(ranges*suite.Stripe*5/4))
	require.LessOrEqual(t, connections-connectionsBefore, 2*suite.Shards) // a canceled request would close its connection
}

func traffic(gates []*gate.Gate) (connections int, bytes int64) {
	for _, g := range gates {
		c, b := g.Traffic()
		connections, bytes = connections+c, bytes+b
	}
	return connections, bytes
}

// beginPatch starts a PATCH for the rest of an upload, but sends only the byte range [from, to). It waits until all but
// the last piece of that range are stored. end cancels the request.
func beginPatch(t *testing.T, s *suite.Store, u suite.Upload, from, to int) (end func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	reader, writer := io.Pipe()
	request, err := http.NewRequestWithContext(ctx, http.MethodPatch, s.API[0]+u.ID, reader)
	require.NoError(t, err)
	request.ContentLength = int64(len(u.Body) - from)
	request.Header = suite.PatchHeader(from)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if response, err := s.HTTP.Do(request); err == nil {
			_ = response.Body.Close() // other tests check the result
		}
	}()
	_, err = writer.Write(u.Body[from:to])
	require.NoError(t, err)
	s.AwaitOffset(t, s.API[1], u, to-(to-from)%suite.MaxPiece)
	return func() { cancel(); _ = writer.Close(); <-ended }
}

// apiServiceKilledInMidPatch kills an API service during a PATCH, and continues through the other one. The client may
// have to send at most one piece again.
func apiServiceKilledInMidPatch(t *testing.T, s *suite.Store) {
	u := s.BeginUpload(t, s.NewBody(40<<20))
	s.RequirePatch(t, s.API[1], u, 0, 1_000_000)
	for _, sent := range []int{15 << 20, 35 << 20} {
		end := beginPatch(t, s, u, s.Offset(t, s.API[1], u), sent)
		before := s.Offset(t, s.API[1], u)
		s.Cluster.API[0].Kill()
		end()
		offset := s.Offset(t, s.API[1], u)
		require.GreaterOrEqual(t, offset, before, "the offset has decreased after an API service was killed")
		require.Greater(t, offset, sent-suite.MaxPiece, "more than a piece was lost when an API service was killed")
		require.LessOrEqual(t, offset, sent, "the offset is beyond the bytes that were sent")
		require.NoError(t, s.Cluster.API[0].Resume())
		require.NoError(t, s.Cluster.AwaitHealthy(t.Context()))
	}
	s.RequirePatch(t, s.API[0], u, s.Offset(t, s.API[0], u), len(u.Body))
	s.RequireUploaded(t, u)
}

// offsetNeedsShards sends a PATCH while three data services are down. Its bytes cannot be stored, so the offset must
// not move: the client would not send them again.
func offsetNeedsShards(t *testing.T, s *suite.Store) {
	s.AwaitSix(t)
	u := s.BeginUpload(t, s.NewBody(200_000))
	for _, p := range s.Cluster.Data[:3] {
		p.Kill()
	}

	got := s.Patch(t, s.API[0], u, 0, 100_000)
	suite.RequireError(t, http.StatusServiceUnavailable, got, "a PATCH whose piece cannot be stored")
	require.Zero(t, s.Offset(t, s.API[1], u), "the offset has moved, although the piece could not be stored")
}

// offsetNeedsItsRecord makes Elasticsearch refuse the record of a piece, and then the version. The client must be told
// to try again, and the upload must continue.
func offsetNeedsItsRecord(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t)
	refuse := func(index string) {
		set(func(r *http.Request, _ string) (int, string) {
			if r.Method == http.MethodPut && strings.HasPrefix(r.URL.Path, "/"+index+"/") {
				return http.StatusServiceUnavailable, "{}"
			}
			return 0, ""
		})
	}
	u := s.BeginUpload(t, s.NewBody(2000))
	refuse(s.Cluster.Index() + "-uploads")
	got := s.Patch(t, s.API[0], u, 0, 1000)
	require.Equal(t, http.StatusServiceUnavailable, got.Status, "PATCH returns %d instead of 503 if a piece cannot be recorded", got.Status)
	refuse(s.Cluster.Index())
	got = s.Patch(t, s.API[0], u, 0, 2000)
	require.Equal(t, http.StatusServiceUnavailable, got.Status, "PATCH returns %d instead of 503 if the version cannot be added", got.Status)
	refuse("none")
	s.RequirePatch(t, s.API[0], u, 2000, 2000)
	got = s.Get(t, u.Name)
	require.NotEqual(t, http.StatusNotFound, got.Status, "an empty PATCH does not finish an upload that has all bytes")
	s.RequireUploaded(t, u)
}

// unacknowledgedUpload makes Elasticsearch show a record, and then a version, that it has not acknowledged. It may
// discard both, so a HEAD must not report them.
func unacknowledgedUpload(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t)
	u := s.BeginUpload(t, s.NewBody(2000))

	for i, index := range []string{s.Cluster.Index() + "-uploads", s.Cluster.Index()} {
		from := i * 1000
		set(gate.Unacknowledged(index))
		suite.RequireError(t, http.StatusServiceUnavailable, s.Patch(t, s.API[0], u, from, from+1000))
		_, err := s.TryOffset(t, s.API[1], u)
		require.Error(t, err, "HEAD reports a write to %s that it has only read", index)

		set(nil)
		require.Equal(t, from+1000, s.Offset(t, s.API[1], u))
	}
	s.RequireUploaded(t, u)
}

// dataServicesGoneInMidUpload kills one data service, and then another. The upload must continue, and end with as
// many shards as a PUT needs.
func dataServicesGoneInMidUpload(t *testing.T, s *suite.Store) {
	s.AwaitSix(t)
	u := s.BeginUpload(t, s.NewBody(5_000_000))
	s.RequirePatch(t, s.API[0], u, 0, 1_500_000)
	for i, to := range []int{2_500_000, 3_500_000} {
		s.Cluster.Data[i].Kill()
		var at int
		suite.Eventually(t, suite.RepairTimeout, func() (err error) {
			at, err = s.TryOffset(t, s.API[i], u)
			return err
		})
		require.Less(t, at, to)
		s.RequirePatch(t, s.API[i], u, at, to)
	}
	s.RequirePatch(t, s.API[0], u, 3_500_000, len(u.Body))
	s.RequireUploaded(t, u)
	suite.Eventually(t, suite.RepairTimeout, func() error {
		locations, err := s.Located(t.Context(), u.Body)
		if err == nil && len(locations) < suite.DataShards+1 {
			err = fmt.Errorf("%d shards", len(locations))
		}
		return err
	})
}

// frozenAPIServiceWakesUp freezes an API service that has not stored all bytes of a PATCH. The client then sends other
// bytes through the other API service. When the first one wakes up, it must discard its bytes.
func frozenAPIServiceWakesUp(t *testing.T, s *suite.Store) {
	right := s.NewBody(12_000_000)
	u := s.BeginUpload(t, right)
	s.RequirePatch(t, s.API[1], u, 0, 1_000_000)
	wrong := u
	wrong.Body = append(bytes.Clone(right[:1_000_000]), s.NewBody(11_000_000)...)
	end := beginPatch(t, s, wrong, 1_000_000, 4_000_000)
	sleeper := s.Cluster.API[0]
	require.NoError(t, sleeper.Freeze())
	end()
	require.Equal(t, 1_000_000, s.Offset(t, s.API[1], u))
	s.RequirePatch(t, s.API[1], u, 1_000_000, 3_000_000)
	require.NoError(t, sleeper.Resume())
	require.NoError(t, s.Cluster.AwaitHealthy(t.Context()))
	require.Equal(t, 3_000_000, s.Offset(t, s.API[0], u), "it waits for its own PATCH")
	s.RequirePatch(t, s.API[0], u, 3_000_000, len(right))
	s.RequireUploaded(t, u)
}

// oneVersionWhoeverFreezes freezes an API service at a random moment of an upload's last request, while others add
// versions of the same name. The other API service completes the upload, and then the first one wakes up. The upload
// must become exactly one version.
func oneVersionWhoeverFreezes(t *testing.T, s *suite.Store) {
	rounds := 5
	if suite.IsLong() {
		rounds = 50
	}
	s.AwaitSix(t) // the test before may have restarted the API service
	for range rounds {
		u := s.BeginUpload(t, s.NewBody(1000))
		put := func() {
			got := s.Send(t, http.MethodPut, suite.ObjectURL(s.API[1], u.Name), s.NewBody(10))
			require.Equal(t, http.StatusOK, got.Status, "%s", got.Body)
		}
		var sending sync.WaitGroup
		sending.Go(func() {
			_, _ = s.DoWith(t.Context(), http.MethodPatch, s.API[0]+u.ID, suite.PatchHeader(0), u.Body) // it may be cut off
		})
		pause(t.Context(), rand.N(30*time.Millisecond))
		require.NoError(t, s.Cluster.API[0].Freeze())
		put()
		if at := s.Offset(t, s.API[1], u); at == 0 {
			s.RequirePatch(t, s.API[1], u, 0, len(u.Body))
		}
		put()
		require.NoError(t, s.Cluster.API[0].Resume())
		sending.Wait()

		// The broker drops a client that is frozen for two heartbeats. Resume waits until all services are healthy.
		require.NoError(t, s.Cluster.Resume(t.Context()))
		require.Equal(t, len(u.Body), s.Offset(t, s.API[0], u))
		list, err := s.Versions(t.Context(), s.API[1], u.Name)
		require.NoError(t, err)
		require.Len(t, list, 3)
	}
}

// largeUpload sends 10 GiB in pieces of 64 MiB. The resident memory of every process must stay below 64 MiB.
func largeUpload(t *testing.T, s *suite.Store) {
	if !suite.IsLong() {
		t.Skip("long form only: it takes minutes and 15 GiB of disk")
	}
	s = s.Another(t, func(*cluster.Config) {})
	s.HTTP.Timeout = 0
	plain, sum := time.Now(), sumOf(t, stream())
	putLarge(t, s, suite.NewName(), sum)
	put := time.Since(plain)
	name, start, body := suite.NewName(), time.Now(), bufio.NewReaderSize(stream(), 1<<20)
	header := http.Header{"Tus-Resumable": {"1.0.0"}, "Upload-Length": {fmt.Sprint(large())}, "Digest": {"SHA-256=" + sum}}
	begun, err := s.DoWith(t.Context(), http.MethodPost, suite.ObjectURL(s.API[0], name), header, nil)
	require.NoError(t, err)
	for at := int64(0); at < large(); at += 64 << 20 {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodPatch,
			s.API[at>>26&1]+begun.Header.Get("Location"), io.LimitReader(body, 64<<20))
		require.NoError(t, err)
		request.Header = suite.PatchHeader(int(at))
		response, err := s.HTTP.Do(request)
		require.NoError(t, err)
		require.NoError(t, response.Body.Close())
		require.Equal(t, http.StatusNoContent, response.StatusCode)
	}
	t.Logf("10 GiB: a PUT with its hash computed first took %v, the upload %v", put, time.Since(start))
	requireLittleMemory(t, s, "an upload")
	require.Equal(t, sum, getLarge(t, s, name))
}
