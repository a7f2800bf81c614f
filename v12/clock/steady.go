package clock

import (
	"sync"
	"time"
)

// Steady tells the time for deciding whether something is old. It follows the wall clock, unless
// that has run ahead of the monotonic clock by more than Tolerance, in one jump or in many.
//
// Never store its time. A machine that has slept looks the same as one whose clock has jumped, and
// then the wall clock is right.
//
// Steady is safe for concurrent use.
type Steady struct {
	mu       sync.Mutex
	accepted time.Time // a reading of both clocks
}

// NewSteady returns a clock that accepts the present time.
func NewSteady() *Steady {
	return &Steady{accepted: time.Now()}
}

// Now returns the time, which is never later than that of the wall clock.
func (s *Steady) Now() time.Time {
	return s.At(time.Now())
}

// At returns what Now would have returned in place of a result of time.Now.
func (s *Steady) At(now time.Time) time.Time {
	return now.Round(0).Add(-s.jumpAt(now))
}

// Jump returns how far the wall clock has run ahead, or 0 if that is tolerable.
func (s *Steady) Jump() Offset {
	return Offset(s.jumpAt(time.Now()))
}

func (s *Steady) jumpAt(now time.Time) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()

	jump := gain(s.accepted, now)
	if jump <= Tolerance {
		return 0
	}
	return jump
}

// Accept takes the present time of the wall clock as right.
func (s *Steady) Accept() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.accepted = time.Now()
}

// AcceptIfEarlier accepts a result of time.Now if the wall clock had gone back by then. What is
// stored from now on has that earlier time, so a jump ahead must count from there.
func (s *Steady) AcceptIfEarlier(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if gain(s.accepted, now) < 0 {
		s.accepted = now
	}
}

// gain returns how much more time has passed on the wall clock than on the monotonic clock, between
// two results of time.Now.
func gain(from, to time.Time) time.Duration {
	onWallClock := to.Round(0).Sub(from) // Round(0) strips the monotonic reading
	return onWallClock - to.Sub(from)
}
