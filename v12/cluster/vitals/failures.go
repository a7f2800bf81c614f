package vitals

import (
	"errors"
	"net/http"
	"slices"
	"time"

	"gostore/common/budget"
	"gostore/common/httpd"
)

const (
	// An API service keeps failing if it has minFailures within failureWindow. The window is long,
	// because a request may wait for 30 s before it fails.
	minFailures   = 3
	failureWindow = 2 * time.Minute

	// minSpacing makes the requests that one brief fault hits count as one failure.
	minSpacing = time.Second

	// The finding ends between minQuiet and maxQuiet after the last failure.
	minQuiet = 10 * time.Second
	maxQuiet = 50 * time.Second
)

// Watch records the requests that next answers with a server error, if isTrusted accepts them. It
// calls isTrusted after next, which may authenticate the request. Successes are not recorded, so no
// number of them can hide the failures.
func (r *Reporter) Watch(next http.Handler, isTrusted func(*http.Request) bool) http.Handler {
	return httpd.Observed(next, func(request *http.Request, status int, err error) {
		if !isOurFault(status, err) || !isTrusted(request) {
			return
		}

		r.mu.Lock()
		defer r.mu.Unlock()
		r.failures.add(status)
	})
}

// isOurFault reports whether a response is a 5xx, other than those that a client can get from a
// healthy service at will.
func isOurFault(status int, err error) bool {
	switch {
	case status == http.StatusNotImplemented, status == http.StatusHTTPVersionNotSupported:
		return false
	case errors.Is(err, budget.ErrOverShare):
		return false
	default:
		return status >= http.StatusInternalServerError
	}
}

// failures remembers the recent server errors. It is not safe for concurrent use.
type failures struct {
	times  []time.Time // oldest first, and at least minSpacing apart
	status int         // of the latest
}

func (f *failures) add(status int) {
	f.forgetOld()

	f.status = status
	if len(f.times) == 0 || f.sinceLast() >= minSpacing {
		f.times = append(f.times, time.Now())
	}
}

// ongoing returns the status of the latest failure if they keep coming, and otherwise 0. The rarer
// they were, the longer it takes to tell that they have stopped.
func (f *failures) ongoing() int {
	f.forgetOld()
	if len(f.times) < minFailures {
		return 0
	}

	quiet := min(f.longestPause()+minQuiet, maxQuiet)
	if f.sinceLast() >= quiet {
		return 0
	}
	return f.status
}

func (f *failures) longestPause() time.Duration {
	var longest time.Duration
	for i := 1; i < len(f.times); i++ {
		longest = max(longest, f.times[i].Sub(f.times[i-1]))
	}
	return longest
}

func (f *failures) sinceLast() time.Duration {
	return time.Since(f.times[len(f.times)-1])
}

func (f *failures) forgetOld() {
	f.times = slices.DeleteFunc(f.times, func(failed time.Time) bool { return time.Since(failed) > failureWindow })
}
