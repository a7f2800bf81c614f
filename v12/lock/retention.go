package lock

import (
	"fmt"
	"time"

	"github.com/dustin/go-humanize/english"
)

// The modes of a retention. An account with the right admin can bypass GOVERNANCE. Nobody can
// weaken COMPLIANCE.
const (
	Governance = "GOVERNANCE"
	Compliance = "COMPLIANCE"
)

// IsMode reports whether text is one of the two modes.
func IsMode(text string) bool {
	return text == Governance || text == Compliance
}

// Retention protects a version until a date. The zero value means no retention.
type Retention struct {
	Mode  string
	Until string // RFC 3339. It is text, because a count of nanoseconds would end in 2262.
}

// NewRetention returns the retention that ends at a time, which must be before the year 10000.
func NewRetention(mode string, until time.Time) Retention {
	return Retention{Mode: mode, Until: until.UTC().Format(time.RFC3339Nano)}
}

// IsZero reports whether r means no retention.
func (r Retention) IsZero() bool { return r == Retention{} }

// End returns the time from which the retention no longer protects. ok is false if r is zero or
// unreadable.
func (r Retention) End() (end time.Time, ok bool) {
	end, err := time.Parse(time.RFC3339Nano, r.Until)
	if err != nil || !IsMode(r.Mode) {
		return time.Time{}, false
	}
	return end, true
}

// MaxYear is the last year that a date in RFC 3339 can have.
const MaxYear = 9999

// Shown returns the retention for a response. Its date has exactly three decimals, because some
// SDKs parse nothing else. It is rounded up, so a lock that a client makes from it is not shorter.
// A zero or unreadable retention stays as it is.
func (r Retention) Shown() Retention {
	end, isReadable := r.End()
	if !isReadable {
		return r
	}

	rounded := end.UTC().Add(time.Millisecond - time.Nanosecond) // Format cuts off the rest
	if rounded.Year() > MaxYear {
		rounded = end.UTC() // the latest date of .NET is in the last millisecond of that year
	}

	r.Until = rounded.Format("2006-01-02T15:04:05.000Z")
	return r
}

// CheckChange returns a 403 unless the actor may replace r with next, which may be zero.
func (r Retention) CheckChange(next Retention, actor Actor) error {
	if !r.isActive(actor.Now) || next.extends(r) {
		return nil
	}

	if _, isReadable := r.End(); !isReadable {
		return refuse("by a damaged retention, with the mode %.40q and the date %.40q", r.Mode, r.Until)
	}
	if r.Mode == Governance && actor.Bypass {
		return nil
	}

	now := "the store's time is " + actor.Now.UTC().Format(time.RFC3339)
	if actor.Now.IsZero() {
		now = "too few data services confirm the time"
	}
	if r.Mode == Governance {
		return refuse("with GOVERNANCE until %s, and %s: to override that, "+
			"use S3 with the header X-Amz-Bypass-Governance-Retention, and the right admin", r.Until, now)
	}
	return refuse("with COMPLIANCE until %s, and %s: nobody can override that", r.Until, now)
}

// Extended returns the retention that has COMPLIANCE until at least a time, and is not weaker than r.
// If there is none, it returns an error that says why.
func (r Retention) Extended(until time.Time) (Retention, error) {
	if r.IsZero() {
		return NewRetention(Compliance, until), nil
	}

	end, isReadable := r.End()
	switch {
	case !isReadable:
		return Retention{}, fmt.Errorf("its retention is damaged, with the mode %.40q and the date %.40q", r.Mode, r.Until)
	case r.Mode == Compliance && !end.Before(until):
		return r, nil
	case end.After(until):
		// Our date would shorten it, and its own may be a century away.
		return Retention{}, fmt.Errorf("it has GOVERNANCE until %s, which an account with admin can bypass: "+
			"end that retention, and extend again", r.Until)
	}
	return NewRetention(Compliance, until), nil
}

// isActive reports whether the retention still protects at a time, which is zero if it is uncertain.
func (r Retention) isActive(now time.Time) bool {
	if r.IsZero() {
		return false
	}

	end, isReadable := r.End()
	if !isReadable || now.IsZero() {
		return true
	}
	return now.Before(end)
}

// extends reports whether r has the mode of other, and the same date or a later one.
func (r Retention) extends(other Retention) bool {
	end, isReadable := r.End()
	otherEnd, otherIsReadable := other.End()
	if !isReadable || !otherIsReadable {
		return false
	}
	return r.Mode == other.Mode && !end.Before(otherEnd)
}

// isStricter reports whether r is harder to end than other. It does not combine the two: the mode of
// one with the date of the other could be a lock of a century that nobody has asked for.
func (r Retention) isStricter(other Retention, now time.Time) bool {
	if r.IsZero() || other.IsZero() {
		return !r.IsZero()
	}

	end, isReadable := r.End()
	otherEnd, otherIsReadable := other.End()
	if !isReadable || !otherIsReadable {
		return otherIsReadable // an unreadable one never ends
	}

	binds := r.Mode == Compliance && r.isActive(now)
	otherBinds := other.Mode == Compliance && other.isActive(now)
	if binds != otherBinds {
		return binds
	}
	return end.After(otherEnd)
}

// Default is the retention that a bucket gives to new versions. It has either days or years. The
// zero value means no default.
type Default struct {
	Mode  string `json:",omitempty"`
	Days  int    `json:",omitempty"`
	Years int    `json:",omitempty"`
}

// From returns the retention of a version that is added at a time. It rounds up to whole seconds,
// which every client can send back unchanged.
func (d Default) From(added time.Time) Retention {
	nextSecond := added.UTC().Truncate(time.Second).Add(time.Second)
	return NewRetention(d.Mode, nextSecond.AddDate(d.Years, 0, d.Days))
}

// String returns a text such as "COMPLIANCE for 30 days", or "none".
func (d Default) String() string {
	switch {
	case d == Default{}:
		return "none"
	case d.Years > 0:
		return d.Mode + " for " + english.Plural(d.Years, "year", "")
	}
	return d.Mode + " for " + english.Plural(d.Days, "day", "")
}
