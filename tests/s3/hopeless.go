package s3

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tests/suite"
	"gostore/tools/cluster"
)

func hopelessTests() []suite.Test {
	const simulated = suite.OwnStore | suite.Simulated

	return []suite.Test{
		{Name: "NoShardsWhileIndexIsBlocked", Run: noShardsWhileIndexIsBlocked, Needs: simulated},
		{Name: "NoShardsWhileIndexFails", Run: noShardsWhileIndexFails, Needs: simulated},
		{Name: "NoShardsWhileRecordsAreBlocked", Run: noShardsWhileRecordsAreBlocked, Needs: simulated},
		{Name: "NoShardsAfterBlockInMidBody", Run: noShardsAfterBlockInMidBody, Needs: simulated},
		{Name: "NoShardsWhileDisksAreFull", Run: noShardsWhileDisksAreFull, Needs: suite.OwnStore},
		{Name: "NoShardsWhileDisksRefuse", Run: noShardsWhileDisksRefuse, Needs: simulated},
		{Name: "NoShardsWhileClockIsWrong", Run: noShardsWhileClockIsWrong, Needs: suite.OwnStore},
	}
}

// noShardsWhileIndexIsBlocked makes the index read-only, as Elasticsearch does on a full disk.
func noShardsWhileIndexIsBlocked(t *testing.T, s *suite.Store) {
	r := newRetrier(t, s.Quiet(t))

	setBlock(t, r.Store, "", "true")
	r.requireNoShards(t, http.StatusServiceUnavailable)

	setBlock(t, r.Store, "", "null")
	r.requireAccepted(t)
}

// noShardsWhileIndexFails has Elasticsearch refuse writes for a reason that no setting shows.
func noShardsWhileIndexFails(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t)
	r := newRetrier(t, s)

	set(func(request *http.Request, _ string) (int, string) {
		if request.Method == http.MethodPut || strings.HasSuffix(request.URL.Path, "/_bulk") {
			return http.StatusTooManyRequests, `{"error":{"type":"es_rejected_execution_exception"},"status":429}`
		}
		return 0, ""
	})
	r.requireNoShards(t, http.StatusServiceUnavailable)

	set(nil)
	r.requireAccepted(t)
}

// noShardsWhileRecordsAreBlocked blocks only the index of the uploads. A PUT that needs no records
// must still succeed.
func noShardsWhileRecordsAreBlocked(t *testing.T, s *suite.Store) {
	s = s.Quiet(t)
	r := newRetrier(t, s)

	setBlock(t, s, "-uploads", "true")
	suite.RequireStatus(t, http.StatusServiceUnavailable, r.send(t, r.patch(t)))
	r.Want(t, "200", "PUT /photo", string(suite.NewBody(photoSize)))

	before := s.ObjectFiles(t, s.Cluster.Data...)
	suite.RequireStatus(t, http.StatusServiceUnavailable, r.send(t, r.patch(t)))
	suite.RequireStatus(t, http.StatusServiceUnavailable, r.send(t, r.put(t, "/pack", packSize, false)))
	require.Equal(t, before, s.ObjectFiles(t, s.Cluster.Data...))

	setBlock(t, s, "-uploads", "null")
	suite.RequireStatus(t, http.StatusNoContent, r.send(t, r.patch(t)))
}

// noShardsAfterBlockInMidBody blocks the index after the store has asked for the bodies.
func noShardsAfterBlockInMidBody(t *testing.T, s *suite.Store) {
	s = s.Quiet(t)
	r := newRetrier(t, s)
	running := r.beginPuts(t)

	setBlock(t, s, "", "true")
	r.Want(t, "503 ServiceUnavailable", "PUT /first", "now the API service knows")
	r.finishWithoutShards(t, running)
}

// noShardsWhileDisksAreFull fills three of six disks. The others must not fill up too. The first
// PUT after that must not wait for heartbeats.
func noShardsWhileDisksAreFull(t *testing.T, s *suite.Store) {
	s = s.OnSmallDisks(t)
	r := newRetrier(t, s)

	var frees []func()
	for _, p := range s.Cluster.Data[:3] {
		frees = append(frees, suite.Fill(t, p))
	}
	suite.Eventually(t, time.Minute, func() error {
		got := r.send(t, r.put(t, "/photo", photoSize, false))
		if !bytes.Contains(got.Body, []byte("the disks have no space")) {
			return fmt.Errorf("the heartbeats do not show the full disks: %s", got.Body)
		}
		return nil
	})
	r.requireNoShards(t, http.StatusInsufficientStorage)

	for _, free := range frees {
		free()
	}
	suite.RequireStatus(t, http.StatusOK, r.send(t, r.put(t, "/photo", photoSize, false)))
	r.requireAccepted(t)
}

// noShardsWhileDisksRefuse lets three of six data services refuse shards although their heartbeats
// show space, as a quota of the file system would.
func noShardsWhileDisksRefuse(t *testing.T, s *suite.Store) {
	s, refusing := withRefusingDisks(t, s)
	r := newRetrier(t, s)

	refusing.Store(true)
	r.requireNoShards(t, http.StatusInsufficientStorage)

	refusing.Store(false)
	r.requireAccepted(t)
}

// withRefusingDisks starts another store, in which three data services refuse new shards while
// refusing is true.
func withRefusingDisks(t *testing.T, s *suite.Store) (another *suite.Store, refusing *atomic.Bool) {
	refusing = &atomic.Bool{}
	another = s.Another(t, func(cfg *cluster.Config) {
		cfg.TLS = nil // the proxies must see the requests
		cfg.Advertise = append(cfg.Advertise, cfg.DataServices...)
		for i, address := range cfg.DataServices[:3] {
			cfg.Advertise[i] = startRefusingProxy(t, s, address, refusing)
		}
	})
	return another, refusing
}

// startRefusingProxy returns the address of a proxy that refuses new shards while refusing is true.
func startRefusingProxy(t *testing.T, s *suite.Store, dataService string, refusing *atomic.Bool) string {
	proxy := s.Gates.NewProxy(&url.URL{Scheme: "http", Host: dataService})
	server := s.Gates.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		isWhole := r.Method == http.MethodPut && strings.HasPrefix(r.URL.Path, "/objects/")
		isStream := r.Method == http.MethodPost && strings.HasPrefix(r.URL.Path, "/temp/")
		if refusing.Load() && (isWhole || isStream) {
			_, _ = io.Copy(io.Discard, r.Body) // so that no reset overtakes the response
			http.Error(w, "the disk is full", http.StatusInsufficientStorage)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	return server.Listener.Addr().String()
}

// noShardsWhileClockIsWrong lets all data services contradict the clock of the API service.
func noShardsWhileClockIsWrong(t *testing.T, s *suite.Store) {
	s, set := s.WithClocks(t)
	r := newRetrier(t, s)
	running := r.beginPuts(t)

	set(len(s.Cluster.Data), suite.Year)
	suite.Eventually(t, time.Minute, func() error {
		if got := r.send(t, r.native(t, 100)); got.Status == http.StatusOK {
			return fmt.Errorf("the API service has not noticed its clock: %d", got.Status)
		}
		return nil
	})
	r.finishWithoutShards(t, running)
	r.requireNoShards(t, http.StatusServiceUnavailable)
}

// setBlock blocks writes to one of the indices with the value "true", and allows them with "null".
func setBlock(t *testing.T, s *suite.Store, suffix, value string) {
	header := http.Header{"Content-Type": {"application/json"}}
	body := []byte(`{"index.blocks.write":` + value + `}`)
	got := s.SendWith(t, http.MethodPut, s.IndexURL()+suffix+"/_settings", header, body)
	suite.RequireStatus(t, http.StatusOK, got, "changing the block")
}

// packSize is a little more than one piece.
const packSize = suite.MaxPiece + 1000

// retrier is a client of the first API service that sends new content with every request.
type retrier struct {
	User
	tus       suite.Upload // has no bytes yet
	multipart string       // the path of an open upload
	copied    int          // how many ranges of /source it has copied
}

func newRetrier(t *testing.T, s *suite.Store) *retrier {
	r := &retrier{User: NewBucket(t, s).Owner(t, 0)}
	s.AwaitSix(t)

	r.Want(t, "200", "PUT /source", string(suite.NewBody(100_000)))
	r.tus = s.BeginUpload(t, suite.NewBody(packSize))
	r.multipart, _ = BeginUpload(t, r.User, "/film") // it is never completed
	return r
}

// requireNoShards checks that every kind of upload gets this status, and leaves no file. Only the
// very first may leave shards, because its failure may be how the API service learns of the fault.
func (r *retrier) requireNoShards(t *testing.T, status int) {
	t.Helper()
	s := r.Store
	suite.RequireStatus(t, status, r.send(t, r.native(t, 100_000)))

	before := s.ObjectFiles(t, s.Cluster.Data...)
	for name, request := range r.allUploads(t) {
		suite.RequireStatus(t, status, r.send(t, request), name)
		require.Equal(t, before, s.ObjectFiles(t, s.Cluster.Data...), "%s has left shards", name)
	}
	s.RequireNoTemp(t)
}

// requireAccepted checks that every kind of upload succeeds at the first attempt.
func (r *retrier) requireAccepted(t *testing.T) {
	t.Helper()
	for name, request := range r.allUploads(t) {
		got := r.send(t, request)
		require.Contains(t, []int{http.StatusOK, http.StatusNoContent}, got.Status, "%s: %s", name, got.Body)
	}
}

// beginPuts begins PUTs of all kinds, and returns the functions that send their bodies.
func (r *retrier) beginPuts(t *testing.T) (running []func() suite.Answer) {
	for _, size := range []int{100, photoSize, packSize} {
		body := suite.NewBody(size)
		running = append(running,
			r.begin(t, "PUT /unsigned", string(body)),
			r.begin(t, "PUT /signed", string(body), "X-Amz-Content-Sha256", hash.Of(body).Hex()))
	}
	return running
}

// finishWithoutShards sends the bodies of running PUTs. Each must get a 503, and leave no file.
func (r *retrier) finishWithoutShards(t *testing.T, running []func() suite.Answer) {
	t.Helper()
	s := r.Store

	before := s.ObjectFiles(t, s.Cluster.Data...)
	for _, finish := range running {
		suite.RequireStatus(t, http.StatusServiceUnavailable, finish())
	}
	require.Equal(t, before, s.ObjectFiles(t, s.Cluster.Data...))
	s.RequireNoTemp(t)
}

// allUploads returns a request for each way in which a client's bytes reach the disks.
func (r *retrier) allUploads(t *testing.T) map[string]*http.Request {
	requests := map[string]*http.Request{
		"a tus PATCH": r.patch(t),
		"a form":      r.form(t),
		"a part":      r.put(t, r.multipart+"&partNumber=1", photoSize, true),
		"a part copy": r.copyPart(t),
	}
	for _, size := range []int{100_000, photoSize, packSize} {
		requests[fmt.Sprint("a native PUT of ", size)] = r.native(t, size)
		requests[fmt.Sprint("a signed PUT of ", size)] = r.put(t, "/source-2", size, true)
		requests[fmt.Sprint("an unsigned PUT of ", size)] = r.put(t, "/"+suite.NewName(), size, false)
	}
	return requests
}

func (r *retrier) put(t *testing.T, path string, size int, hasHash bool) *http.Request {
	body := suite.NewBody(size)
	announced := "UNSIGNED-PAYLOAD"
	if hasHash {
		announced = hash.Of(body).Hex()
	}
	return r.request(t.Context(), http.MethodPut, path, bytes.NewReader(body), "X-Amz-Content-Sha256", announced)
}

func (r *retrier) copyPart(t *testing.T) *http.Request {
	r.copied++
	bucket := r.URL[strings.LastIndex(r.URL, "/"):]
	return r.request(t.Context(), http.MethodPut, r.multipart+"&partNumber=2", nil,
		"X-Amz-Copy-Source", bucket+"/source", "X-Amz-Copy-Source-Range", fmt.Sprintf("bytes=%d-50000", r.copied))
}

func (r *retrier) form(t *testing.T) *http.Request {
	body := r.newForm("").encode(string(suite.NewBody(100_000)))
	header := http.Header{"Content-Type": {"multipart/form-data; boundary=" + boundary}}
	return newPlainRequest(t, http.MethodPost, r.URL, header, []byte(body))
}

func (r *retrier) native(t *testing.T, size int) *http.Request {
	body := suite.NewBody(size)
	header := http.Header{"Digest": {"SHA-256=" + hash.Of(body).String()}}
	return newPlainRequest(t, http.MethodPut, suite.ObjectURL(r.Store.API[0], suite.NewName()), header, body)
}

func (r *retrier) patch(t *testing.T) *http.Request {
	return newPlainRequest(t, http.MethodPatch, r.Store.API[0]+r.tus.ID, suite.PatchHeader(0), suite.NewBody(100_000))
}

func newPlainRequest(t *testing.T, method, address string, header http.Header, body []byte) *http.Request {
	request, err := http.NewRequestWithContext(t.Context(), method, address, bytes.NewReader(body))
	require.NoError(t, err)
	request.Header = header
	return request
}

// send sends the body only if the store asks for it: otherwise a reset could overtake the response.
func (r *retrier) send(t *testing.T, request *http.Request) suite.Answer {
	t.Helper()
	transport := r.Store.HTTP.Transport.(*http.Transport).Clone()
	transport.ExpectContinueTimeout = time.Minute
	defer transport.CloseIdleConnections()

	request.Header.Set("Expect", "100-continue")
	response, err := transport.RoundTrip(request)
	require.NoError(t, err)
	defer response.Body.Close() // ignore the error: ReadAll reads the whole body

	body, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	return suite.Answer{Status: response.StatusCode, Header: response.Header, Body: body}
}
