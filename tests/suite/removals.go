package suite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"

	"gostore/common/hash"
)

// Request is a PUT, GET or DELETE in a history in which versions are removed.
type Request struct {
	Method, Name string
	Version      int64  // the version to get or delete; 0: the object
	Body         []byte // of a PUT
}

// Workload describes clients that use a few names while maintenance removes old versions.
type Workload struct {
	Clients, Names  int
	Requests        int // per client and round
	Keep            int // KEEP_VERSIONS of the store
	DeletesVersions bool
	VersionHeader   string // the header of a response that begins with the version's number
	// Send sends a request to one of the API services, without retries.
	Send func(ctx context.Context, api int, r Request) (Answer, error)
}

// versionsWhileTheyGo puts, deletes and gets a few names while old versions are removed. The history must stay
// linearizable, and no two PUTs of a name may get the same version.
func versionsWhileTheyGo(t *testing.T, s *Store) {
	s = s.Collected(t, "KEEP_VERSIONS=2", "ORPHAN_AGE=1m")
	w := Workload{Clients: 20, Names: 10, Requests: 40, Keep: 2, VersionHeader: "X-Object-Version"}
	if IsLong() {
		w.Clients, w.Names, w.Requests = 200, 40, 100
	}
	w.Send = func(ctx context.Context, api int, r Request) (Answer, error) {
		url := ObjectURL(s.API[api], r.Name)
		if r.Version > 0 {
			url += fmt.Sprint("?version=", r.Version)
		}
		return s.Do(ctx, r.Method, url, r.Body)
	}
	s.RequireLinearizable(t, w)
}

// RequireLinearizable runs a workload on a new store, and checks the history of each name.
func (s *Store) RequireLinearizable(t *testing.T, w Workload) {
	t.Helper()
	start := time.Now()
	all := s.runDuringRemovals(t, w, start)
	t.Logf("%d requests", len(all))

	byName := map[string][]porcupine.Operation{}
	for _, op := range all {
		name := op.Input.(Request).Name
		byName[name] = append(byName[name], op)
	}

	s.AwaitPasses(t, 1)
	for _, history := range byName {
		history = append(history, w.readRest(t, history, start)...)
		require.Equal(t, porcupine.Ok, porcupine.CheckOperationsTimeout(keeping(w.Keep), history, time.Minute))
	}
}

// runDuringRemovals repeats a workload until maintenance has made three passes and removed versions.
func (s *Store) runDuringRemovals(t *testing.T, w Workload, start time.Time) []porcupine.Operation {
	// Each request of a pass waits behind those of the clients. So on a busy machine, only their
	// progress tells whether maintenance is late.
	const enoughRounds = 20

	before, err := s.Maintenance(t.Context())
	require.NoError(t, err)

	var history []porcupine.Operation
	for round := 1; ; round++ {
		history = append(history, w.runRound(t, start)...)

		report, err := s.Maintenance(t.Context())
		require.NoError(t, err)
		passes := report.Passes - before.Passes
		if passes >= 3 && report.VersionsRemoved >= int64(w.Clients) {
			return history
		}

		if round >= enoughRounds && time.Since(start) > MaintenanceTimeout {
			t.Fatalf("after %d rounds, maintenance has removed %d versions in %d passes",
				round, report.VersionsRemoved, passes)
		}
	}
}

// runRound runs all clients concurrently, and returns their operations.
func (w Workload) runRound(t *testing.T, start time.Time) []porcupine.Operation {
	histories := make([][]porcupine.Operation, w.Clients)
	errs := make([]error, w.Clients)

	var clients sync.WaitGroup
	for c := range w.Clients {
		clients.Go(func() { histories[c], errs[c] = w.run(t.Context(), c, start) })
	}
	clients.Wait()

	require.NoError(t, errors.Join(errs...))
	return slices.Concat(histories...)
}

// run sends the requests of one client, through the API services in turn.
func (w Workload) run(ctx context.Context, client int, start time.Time) ([]porcupine.Operation, error) {
	var history []porcupine.Operation
	var seen int64
	for i := range w.Requests {
		r := w.choose(seen)
		r.Name = fmt.Sprint("object-", client%w.Names)
		op, err := w.record(ctx, (client+i)%apiServices, r, start)
		if err != nil {
			return nil, err
		}
		seen = cmp.Or(op.Output.(result).version, seen)
		history = append(history, op)
	}
	return history, nil
}

// readRest gets the ten highest versions in the history of a name, to see what maintenance has left.
func (w Workload) readRest(t *testing.T, history []porcupine.Operation, start time.Time) (gets []porcupine.Operation) {
	r := Request{Method: http.MethodGet, Name: history[0].Input.(Request).Name}
	for _, op := range history {
		r.Version = max(r.Version, op.Output.(result).version)
	}
	for ; r.Version > 0 && len(gets) < 10; r.Version-- {
		op, err := w.record(t.Context(), 0, r, start)
		require.NoError(t, err)
		gets = append(gets, op)
	}
	return gets
}

// record sends a request and returns it as an operation of the history.
func (w Workload) record(ctx context.Context, api int, r Request, start time.Time) (porcupine.Operation, error) {
	op := porcupine.Operation{Input: r, Output: result{}, Call: time.Since(start).Nanoseconds()}
	got, err := w.Send(ctx, api, r)
	op.Return = time.Since(start).Nanoseconds()

	// In simulated time, a request begins at the very moment when the one before it ends. Porcupine
	// would take the two for concurrent, and accept a GET that misses the client's own PUT.
	op.Call++

	switch {
	case err != nil, got.Status == http.StatusNotFound:
	case got.Status == http.StatusMethodNotAllowed && r.Version > 0: // S3's response for a delete marker
	case got.Status/100 == 2:
		number, _, _ := strings.Cut(got.Header.Get(w.VersionHeader), "-")
		version, _ := strconv.ParseInt(number, 10, 64) // 0 if there is none
		op.Output = result{true, version, hash.Of(got.Body)}
	default:
		err = fmt.Errorf("%s %s: %d %s", r.Method, r.Name, got.Status, got.Body)
	}
	return op, err
}

// workloadBodies is the number of different bodies in a workload. It limits the orphans that a pass tries to remove.
// With a new body for each PUT, a slow pass would give the clients time to make the next one slower still.
const workloadBodies = 32

// choose returns a random request. seen is the version in the client's last response, which is often the newest.
func (w Workload) choose(seen int64) Request {
	switch n := rand.IntN(12); {
	case n < 3, n < 5 && seen == 0:
		return Request{Method: http.MethodGet}
	case n < 5:
		return Request{Method: http.MethodGet, Version: max(seen-rand.Int64N(4), 1)}
	case n < 6:
		return Request{Method: http.MethodDelete}
	case n < 9 && w.DeletesVersions:
		return Request{Method: http.MethodDelete, Version: seen}
	}
	return Request{Method: http.MethodPut, Body: fmt.Appendf(nil, "%0100d", rand.IntN(workloadBodies))}
}

// result is the response to a Request.
type result struct {
	found   bool
	version int64
	body    hash.Hash
}

// object is the state of one name.
type object struct {
	versions []result // the response to a GET of each, oldest first; found is false for a delete marker
	last     int64    // the highest number in use
	old      int64    // maintenance may remove the versions up to this number
}

// keeping is the sequential specification of an object with KEEP_VERSIONS. Once a version has had keep newer ones at
// the same time, it may vanish at any moment. The model removes it when a GET misses it, so it cannot come back.
func keeping(keep int) porcupine.Model {
	return porcupine.Model{
		Init: func() any { return object{} },
		Step: func(state, input, output any) (bool, any) {
			o := state.(object)
			o.versions = slices.Clone(o.versions)
			possible := o.apply(input.(Request), output.(result))
			if surplus := len(o.versions) - keep; surplus > 0 {
				o.old = max(o.old, o.versions[surplus-1].version)
			}
			return possible, o
		},
		Equal: func(a, b any) bool {
			x, y := a.(object), b.(object)
			return x.last == y.last && x.old == y.old && slices.Equal(x.versions, y.versions)
		},
	}
}

// apply carries out a request and reports whether it can have this result.
func (o *object) apply(r Request, got result) bool {
	switch {
	case r.Method == http.MethodPut:
		o.last++
		o.versions = append(o.versions, result{true, o.last, hash.Of(r.Body)})
		return got.version == o.last
	case r.Method == http.MethodGet:
		return o.get(r.Version, got)
	case r.Version > 0:
		o.versions = slices.DeleteFunc(o.versions, func(v result) bool { return v.version == r.Version })
		return got.found
	case !got.found:
		return o.get(0, got)
	}
	existed := len(o.versions) > 0 && o.versions[len(o.versions)-1].found
	o.last++
	o.versions = append(o.versions, result{version: o.last})
	// S3 always adds a delete marker and returns its number. The native API adds one only if the object exists.
	return got.version == o.last || got.version == 0 && existed
}

// get reports whether a GET of a version, or of the newest if version is 0, can have this result.
func (o *object) get(version int64, got result) bool {
	for i := len(o.versions) - 1; i >= 0; i-- {
		switch v := o.versions[i]; {
		case version > 0 && v.version != version:
		case v == got || !v.found && !got.found:
			return true
		case v.version > o.old:
			return false
		default:
			o.versions = slices.Delete(o.versions, i, i+1)
		}
	}
	return !got.found
}
