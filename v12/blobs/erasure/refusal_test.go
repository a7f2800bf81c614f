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
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/rs"
	"gostore/common/hash"
)

// wideBlob returns a blob that has all six shards.
func wideBlob() rs.Blob { return rs.NewBlob(rs.StripeSize, [32]byte{}) }

const greeting = "hello, world\n"

func greetingBlob() rs.Blob { return blobOf([]byte(greeting)) }

// serveSix starts six data services. serve gets the number of the one that has received the
// request.
func serveSix(t *testing.T, serve func(service int, w http.ResponseWriter, r *http.Request)) placement.Locations {
	var locations placement.Locations
	for service := range locations {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body) // a broken upload is dropped
			serve(service, w, r)
		}))
		t.Cleanup(server.Close)
		locations[service] = server.Listener.Addr().String()
	}
	return locations
}

// writeGreeting writes body as the blob of the greeting to six data services. The first few refuse
// requests with the given method. It returns the number of committed shards, and Write's error.
func writeGreeting(t *testing.T, body io.Reader, refusing int, method string) (int, error) {
	var commits atomic.Int32
	to := serveSix(t, func(service int, w http.ResponseWriter, r *http.Request) {
		switch {
		case service < refusing && r.Method == method:
			w.WriteHeader(http.StatusInternalServerError)
		case r.Method == begin:
			_, _ = io.WriteString(w, "id\n") // the writer notices if it is missing
		case r.Method == commit:
			commits.Add(1)
		}
	})

	client := newTestClient(t)
	blob := greetingBlob()
	stripes := client.EncodeStripes(t.Context(), blob, body)
	stored, written, err := client.Write(t.Context(), blob, stripes, to, orderOf(to[:]), WriteQuorum(wideBlob().Layout))

	committed := int(commits.Load())
	require.LessOrEqual(t, written, committed, "written counts shards that are not committed")
	require.LessOrEqual(t, stored.NumShards(), committed, "stored has shards that are not committed")
	if err != nil {
		return committed, err
	}

	require.Equal(t, committed, written, "written is not the number of new shards")
	require.Equal(t, committed, stored.NumShards(), "stored does not have the locations of the committed shards")
	return committed, nil
}

// TestWriteNeedsFiveCommits checks that a PUT is acknowledged only if five shards are durable,
// whichever step of the upload fails.
func TestWriteNeedsFiveCommits(t *testing.T) {
	tests := []struct {
		step          string
		refusing      int
		wantCommitted int
	}{
		{step: begin, refusing: 2, wantCommitted: 6}, // the other four take their shards
		{step: begin, refusing: 3, wantCommitted: 0},
		{step: send, refusing: 1, wantCommitted: 5},
		{step: send, refusing: 2, wantCommitted: 0},
		{step: commit, refusing: 1, wantCommitted: 5},
		{step: commit, refusing: 2, wantCommitted: 4},
		{step: commit, refusing: 6, wantCommitted: 0},
	}
	for _, test := range tests {
		t.Run(fmt.Sprint(test.refusing, " refuse ", test.step), func(t *testing.T) {
			committed, err := writeGreeting(t, strings.NewReader(greeting), test.refusing, test.step)
			require.Equal(t, test.wantCommitted, committed,
				"%d shards are committed instead of %d, if %d data services refuse %s",
				committed, test.wantCommitted, test.refusing, test.step)

			wantSuccess := committed >= 5
			require.Equal(t, wantSuccess, err == nil,
				"Write returns the error %v after %d shards were committed", err, committed)
		})
	}
}

// TestWrongBodyIsNotCommitted checks that a body with the wrong hash cannot replace the shards of
// the right one.
func TestWrongBodyIsNotCommitted(t *testing.T) {
	committed, err := writeGreeting(t, iotest.ErrReader(hash.ErrMismatch), 0, "")
	require.ErrorIs(t, err, hash.ErrMismatch, "Write does not return the error of the body")
	require.Zero(t, committed, "shards of a wrong body are committed")
}

// TestShortBodyIsNotCommitted checks that Write does not mistake a body that ends early for a short
// last stripe.
func TestShortBodyIsNotCommitted(t *testing.T) {
	for _, size := range []int{0, len(greeting) / 2, len(greeting) - 1} {
		committed, err := writeGreeting(t, strings.NewReader(greeting[:size]), 0, "")
		require.Zero(t, committed,
			"shards are committed although the body has only %d of %d bytes", size, len(greeting))
		require.Error(t, err, "Write returns no error for a body that ends early")
	}
}

// writeSmall writes to six data services, of which the first few refuse with the given status. Data
// service n protects its shards for n+1 hours.
func writeSmall(t *testing.T, refusing, status int) (until time.Time, err error) {
	to := serveSix(t, func(service int, w http.ResponseWriter, _ *http.Request) {
		if service < refusing {
			w.WriteHeader(status)
		}
		_, _ = fmt.Fprintf(w, "%dh", service+1) // the writer notices if it is missing
	})
	_, until, err = newTestClient(t).WriteWhole(t.Context(), wideBlob(), make([]byte, wideBlob().Size()), to, orderOf(to[:]))
	return until, err
}

// TestWriteSmall checks that a small blob needs four data services and one encoding, and that its
// lease ends when the first shard loses its protection.
func TestWriteSmall(t *testing.T) {
	start := time.Now()
	until, err := writeSmall(t, 2, http.StatusInternalServerError)
	require.NoError(t, err)
	require.WithinRange(t, until.Add(-3*time.Hour), start, time.Now())

	_, err = writeSmall(t, 3, http.StatusInternalServerError)
	require.ErrorContains(t, err, "on 3 data services")

	_, err = writeSmall(t, 1, http.StatusConflict)
	require.ErrorIs(t, err, ErrOtherEncoding)
}

// orderOf returns data services in this order, each in a failure domain of its own.
func orderOf(addresses []string) placement.Order {
	var able []placement.Change
	for _, address := range addresses {
		able = append(able, placement.Change{Address: address, Domain: address})
	}
	order := placement.NewOrder(hash.Hash{}, placement.Locations{}, able)
	order.Addresses = addresses
	return order
}

// TestWriteCountsDomains checks that three shards in one rack count as two, but only if the store
// could do better.
func TestWriteCountsDomains(t *testing.T) {
	to := serveSix(t, func(service int, w http.ResponseWriter, r *http.Request) {
		if service == 4 && r.Method == http.MethodPut {
			w.WriteHeader(http.StatusInternalServerError)
		}
		_, _ = io.WriteString(w, "id\n") // the writer notices if it is missing
	})
	var able []placement.Change
	for shard, rack := range "AAABBC" {
		able = append(able, placement.Change{Address: to[shard], Domain: string(rack)})
	}
	write := func(able []placement.Change) error {
		client, b := newTestClient(t), greetingBlob()
		stripes := client.EncodeStripes(t.Context(), b, strings.NewReader(greeting))
		_, _, err := client.Write(t.Context(), b, stripes, to, placement.NewOrder(hash.Hash{}, to, able), 5)
		return err
	}
	require.NoError(t, write(able), "a PUT fails, although no other data service could have got a shard")
	require.ErrorContains(t, write(append(able, placement.Change{Address: "spare:1", Domain: "B"})), "one failure domain")
}

// TestSmallLeaseCountsFromTheRequest checks that the wait for a response does not extend the lease
// on a small blob.
func TestSmallLeaseCountsFromTheRequest(t *testing.T) {
	b, arrived := wideBlob(), make(chan time.Time, rs.Shards)
	to := serveSix(t, func(_ int, w http.ResponseWriter, _ *http.Request) {
		arrived <- time.Now()
		_, _ = io.WriteString(w, "1h") // the writer notices if it is missing
	})
	_, until, err := newTestClient(t).WriteWhole(t.Context(), b, make([]byte, b.Size()), to, orderOf(to[:]))
	require.NoError(t, err)
	require.False(t, until.After((<-arrived).Add(time.Hour)), "the lease ends after the protection of a shard")
}
