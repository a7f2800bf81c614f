package erasure

import (
	"bytes"
	"crypto/sha256"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter9/apiservice/placement"
	"gostore/chapter9/rs"
	"gostore/common/hash"
	"gostore/common/httpd"
	"gostore/common/metrics"
)

// uploads is a data service that accepts every shard except 5. It records the method of the last request for each
// shard.
type uploads struct {
	mu   sync.Mutex
	last map[string]string // methods by shard
}

func (u *uploads) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	shard := r.URL.Path[len(r.URL.Path)-1:] // shard names and upload IDs both end with it
	u.mu.Lock()
	u.last[shard] = r.Method
	u.mu.Unlock()
	_, _ = io.Copy(io.Discard, r.Body) // a broken upload is dropped
	if r.Method == http.MethodPatch && shard == "5" {
		w.WriteHeader(http.StatusInsufficientStorage)
	}
	_, _ = io.WriteString(w, shard+"\n") // the writer notices if it is missing
}

// serveUploads starts a data service for each of the given shards. They all record their requests in u.
func serveUploads(t *testing.T, shards ...int) (to placement.Locations, u *uploads) {
	u = &uploads{last: map[string]string{}}
	for _, shard := range shards {
		server := httptest.NewServer(u)
		t.Cleanup(server.Close)
		to[shard] = strings.TrimPrefix(server.URL, "http://")
	}
	return to, u
}

// TestWriteSomeShards checks that shards without a location are not sent, and that no upload is left behind, whether
// the quorum is met or not.
func TestWriteSomeShards(t *testing.T) {
	client, content := newTestClient(t), []byte("hello, world\n")
	b := rs.NewBlob(int64(len(content)), sha256.Sum256(content))
	for _, test := range []struct {
		shards          []int
		quorum, written int
		last            map[string]string
	}{
		{[]int{0, 2}, 2, 2, map[string]string{"0": "PUT", "2": "PUT"}},
		{[]int{0, 5}, 1, 1, map[string]string{"0": "PUT", "5": "DELETE"}},
		{[]int{0, 5}, 2, 0, map[string]string{"0": "DELETE", "5": "DELETE"}},
	} {
		to, uploads := serveUploads(t, test.shards...)
		stripes := client.Encoded(t.Context(), b, bytes.NewReader(content), placement.Locations{})
		stored, written, err := client.Write(t.Context(), b, stripes, to, nil, test.quorum)
		require.Equal(t, test.written < test.quorum, err != nil, "the error does not match the quorum: %v", err)
		require.Equal(t, test.written, written,
			"%d shards are written instead of %d, with a quorum of %d", written, test.written, test.quorum)
		require.Equal(t, test.written, stored.NumShards(), "stored does not have the locations of the committed shards")
		require.Equal(t, test.last, uploads.last, "not every upload ends with a commit (PUT) or a drop (DELETE)")
	}
}

// TestEncodedKeepsStoredEncoding checks that a second PUT yields blocks that can be decoded together with the stored
// ones, although another encoder wrote those.
func TestEncodedKeepsStoredEncoding(t *testing.T) {
	content := bytes.Repeat([]byte(greeting), 1000)
	b := rs.NewBlob(int64(len(content)), sha256.Sum256(content))
	raw := filesBy(t, b, content, (*rs.Coder).EncodeParity)
	table := rs.NewTable(b)
	for stripe, err := range newTestClient(t).Encoded(t.Context(), b, bytes.NewReader(content), serveFiles(t, &raw)) {
		require.NoError(t, err)
		table.Add(stripe)
	}
	require.True(t, bytes.HasSuffix(raw[0], table.Trailer(0)), "another encoding")
}

// TestRepairOfOneShard checks that a repair can write a single shard, although a PUT has to write five.
func TestRepairOfOneShard(t *testing.T) {
	content := []byte("hello, world\n")
	b := rs.NewBlob(int64(len(content)), sha256.Sum256(content))
	to, uploads := serveUploads(t, 3)
	r := NewRepairer(newTestClient(t), nil, nil, metrics.New().Repaired(), slog.New(slog.DiscardHandler))
	require.NoError(t, r.repair(t.Context(), b, serveShards(t, b, content), to), "a repair of a single shard fails")
	require.Equal(t, map[string]string{"3": "PUT"}, uploads.last,
		"the repair does not commit exactly the shard that has a location in to")
}

// TestFailedRepairCommitsNothing checks that a repair does not replace a shard with one of other content.
func TestFailedRepairCommitsNothing(t *testing.T) {
	b := greetingBlob()
	from := serveShards(t, b, []byte(strings.ToUpper(greeting)))
	to := serveSix(t, func(_ int, w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut {
			t.Error("a shard was committed")
		}
		_, _ = io.WriteString(w, "id\n") // the writer notices if it is missing
	})
	r := NewRepairer(newTestClient(t), nil, nil, metrics.New().Repaired(), slog.New(slog.DiscardHandler))
	require.ErrorIs(t, r.repair(t.Context(), b, from, to), hash.ErrMismatch,
		"the repair does not return the error of Write")
}

// TestQuorum checks that a PUT needs at least five shards on four data services.
func TestQuorum(t *testing.T) {
	check := func(stored placement.Locations, failed ...error) error {
		s := &shardWriters{quorum: WriteQuorum(rs.NewLayout(rs.StripeSize))}
		for shard, address := range stored {
			if address != "" {
				s.writers = append(s.writers, &shardWriter{shard: shard, address: address})
			}
		}
		for i, err := range failed {
			s.writers = slices.Insert(s.writers, 0, &shardWriter{shard: rs.Shards - 1 - i, address: "failed", err: err})
		}
		before := slices.Clone(s.writers)
		defer func() { require.Equal(t, before, s.writers, "check changes s.writers") }()
		return s.check()
	}
	for _, stored := range []placement.Locations{{"a", "b", "c", "d", "e"}, {"a", "a", "b", "c", "", "d"},
		{"a", "b", "c", "d", "a", "b"}} {
		require.NoError(t, check(stored), "the shards on %q are refused, although they are enough", stored)
	}
	for _, stored := range []placement.Locations{{}, {"a", "b", "c", "d"}, {"a", "a", "b", "b", "c", "c"},
		{"a", "a", "b", "b", "c"}} {
		require.True(t, httpd.IsUnavailable(check(stored)), "the shards on %q are too few, but get no 503", stored)
	}
	full, down := httpd.Errorf(http.StatusInsufficientStorage, "full"), httpd.Errorf(http.StatusBadGateway, "down")
	four := placement.Locations{"a", "b", "c", "d"}
	require.Equal(t, http.StatusInsufficientStorage, httpd.AsError(check(four, full, full)).Status,
		"the status is not 507, although all failures are due to full disks")
	for _, failed := range [][]error{{full, down}, {down, full}, {down, down}} {
		refusal := httpd.AsError(check(four, failed...))
		require.Equal(t, http.StatusServiceUnavailable, refusal.Status,
			"the status is not 503, although four shards are left and not all failures are due to full disks")
		require.Positive(t, refusal.RetryAfter, "the 503 does not ask the client to try again, as httpd.Unavailable does")
	}
	require.ErrorContains(t, check(placement.Locations{"a", "b", "b"}, down), "3", "the error does not say how many shards there are")
	require.NoError(t, check(placement.Locations{"a", "b", "c", "d", "e"}, full), "one full disk fails a PUT, although five shards are left")
	require.Error(t, check(placement.Locations{"a", "a", "b", "b", "c"}, down), "the data service of a failed shard counts for the quorum")
}

// TestQuorumOfTinyObjects checks that a PUT needs one shard more than a read, each on a data service of its own.
func TestQuorumOfTinyObjects(t *testing.T) {
	for size, want := range map[int64]int{0: 2, 1: 2, 4 << 10: 2, 5 << 10: 3, 10 << 10: 4} {
		quorum := WriteQuorum(rs.NewLayout(size))
		var stored placement.Locations
		copy(stored[:], []string{"a", "b", "c", "d"}[:want])
		require.True(t, HasQuorum(stored, quorum), "%d bytes on %q", size, stored)
		stored[0] = "b"
		require.False(t, HasQuorum(stored, quorum), "%d bytes on %q", size, stored)
	}
}
