package clock

import "time"

// A machine that was off for a month looks like one that has booted with a date a month ahead. So a
// data service believes neither at once. It saves a steady time, which follows the wall clock only as
// fast as the monotonic clock shows time passing. Locks end, and things expire, by the steady time.
// Neither the index nor maintenance takes part, so a recovery or a handover does not change it.

const (
	// catchUpSpeed is how much faster than real time a steady time runs while it is behind. With 2,
	// a date that is wrong for a minute costs a lock a minute.
	catchUpSpeed = 2
	// trialTime is how long a data service must run with a date before it believes that date.
	// Otherwise one boot in 1970 would leave it behind for decades.
	trialTime = 7 * 24 * time.Hour
)

// Steady is a steady time, in the form in which it is saved. It is never ahead of the wall clock.
type Steady struct {
	Time time.Time `json:"time"`

	// Claim is what the wall clock has shown Tried ago, plus Tried. It becomes Time after trialTime.
	// A jump during the trial does not change it, and so gets a trial of its own.
	Claim time.Time     `json:"claim"`
	Tried time.Duration `json:"tried"`
}

// Advance returns the steady time after the monotonic clock has shown that some time has passed.
//
// If the wall clock has gone back, the steady time follows at once. New versions get that earlier
// time, and must not become old when the clock is corrected.
func (s Steady) Advance(passed time.Duration, wall time.Time) Steady {
	wall = wall.Round(0) // strips the monotonic reading
	s.Time = earlier(s.Time.Add(catchUpSpeed*passed), wall)
	s.Claim = earlier(s.Claim.Add(passed), wall)
	s.Tried += passed

	if s.Tried >= trialTime {
		s.Time = later(s.Time, s.Claim)
	}
	if !s.Claim.After(s.Time) {
		s.Claim = wall
		s.Tried = 0
	}
	return s
}

// Confirm returns the steady time after the operator has said that a time has come.
func (s Steady) Confirm(confirmed, wall time.Time) Steady {
	s.Time = later(s.Time, confirmed.Round(0))
	return s.Advance(0, wall)
}

// Lag returns how far s is behind the wall clock, or 0 if that is tolerable, as after a quick reboot.
func (s Steady) Lag(wall time.Time) time.Duration {
	lag := wall.Sub(s.Time)
	if lag <= Tolerance {
		return 0
	}
	return lag
}
