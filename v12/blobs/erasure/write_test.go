package erasure

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/rs"
	"gostore/common/hash"
	"gostore/common/httpd"
	"gostore/common/metrics"
)

// uploadRecorder is a data service that accepts every shard except 5. It records the method of the
// last request for each shard.
type uploadRecorder struct {
	mu          sync.Mutex
	lastMethods map[int]string // by shard
}

func (u *uploadRecorder) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	shard := shardOf(r)
	u.mu.Lock()
	u.lastMethods[shard] = r.Method
	u.mu.Unlock()

	_, _ = io.Copy(io.Discard, r.Body) // a broken upload is dropped
	if r.Method == send && shard == 5 {
		w.WriteHeader(http.StatusInsufficientStorage)
	}
	_, _ = fmt.Fprintln(w, shard) // the upload's ID; the writer notices if it is missing
}

// serveUploads starts a data service for each of the given shards. They share one recorder.
func serveUploads(t *testing.T, shards ...int) (placement.Locations, *uploadRecorder) {
	recorder := &uploadRecorder{lastMethods: map[int]string{}}

	var locations placement.Locations
	for _, shard := range shards {
		server := httptest.NewServer(recorder)
		t.Cleanup(server.Close)
		locations[shard] = strings.TrimPrefix(server.URL, "http://")
	}
	return locations, recorder
}

// TestWriteSomeShards checks that shards without a location are not sent, and that no upload is
// left behind, whether the quorum is met or not. Shard 5 is always refused.
func TestWriteSomeShards(t *testing.T) {
	client := newTestClient(t)
	blob := greetingBlob()

	tests := []struct {
		shards      []int
		quorum      int
		wantWritten int
		wantLast    map[int]string // the last request for each shard
	}{
		{shards: []int{0, 2}, quorum: 2, wantWritten: 2, wantLast: map[int]string{0: commit, 2: commit}},
		{shards: []int{0, 5}, quorum: 1, wantWritten: 1, wantLast: map[int]string{0: commit, 5: drop}},
		{shards: []int{0, 5}, quorum: 2, wantWritten: 0, wantLast: map[int]string{0: drop, 5: drop}},
	}
	for _, test := range tests {
		to, recorder := serveUploads(t, test.shards...)
		body := strings.NewReader(greeting)
		stripes := client.EncodeStripes(t.Context(), blob, body)

		stored, written, err := client.Write(t.Context(), blob, stripes, to, placement.Order{}, test.quorum)
		if test.wantWritten >= test.quorum {
			require.NoError(t, err, "Write fails, although it can reach a quorum of %d", test.quorum)
		} else {
			require.Error(t, err, "Write succeeds, although it cannot reach a quorum of %d", test.quorum)
		}

		require.Equal(t, test.wantWritten, written,
			"%d shards are written instead of %d, with a quorum of %d", written, test.wantWritten, test.quorum)
		require.Equal(t, test.wantWritten, stored.NumShards(),
			"stored does not have the locations of the committed shards")
		require.Equal(t, test.wantLast, recorder.lastMethods,
			"not every upload ends with a commit (PUT) or a drop (DELETE)")
	}
}

// TestRepairOfOneShard checks that a repair can write a single shard, although a PUT has to write
// five.
func TestRepairOfOneShard(t *testing.T) {
	blob := greetingBlob()
	from := serveShards(t, blob, []byte(greeting))
	to, recorder := serveUploads(t, 3)
	repairer := NewRepairer(newTestClient(t), nil, nil, metrics.New().Repaired(), slog.New(slog.DiscardHandler))

	err := repairer.rewriteShards(t.Context(), blob, from, to)
	require.NoError(t, err, "a repair of a single shard fails")
	require.Equal(t, map[int]string{3: commit}, recorder.lastMethods,
		"the repair does not commit exactly the shard that has a location in to")
}

// TestFailedRepairCommitsNothing checks that a repair does not replace a shard with one of other
// content.
func TestFailedRepairCommitsNothing(t *testing.T) {
	blob := greetingBlob()
	otherContent := bytes.ToUpper([]byte(greeting))
	from := serveShards(t, blob, otherContent)
	to := serveSix(t, func(_ int, w http.ResponseWriter, r *http.Request) {
		if r.Method == commit {
			t.Error("a shard with the wrong bytes was committed")
		}
		_, _ = io.WriteString(w, "id\n") // the writer notices if it is missing
	})
	repairer := NewRepairer(newTestClient(t), nil, nil, metrics.New().Repaired(), slog.New(slog.DiscardHandler))

	err := repairer.rewriteShards(t.Context(), blob, from, to)
	require.ErrorIs(t, err, hash.ErrMismatch, "the repair does not return the error of Write")
}

// checkPutQuorum calls checkQuorum for a PUT that has written the shards in stored, and whose last
// shards have failed with the given errors.
func checkPutQuorum(t *testing.T, stored placement.Locations, failures ...error) error {
	writers := newShardWriters(stored, placement.Order{}, WriteQuorum(rs.NewLayout(rs.StripeSize)))
	for i, err := range failures {
		failed := &shardWriter{shard: rs.Shards - 1 - i, address: "failed", err: err}
		writers.all = slices.Insert(writers.all, 0, failed)
	}

	before := slices.Clone(writers.all)
	err := writers.checkQuorum()
	require.Equal(t, before, writers.all, "checkQuorum changes writers.all")
	return err
}

// TestQuorum checks that a PUT needs at least five shards on four data services.
func TestQuorum(t *testing.T) {
	enough := []placement.Locations{
		{"a", "b", "c", "d", "e"},
		{"a", "a", "b", "c", "", "d"},
		{"a", "b", "c", "d", "a", "b"},
	}
	for _, stored := range enough {
		err := checkPutQuorum(t, stored)
		require.NoError(t, err, "the shards on %q are refused, although they are enough", stored)
	}

	tooFew := []placement.Locations{
		{},
		{"a", "b", "c", "d"},
		{"a", "a", "b", "b", "c", "c"},
		{"a", "a", "b", "b", "c"},
	}
	for _, stored := range tooFew {
		err := checkPutQuorum(t, stored)
		require.True(t, httpd.IsUnavailable(err), "the shards on %q are too few, but get no 503", stored)
	}

	// The status depends on why the other shards have failed.
	fullErr := httpd.Errorf(http.StatusInsufficientStorage, "full")
	downErr := httpd.Errorf(http.StatusBadGateway, "down")
	four := placement.Locations{"a", "b", "c", "d"}

	err := checkPutQuorum(t, four, fullErr, fullErr)
	require.Equal(t, http.StatusInsufficientStorage, httpd.AsError(err).Status,
		"the status is not 507, although all failures are due to full disks")

	for _, failures := range [][]error{{fullErr, downErr}, {downErr, fullErr}, {downErr, downErr}} {
		err := checkPutQuorum(t, four, failures...)
		refusal := httpd.AsError(err)
		require.Equal(t, http.StatusServiceUnavailable, refusal.Status,
			"the status is not 503, although four shards are left and not all failures are due to full disks")
		require.Positive(t, refusal.RetryAfter,
			"the 503 does not ask the client to try again, as httpd.Unavailable does")
	}

	err = checkPutQuorum(t, placement.Locations{"a", "b", "b"}, downErr)
	require.ErrorContains(t, err, "3", "the error does not say how many shards there are")

	err = checkPutQuorum(t, placement.Locations{"a", "b", "c", "d", "e"}, fullErr)
	require.NoError(t, err, "one full disk fails a PUT, although five shards are left")

	err = checkPutQuorum(t, placement.Locations{"a", "a", "b", "b", "c"}, downErr)
	require.Error(t, err, "the data service of a failed shard counts for the quorum")
}

// TestOtherQuorums checks that checkQuorum uses the quorum that Write was given. A repair has a
// lower one than a PUT.
func TestOtherQuorums(t *testing.T) {
	tests := []struct {
		quorum   int
		storedOn string // each letter is the data service of a shard
		enough   bool
	}{
		{quorum: 1, storedOn: "", enough: false},
		{quorum: 1, storedOn: "a", enough: true},
		{quorum: 2, storedOn: "aa", enough: false},
		{quorum: 2, storedOn: "ab", enough: true},
		{quorum: 3, storedOn: "aaa", enough: false},
		{quorum: 3, storedOn: "aab", enough: false},
		{quorum: 3, storedOn: "abc", enough: true},
		{quorum: 6, storedOn: "abcde", enough: false},
		{quorum: 6, storedOn: "abcabc", enough: false},
		{quorum: 6, storedOn: "abcdab", enough: true},
	}
	for _, test := range tests {
		writers := newShardWriters(placement.Locations{}, placement.Order{}, test.quorum)
		for shard, letter := range test.storedOn {
			writers.all = append(writers.all, &shardWriter{shard: shard, address: string(letter)})
		}

		err := writers.checkQuorum()
		require.Equal(t, test.enough, err == nil,
			"checkQuorum is wrong about shards on %q, if writers.quorum is %d", test.storedOn, test.quorum)
	}
}

// TestQuorumOfTinyObjects checks that a PUT needs one shard more than a read, each on a data
// service of its own.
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
