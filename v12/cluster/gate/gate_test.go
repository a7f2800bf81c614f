package gate

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/chapter12/internal/fresh"
	"gostore/common/httpd"
)

var errDown = errors.New("down")

// facts are what a gate can find out. The zero value is a healthy store with six disks.
type facts struct {
	storeID string
	inIndex int64 // the counter
	onDisks int64
	silent  int   // disks
	last    int64 // the counter of the silent disks, when they were last heard

	indexErr   error
	counterErr error
	storeErr   error
	listErr    error
	liveErr    error
}

type fakeIndex struct{ *facts }

func (f fakeIndex) Recheck(context.Context) error           { return f.indexErr }
func (f fakeIndex) StoreID(context.Context) (string, error) { return f.storeID, nil }

type fakeDisks struct{ *facts }

func (f fakeDisks) Ready() error                     { return f.listErr }
func (f fakeDisks) CheckStore(context.Context) error { return f.storeErr }
func (f fakeDisks) Live() ([]string, error)          { return make([]string, 6-f.silent), f.liveErr }

func (f fakeDisks) Counters() map[string]int64 {
	counters := map[string]int64{}
	for disk := range 6 - f.silent {
		counters[strconv.Itoa(disk)] = f.onDisks
	}
	return counters
}

func (f fakeDisks) LastCounters() map[string]int64 {
	counters := f.Counters()
	for disk := range f.silent {
		counters["silent"+strconv.Itoa(disk)] = f.last
	}
	return counters
}

// gateWith returns a gate that is not running yet.
func gateWith(f *facts) *Gate {
	load := func(context.Context) (es.Counter, error) { return es.Counter{Value: f.inIndex}, f.counterErr }
	return newGate(fakeIndex{f}, load, fakeDisks{f})
}

// TestAdmit lets a gate check each of the facts in turn, and then asks it to admit a request.
func TestAdmit(t *testing.T) {
	healthy := facts{inIndex: 7, onDisks: 7}
	outdated := facts{inIndex: 6, onDisks: 7}

	tests := map[string]struct {
		history []facts
		want    error
	}{
		"healthy":               {[]facts{healthy}, nil},
		"index is ahead":        {[]facts{{inIndex: 8, onDisks: 7}}, nil},
		"only one disk ahead":   {[]facts{{onDisks: 999, silent: 5}}, nil},
		"start without index":   {[]facts{{indexErr: errDown}}, errDown},
		"start without counter": {[]facts{{counterErr: errDown}}, errDown},
		"start without list":    {[]facts{{listErr: errDown}}, errDown},

		"index goes down":    {[]facts{healthy, {indexErr: errDown}}, nil},
		"counter unreadable": {[]facts{healthy, {counterErr: errDown, onDisks: 7}}, nil},
		"broker goes down":   {[]facts{healthy, {listErr: errDown}}, nil},

		"index is lost":          {[]facts{healthy, {indexErr: es.ErrLost}}, es.ErrLost},
		"index is too new":       {[]facts{healthy, {indexErr: es.ErrTooNew}}, es.ErrTooNew},
		"disks of another store": {[]facts{healthy, {storeErr: es.ErrLost}}, es.ErrLost},
		"replaced, unconfirmed":  {[]facts{healthy, {storeID: "new", listErr: errDown}}, errDown},
		"replaced, confirmed":    {[]facts{healthy, {storeID: "new"}}, nil},

		"outdated":                 {[]facts{healthy, outdated}, es.ErrOutdated},
		"outdated, partial list":   {[]facts{healthy, {onDisks: 7, silent: 4, listErr: errDown}}, es.ErrOutdated},
		"outdated, then down":      {[]facts{healthy, outdated, {indexErr: errDown}}, errDown},
		"outdated, then recovered": {[]facts{outdated, healthy}, nil},
		"recovered, three disks":   {[]facts{outdated, {inIndex: 7, onDisks: 7, silent: 3, last: 7}}, nil},
		"three disks agree":        {[]facts{outdated, {inIndex: 6, onDisks: 6, silent: 3, last: 7}}, errUnconfirmed},
		"four disks agree":         {[]facts{outdated, {inIndex: 6, onDisks: 6, silent: 2, last: 7}}, nil},
		"silent before the check":  {[]facts{healthy, {inIndex: 6, silent: 6, last: 7}}, errUnconfirmed},

		"down, disks 100 ahead": {[]facts{healthy, {indexErr: errDown, onDisks: 107}}, nil},
		"down, disks 101 ahead": {[]facts{healthy, {indexErr: errDown, onDisks: 108}}, errDown},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			var now facts
			g := gateWith(&now)
			for _, now = range test.history {
				_ = g.openOrClose(t.Context()) // Admit shows the effect
			}
			go g.Run(t.Context())

			err := g.Admit(t.Context())
			if test.want == nil {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, test.want.Error())
			}
		})
	}
}

// TestCounterRisesDuringCheck checks that maintenance does not make a current index look outdated.
func TestCounterRisesDuringCheck(t *testing.T) {
	now := facts{onDisks: 7}
	g := gateWith(&now)
	g.loadCounter = func(context.Context) (es.Counter, error) {
		inIndex := now.onDisks
		now.onDisks++
		return es.Counter{Value: inIndex}, nil
	}
	go g.Run(t.Context())

	require.NoError(t, g.Admit(t.Context()))
}

// TestProblem checks that a gate reports each fault, and its end within a second.
func TestProblem(t *testing.T) {
	problems := map[string]facts{
		"down":                      {indexErr: errDown},
		"from counter 1 to 0":       {onDisks: 1},
		"no broker":                 {liveErr: errors.New("no broker")},
		"only 3 live data services": {silent: 3},
	}

	for want, faulty := range problems {
		synctest.Test(t, func(t *testing.T) {
			now := faulty
			g := gateWith(&now)
			require.ErrorContains(t, g.Problem(), "has not ended yet")

			// Run has the facts to itself, except while it waits for the next step.
			step := make(chan struct{})
			g.index = steppedIndex{index: g.index, step: step}
			go g.Run(t.Context())

			step <- struct{}{}
			synctest.Wait()
			require.ErrorContains(t, g.Problem(), want)

			began := time.Now()
			now = facts{silent: 2}
			if g.check.Last() == nil { // only a failed check is repeated without a request
				require.NoError(t, g.Problem())
				return
			}

			step <- struct{}{}
			synctest.Wait()
			require.NoError(t, g.Problem())
			require.Equal(t, time.Second, time.Since(began))
		})
	}
}

// steppedIndex lets each check wait for the test.
type steppedIndex struct {
	index
	step chan struct{}
}

func (s steppedIndex) Recheck(ctx context.Context) error {
	<-s.step
	return s.index.Recheck(ctx)
}

// TestHandler checks that no request passes a closed gate, and that a request can open it.
func TestHandler(t *testing.T) {
	now := facts{indexErr: httpd.Unavailable("down")}
	g := gateWith(&now)
	go g.Run(t.Context())

	handler := g.Handler(http.NotFoundHandler())
	status := func() int {
		response := httptest.NewRecorder()
		handler.ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/", nil))
		return response.Code
	}

	require.Equal(t, http.StatusServiceUnavailable, status())

	now = facts{}
	require.Equal(t, http.StatusNotFound, status())
}

// TestFirstRequestAfterSilence fails if that request reaches an index that was not checked just
// before.
func TestFirstRequestAfterSilence(t *testing.T) {
	for _, fault := range []error{es.ErrTooNew, es.ErrUnreachable} {
		synctest.Test(t, func(t *testing.T) {
			var now facts
			g := gateWith(&now)
			go g.Run(t.Context())
			time.Sleep(time.Hour + maxAge)
			synctest.Wait()

			now.indexErr = fault
			require.ErrorIs(t, g.Admit(t.Context()), fault)

			now.indexErr = nil
			require.NoError(t, g.Admit(t.Context()), "the refusal outlasts its cause")
		})
	}
}

// TestHungCounterDelaysOnlyOneRequest fails if clients suffer because only the counter cannot be read.
// That read asks each copy of each shard, which no client needs.
func TestHungCounterDelaysOnlyOneRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := gateWith(&facts{})
		require.NoError(t, g.openOrClose(t.Context()))

		g.loadCounter = func(ctx context.Context) (es.Counter, error) {
			fresh.Wait(ctx, nil, 5*time.Second)
			return es.Counter{}, es.ErrUnreachable
		}
		go g.Run(t.Context())
		require.NoError(t, g.Admit(t.Context()))

		for range 10 {
			began := time.Now()
			require.NoError(t, g.Admit(t.Context()))
			require.Zero(t, time.Since(began))
			time.Sleep(time.Second)
		}
		require.ErrorIs(t, g.Problem(), es.ErrUnreachable)
	})
}
