package erasure

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"

	"gostore/chapter6/apiservice/placement"
	"gostore/chapter6/rs"
	"gostore/common/hash"
)

const greeting = "hello, world\n"

func greetingBlob() rs.Blob { return rs.NewBlob(int64(len(greeting)), hash.Of([]byte(greeting))) }

// serveSix starts six data services. serve gets the number of the one that has received the request.
func serveSix(t *testing.T, serve func(service int, w http.ResponseWriter, r *http.Request)) (to placement.Locations) {
	for service := range to {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body) // a broken upload is dropped
			serve(service, w, r)
		}))
		t.Cleanup(server.Close)
		to[service] = server.Listener.Addr().String()
	}
	return to
}

// writeGreeting writes to six data services, of which the first few refuse requests with the given method. It returns
// how many shards they have committed.
func writeGreeting(t *testing.T, body io.Reader, refusing int, method string) (int, error) {
	var committed atomic.Int32
	to := serveSix(t, func(service int, w http.ResponseWriter, r *http.Request) {
		switch {
		case service < refusing && r.Method == method:
			w.WriteHeader(http.StatusInternalServerError)
		case r.Method == http.MethodPost:
			_, _ = io.WriteString(w, "id\n") // the writer notices if it is missing
		case r.Method == http.MethodPut:
			committed.Add(1)
		}
	})
	client, b := newTestClient(t), greetingBlob()
	stored, written, err := client.Write(t.Context(), b, body, to, to[:], WriteQuorum)
	n := int(committed.Load())
	require.LessOrEqual(t, max(written, stored.NumShards()), n, "stored or written counts shards that are not committed")
	if err == nil {
		require.Equal(t, n, written, "written is not the number of new shards")
		require.Equal(t, n, stored.NumShards(), "stored does not have the locations of the committed shards")
	}
	return n, err
}

// TestWriteNeedsFiveCommits checks that a PUT is acknowledged only if five shards are durable, whichever step of the
// upload fails.
func TestWriteNeedsFiveCommits(t *testing.T) {
	for _, test := range []struct {
		step                string
		refusing, committed int
	}{
		{begin, 2, 6}, // the other four take their shards
		{begin, 3, 0},
		{send, 1, 5},
		{send, 2, 0},
		{commit, 1, 5},
		{commit, 2, 4},
		{commit, 6, 0},
	} {
		t.Run(fmt.Sprint(test.refusing, " refuse ", test.step), func(t *testing.T) {
			committed, err := writeGreeting(t, strings.NewReader(greeting), test.refusing, test.step)
			require.Equal(t, test.committed, committed, "%d shards are committed instead of %d, if %d data services refuse %s",
				committed, test.committed, test.refusing, test.step)
			require.Equal(t, committed >= 5, err == nil,
				"Write returns the error %v after %d shards were committed", err, committed)
		})
	}
}

// TestWrongBodyIsNotCommitted checks that a body with the wrong hash cannot replace the shards of the right one.
func TestWrongBodyIsNotCommitted(t *testing.T) {
	committed, err := writeGreeting(t, iotest.ErrReader(hash.ErrMismatch), 0, "")
	require.ErrorIs(t, err, hash.ErrMismatch, "Write does not return the error of the body")
	require.Zero(t, committed, "shards of a wrong body are committed")
}

// TestShortBodyIsNotCommitted checks that Write does not take a body that ends early for a short last stripe.
func TestShortBodyIsNotCommitted(t *testing.T) {
	for _, size := range []int{0, len(greeting) / 2, len(greeting) - 1} {
		committed, err := writeGreeting(t, strings.NewReader(greeting[:size]), 0, "")
		require.Zero(t, committed, "shards are committed although the body has only %d of %d bytes", size, len(greeting))
		require.Error(t, err, "Write returns no error for a body that ends early")
	}
}
