// Package clock notices a wrong wall clock, in two ways. A Comparison finds a clock that differs
// from those of the data services. Their Steady times show a clock that has jumped ahead, even if
// they all run on this machine and have jumped with it, or have booted with it.
//
// Which clock to use for what:
//
//   - How long something has taken in this process: time.Since, which uses the monotonic clock.
//   - The time to store with a version or an upload: time.Now, after Watcher.Check.
//   - Whether a stored time is old, so that something expires: time.Now less Comparison.Lag. Before
//     anything is removed for its age, a new Comparison must confirm our clock.
//   - Whether a lock has ended: Watcher.AtLeast. When one begins: Watcher.AtMost.
//   - Whether a shard is in use: no wall clock, but the monotonic one of its data service.
package clock

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"gostore/chapter12/cluster/placement"
)

const (
	// Tolerance is how much two clocks may differ and still agree.
	Tolerance = 15 * time.Minute
	// minMajority is how many data services must agree at least. Two may share this machine, and
	// its clock.
	minMajority = 3
	// maxDelay is how long a response may take. This process may have been frozen meanwhile, and an
	// old response must not look like a clock that is behind.
	maxDelay = time.Minute
)

// Offset is how far a clock is ahead of another one. It is negative if the clock is behind.
type Offset time.Duration

// IsTolerable reports whether the two clocks agree.
func (o Offset) IsTolerable() bool {
	return time.Duration(o).Abs() <= Tolerance
}

// String returns a text such as "16m0s ahead of" or "40.0 days behind".
func (o Offset) String() string {
	const day = 24 * time.Hour

	size := time.Duration(o).Abs()
	amount := size.Round(time.Second).String()
	if size >= 2*day {
		amount = fmt.Sprintf("%.1f days", float64(size)/float64(day))
	}

	if o < 0 {
		return amount + " behind"
	}
	return amount + " ahead of"
}

// DateFunc asks the data service at address for the time of its wall clock, and for the Lag of its
// Steady time.
type DateFunc func(ctx context.Context, address string) (date time.Time, lag time.Duration, err error)

// Comparison says how the clocks of the data services differ from ours.
type Comparison struct {
	Began   time.Time
	Offsets map[string]Offset        // from our clock, by address; only of those that have responded
	Lags    map[string]time.Duration // of their steady times, by the same addresses
	Voters  int                      // how many data services there are, including the silent ones

	numAsked int
}

// DataServices is implemented by members.Members.
type DataServices interface {
	Live() ([]string, error)
	Map() *placement.Map
}

// Compare asks the live data services for their time. Members that are down count as voters too, or
// silence could turn a minority into a majority.
func Compare(ctx context.Context, dataServices DataServices, date DateFunc) Comparison {
	return compareUntil(ctx, dataServices, date, func() {})
}

// compareUntil is Compare. It calls confirmed as soon as a majority has confirmed our clock, and
// again for each later response, so that the caller can stop waiting for the others.
func compareUntil(ctx context.Context, dataServices DataServices, date DateFunc, confirmed func()) Comparison {
	addresses, _ := dataServices.Live() // an incomplete list will do
	members := dataServices.Map().Members()

	c := Comparison{
		Began:    time.Now(),
		Offsets:  map[string]Offset{},
		Lags:     map[string]time.Duration{},
		Voters:   max(len(addresses), len(members)),
		numAsked: len(addresses),
	}

	var mu sync.Mutex // guards c.Offsets
	var requests sync.WaitGroup
	for _, address := range addresses {
		requests.Go(func() {
			offset, lag, err := askOne(ctx, address, date, c.Began)
			if err != nil {
				return
			}

			mu.Lock()
			defer mu.Unlock()

			c.Offsets[address] = offset
			c.Lags[address] = lag
			if c.IsConfirmed() {
				confirmed()
			}
		})
	}
	requests.Wait()

	return c
}

// askOne returns how far the clock of a data service is ahead of ours, which has shown began, and
// the lag of its steady time.
func askOne(ctx context.Context, address string, date DateFunc, began time.Time) (Offset, time.Duration, error) {
	theirs, lag, err := date(ctx, address)
	if err != nil {
		return 0, 0, err
	}

	// Use the wall clock, so that a jump of ours discards the response too.
	delay := time.Since(began.Round(0))
	if delay.Abs() > maxDelay {
		return 0, 0, fmt.Errorf("the response has taken %v", delay)
	}
	return Offset(theirs.Sub(began)), lag, nil
}

// Majority returns how many data services must agree to decide what time it is.
func (c Comparison) Majority() int {
	return max(c.Voters/2+1, minMajority)
}

// NumAgreeing returns how many data services agree with our clock.
func (c Comparison) NumAgreeing() int {
	agreeing := 0
	for _, offset := range c.Offsets {
		if offset.IsTolerable() {
			agreeing++
		}
	}
	return agreeing
}

// IsConfirmed reports whether most data services agree with our clock.
func (c Comparison) IsConfirmed() bool {
	return c.NumAgreeing() >= c.Majority()
}

// Lag returns how far the store's time is behind the wall clock. That is the steady time which most
// data services have reached, or all that have responded if they are too few.
func (c Comparison) Lag() time.Duration {
	sorted := slices.Sorted(maps.Values(c.Lags))
	if len(sorted) == 0 {
		return 0
	}

	count := min(c.Majority(), len(sorted))
	return sorted[count-1]
}

// Median returns the offset in the middle, or 0 if there is none. If most data services agree with
// each other, it is the offset of one of them.
func (c Comparison) Median() Offset {
	sorted := slices.Sorted(maps.Values(c.Offsets))
	if len(sorted) == 0 {
		return 0
	}
	return sorted[len(sorted)/2]
}

// OwnOffset returns how far our clock is ahead of most data services, if they agree with each other
// and contradict it. Otherwise it returns 0: our clock is right, or there is no majority to say so.
func (c Comparison) OwnOffset() Offset {
	contradicting := slices.Sorted(maps.Values(c.Offsets))
	contradicting = slices.DeleteFunc(contradicting, Offset.IsTolerable)

	size := c.Majority()
	for first := 0; first+size <= len(contradicting); first++ {
		group := contradicting[first : first+size]

		isOnOneSide := (group[0] < 0) == (group[size-1] < 0) // otherwise the spread may overflow
		spread := group[size-1] - group[0]
		if isOnOneSide && spread.IsTolerable() {
			return -c.Median()
		}
	}
	return 0
}

// shows reports whether some data service still finds our clock wrong by about ownOffset.
func (c Comparison) shows(ownOffset Offset) bool {
	for _, offset := range c.Offsets {
		if !offset.IsTolerable() && (offset + ownOffset).IsTolerable() {
			return true
		}
	}
	return false
}
