package budget

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/common/httpd"
)

// shortCosts returns the costs of a tiny object, a photo and a listing.
func shortCosts() []Cost {
	return []Cost{{Bytes: mib / 4, Short: true}, {Bytes: 2 * mib, Short: true}, {Bytes: 8 * mib, Short: true}}
}

// fillAll takes all the memory that requests like that of ctx can get.
func fillAll(ctx context.Context) {
	for _, cost := range shortCosts() {
		fill(ctx, cost)
	}
}

func requireShortRequestsRun(t *testing.T, ctx context.Context) {
	t.Helper()
	for _, cost := range shortCosts() {
		release, err := Take(ctx, cost)
		require.NoError(t, err, "%d bytes", cost.Bytes)
		release()
	}
}

// TestOwnersLeaveReserve lets three owners take all that they can. A fourth must still be served.
func TestOwnersLeaveReserve(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBudget()
		for _, owner := range []string{"", "ann", "bob"} {
			fillAll(requestOf(t, b, owner))
			fillAll(requestWithBody(t, b, owner, "body"))
		}

		requireShortRequestsRun(t, requestOf(t, b, "root"))
		requireShortRequestsRun(t, requestWithBody(t, b, "root", "body"))
	})
}

// TestBodiesBlockNoReads checks that a stranger with a link for uploads cannot keep its signer from
// reading, nor one with a link for downloads from writing.
func TestBodiesBlockNoReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBudget()
		fillAll(requestWithBody(t, b, "ann", "body"))
		requireShortRequestsRun(t, requestOf(t, b, "ann"))

		fillAll(requestOf(t, b, "bob"))
		requireShortRequestsRun(t, requestWithBody(t, b, "bob", "body"))
	})
}

// TestReadersBlockNoListings checks that slow readers of an owner's links cannot keep that owner from
// listing, nor slow readers of listings from reading.
func TestReadersBlockNoListings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBudget()
		photo := Cost{Bytes: 2 * mib, Short: true}
		listing := Cost{Bytes: 8 * mib, Short: true}

		fill(requestOf(t, b, "ann"), photo)
		require.Positive(t, fill(requestOf(t, b, "ann"), listing))

		fill(requestOf(t, b, "bob"), Cost{Bytes: mib})
		fill(requestOf(t, b, "bob"), listing)
		require.Positive(t, fill(requestOf(t, b, "bob"), photo))
	})
}

// TestBurstUsesBothPools sends more short requests than the reserve alone could serve in time.
func TestBurstUsesBothPools(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBudget()
		cost := Cost{Bytes: 2 * mib, Short: true}

		var requests sync.WaitGroup
		for range 1000 {
			requests.Go(func() {
				release, err := Take(requestOf(t, b, ""), cost)
				if assert.NoError(t, err) {
					time.Sleep(time.Second)
					release()
				}
			})
		}
		requests.Wait()

		require.Equal(t, 63+1, fill(requestOf(t, b, ""), cost), "memory has leaked")
	})
}

// deadlineRecorder remembers the last read deadline.
type deadlineRecorder struct {
	http.ResponseWriter
	deadline time.Time
}

func (r *deadlineRecorder) SetReadDeadline(deadline time.Time) error {
	r.deadline = deadline
	return nil
}

// TestOnlyReserveHasDeadline checks that a slow client is cut off only while it holds the reserve.
func TestOnlyReserveHasDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBudget()
		holding, _ := timeForBody(t, b)
		require.Equal(t, time.Hour, holding)

		fill(requestOf(t, b, ""), Cost{Bytes: mib})
		holding, afterwards := timeForBody(t, b)
		require.Equal(t, 5*time.Minute, holding)
		require.Equal(t, time.Hour, afterwards)
	})
}

// timeForBody runs a short request whose body may pause for an hour. It returns how long a read may
// really take while the request holds its memory, and afterwards.
func timeForBody(t *testing.T, b *Budget) (holding, afterwards time.Duration) {
	response := &deadlineRecorder{ResponseWriter: httptest.NewRecorder()}
	timeForRead := func(body *httpd.Body) time.Duration {
		_, err := body.Read(make([]byte, 1))
		require.NoError(t, err)
		return time.Until(response.deadline)
	}

	put := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body := httpd.NewBodyWithin(w, r, time.Hour) // before Take, like that of a form
		release, err := Take(r.Context(), Cost{Bytes: mib, Short: true})
		require.NoError(t, err)

		holding = timeForRead(body)
		release()
		afterwards = timeForRead(body)
	})

	routes := httpd.Routes{"put": b.Handler(put)}
	routes.ServeHTTP(response, httptest.NewRequest(http.MethodPut, "/put", strings.NewReader("body")))
	return holding, afterwards
}
