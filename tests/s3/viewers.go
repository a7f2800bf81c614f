package s3

import (
	"context"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"net/http"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"gostore/tests/suite"
	"gostore/tools/cluster"
)

func viewerTests() []suite.Test {
	return []suite.Test{
		{Name: "S3SlowPutsFit", Run: s3SlowPutsFit, Needs: suite.OwnStore},
		{Name: "S3SpoolIsLimited", Run: s3SpoolIsLimited, Needs: suite.OwnStore | suite.Simulated},
		{Name: "S3SlowLinkReaders", Run: s3SlowLinkReaders, Needs: suite.OwnStore},
	}
}

// s3SlowPutsFit sends 16 slow PUTs of 8 MiB without a hash. Their shards take 192 MiB, and the
// disks have little more.
func s3SlowPutsFit(t *testing.T, s *suite.Store) {
	s = s.OnDisksOf(t, 36)
	owner := NewBucket(t, s).Owner(t, 0)

	const clients = 16
	var uploads errgroup.Group
	for i := range clients {
		uploads.Go(func() error { return newFilm(i, 8<<20).put(t.Context(), owner, 512<<10) })
	}
	require.NoError(t, uploads.Wait())
	s.RequireStoredOnce(t, clients*8<<20)
}

// s3SpoolIsLimited lets the root key take its share of SPOOL_SIZE. Its next large PUT must wait, but
// not its small PUT.
func s3SpoolIsLimited(t *testing.T, s *suite.Store) {
	s = s.Another(t, withSmallSpool)
	owner := NewBucket(t, s).Owner(t, 0)

	finish := fillSpool(t, owner)
	owner.Want(t, "200", "PUT /small", "body")
	requireLargePutWaits(t, owner, finish)
}

// s3SpoolIsShared lets an account take its share of SPOOL_SIZE. Its next large PUT must wait, but
// neither its small PUT nor another account.
func s3SpoolIsShared(t *testing.T, s *suite.Store) {
	s = s.Another(t, withSmallSpool)
	owner := NewBucket(t, s).Owner(t, 0)
	greedy := addAccount(t, owner, cluster.Account{Write: []string{"*"}})

	finish := fillSpool(t, greedy)
	greedy.Want(t, "200", "PUT /small", "body")
	owner.Want(t, "200", "PUT /other", string(make([]byte, 8<<20)))
	requireLargePutWaits(t, greedy, finish)
}

func withSmallSpool(cfg *cluster.Config) {
	cfg.Env = append(cfg.Env, "SPOOL_SIZE="+strconv.Itoa(32<<20))
}

// fillSpool begins three PUTs, which take an account's share of the small spool. finish ends one.
func fillSpool(t *testing.T, greedy User) (finish func() suite.Answer) {
	body := string(make([]byte, 8<<20))
	greedy.begin(t, "PUT /1", body)
	greedy.begin(t, "PUT /2", body)
	return greedy.begin(t, "PUT /3", body)
}

// requireLargePutWaits requires that one more PUT waits, and succeeds after finish has ended another.
func requireLargePutWaits(t *testing.T, greedy User, finish func() suite.Answer) {
	var fourth errgroup.Group
	fourth.Go(func() error { return newFilm(4, 2<<20).put(t.Context(), greedy, 1<<30) })
	awaitMetric(t, greedy.Store, "gostore_http_waiting 1")

	require.Equal(t, "200", outcome(finish()))
	require.NoError(t, fourth.Wait())
}

// s3Viewers lets 300 anonymous viewers and 100 uploads without a hash use one API service with
// default settings. Each transfers 32 MiB at 256 KiB/s. All must finish without a retry, small
// requests must work meanwhile, and no byte may be stored twice.
func s3Viewers(t *testing.T, s *suite.Store) {
	if !suite.IsLong() {
		s.Skip(t, "it takes minutes, and 5 GiB of disk space: .ci/full viewers")
	}
	const (
		viewers = 300
		uploads = 100
		size    = 32 << 20
		slow    = 256 << 10 // bytes a second
		fast    = 1 << 40
	)

	s = s.Another(t, func(*cluster.Config) {})
	s.HTTP.Timeout = 10 * time.Minute // a transfer takes 128 s
	owner := NewBucket(t, s).Owner(t, 0)
	anonymous := User{Store: s, URL: owner.URL}
	owner.Want(t, "200", "PUT ?acl", "", "X-Amz-Acl", "public-read")

	var films []film
	for i := range uploads {
		films = append(films, newFilm(i, size))
	}
	public := newFilm(uploads, size)
	require.NoError(t, public.put(t.Context(), owner, fast))

	began := time.Now()
	transfers, ctx := errgroup.WithContext(t.Context())
	for range viewers {
		transfers.Go(func() error { return public.get(ctx, anonymous, slow) })
	}
	for _, f := range films {
		transfers.Go(func() error { return f.put(ctx, owner, slow) })
	}
	done := make(chan error, 1)
	go func() { done <- transfers.Wait() }()

	var small []time.Duration
	for len(done) == 0 {
		small = append(small, timeSmallRequests(t, owner, anonymous).Round(time.Millisecond))
		time.Sleep(time.Second) // the speed of this client
	}
	t.Logf("the transfers took %v, and small requests meanwhile %v", time.Since(began), small)
	t.Logf("peak memory: API service %d MiB, a data service %d MiB",
		suite.PeakMemory(t, s.Cluster.API[0])>>10, suite.PeakMemory(t, s.Cluster.Data[0])>>10)
	require.NoError(t, <-done)

	s.RequireStoredOnce(t, (uploads+1)*size)
	for _, f := range films {
		require.NoError(t, f.get(t.Context(), owner, fast))
	}
}

// timeSmallRequests writes, reads and lists a small object, and returns the longest of the times.
func timeSmallRequests(t *testing.T, owner, anonymous User) time.Duration {
	send := func(u User, method, path, body string) time.Duration {
		began := time.Now()
		got, err := u.Do(t.Context(), method, path, body)
		assert.NoError(t, err)
		assert.Equal(t, "200", outcome(got), "%s %s: %s", method, path, got.Body)
		return time.Since(began)
	}

	return max(
		send(owner, http.MethodPut, "/small", "tiny"),
		send(anonymous, http.MethodGet, "/small", ""),
		send(owner, http.MethodGet, "?list-type=2", ""),
	)
}

// film is an object whose random bytes follow from its number, so that a test need not keep them.
type film struct {
	number   int // below 256
	size     int64
	checksum uint32
}

func newFilm(number int, size int64) film {
	f := film{number: number, size: size}

	sum := crc32.NewIEEE()
	_, _ = io.Copy(sum, f.content()) // never fails
	f.checksum = sum.Sum32()
	return f
}

func (f film) path() string { return "/film-" + strconv.Itoa(f.number) }

func (f film) content() io.Reader {
	return io.LimitReader(rand.NewChaCha8([32]byte{byte(f.number)}), f.size)
}

// put uploads the film without its hash, at rate bytes a second.
func (f film) put(ctx context.Context, u User, rate float64) error {
	request := u.request(ctx, http.MethodPut, f.path(), &pacedReader{source: f.content(), rate: rate})
	request.ContentLength = f.size

	if got := answerTo(u.Store, request); got.Status != http.StatusOK {
		return fmt.Errorf("PUT %s: %d %s", f.path(), got.Status, got.Body)
	}
	return nil
}

// get downloads the film at rate bytes a second, and verifies it.
func (f film) get(ctx context.Context, u User, rate float64) error {
	response, err := u.Store.HTTP.Do(u.request(ctx, http.MethodGet, f.path(), nil))
	if err != nil {
		return err
	}
	defer response.Body.Close() // only read
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("GET %s: %s", f.path(), response.Status)
	}

	got := crc32.NewIEEE()
	if _, err := io.Copy(got, &pacedReader{source: response.Body, rate: rate}); err != nil {
		return fmt.Errorf("GET %s: %w", f.path(), err)
	}
	if got.Sum32() != f.checksum {
		return fmt.Errorf("GET %s: wrong bytes", f.path())
	}
	return nil
}

// pacedReader reads at most rate bytes a second, on average since its first Read.
type pacedReader struct {
	source io.Reader
	rate   float64
	next   time.Time // of the next Read
}

func (r *pacedReader) Read(p []byte) (int, error) {
	if r.next.IsZero() {
		r.next = time.Now()
	}
	time.Sleep(time.Until(r.next))

	n, err := r.source.Read(p)
	r.next = r.next.Add(time.Duration(float64(n) / r.rate * float64(time.Second)))
	return n, err
}
