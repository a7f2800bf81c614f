package lock

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/common/httpd"
)

// The dates of the tests. It is always today, unless a test says otherwise.
const (
	yesterday = "2030-06-14T12:00:00Z"
	today     = "2030-06-15T12:00:00Z"
	tomorrow  = "2030-06-16T12:00:00Z"
	nextYear  = "2031-06-15T12:00:00Z"
)

func timeOf(t *testing.T, date string) time.Time {
	parsed, err := time.Parse(time.RFC3339Nano, date)
	require.NoError(t, err)
	return parsed
}

func governance(until string) Retention { return Retention{Mode: Governance, Until: until} }

func compliance(until string) Retention { return Retention{Mode: Compliance, Until: until} }

// Who may do something.
const (
	anybody    = "anybody"
	withBypass = "only with the bypass"
	nobody     = "nobody"
)

// whoMay calls check without the bypass and with it. Each refusal must be a 403.
func whoMay(t *testing.T, now time.Time, check func(Actor) error) string {
	plainErr := check(Actor{Now: now})
	bypassErr := check(Actor{Now: now, Bypass: true})
	if plainErr == nil {
		require.NoError(t, bypassErr)
		return anybody
	}

	var refusal *httpd.Error
	require.ErrorAs(t, plainErr, &refusal)
	require.Equal(t, http.StatusForbidden, refusal.Status)
	require.ErrorIs(t, plainErr, ErrLocked)

	if bypassErr == nil {
		return withBypass
	}
	return nobody
}

// TestCheckRemoval checks who may remove a version. If it fails, a backup can be deleted too early, or
// never.
func TestCheckRemoval(t *testing.T) {
	for _, test := range []struct {
		lock            Lock
		want, uncertain string // today, and at an uncertain time
	}{
		{Lock{}, anybody, anybody},
		{Lock{Hold: Off}, anybody, anybody},
		{Lock{Hold: On}, nobody, nobody},

		{Lock{Retention: governance(tomorrow)}, withBypass, withBypass},
		{Lock{Retention: governance(yesterday)}, anybody, withBypass},
		{Lock{Retention: compliance(tomorrow)}, nobody, nobody},
		{Lock{Retention: compliance(yesterday)}, anybody, nobody},

		// The two parts are independent.
		{Lock{Retention: compliance(tomorrow), Hold: Off}, nobody, nobody},
		{Lock{Retention: governance(tomorrow), Hold: On}, nobody, nobody},
		{Lock{Retention: compliance(yesterday), Hold: On}, nobody, nobody},

		// There is no margin.
		{Lock{Retention: compliance(today)}, anybody, nobody},
		{Lock{Retention: compliance("2030-06-15T12:00:00.000000001Z")}, nobody, nobody},
		{Lock{Retention: compliance("2030-06-15T13:00:00+01:00")}, anybody, nobody},

		// 32 bits of seconds end in 2106, and 64 bits of nanoseconds in 2262.
		{Lock{Retention: compliance("2106-02-08T00:00:00Z")}, nobody, nobody},
		{Lock{Retention: compliance("2262-04-12T00:00:00Z")}, nobody, nobody},
		{Lock{Retention: compliance("9999-12-31T23:59:59Z")}, nobody, nobody},

		// An unreadable lock never ends.
		{Lock{Hold: "off"}, nobody, nobody},
		{Lock{Retention: governance("")}, nobody, nobody},
		{Lock{Retention: governance("2030-06-14")}, nobody, nobody},
		{Lock{Retention: Retention{Until: yesterday}}, nobody, nobody},
		{Lock{Retention: Retention{Mode: "governance", Until: yesterday}}, nobody, nobody},
	} {
		now := timeOf(t, today)
		assert.Equal(t, test.want, whoMay(t, now, test.lock.CheckRemoval), "%+v", test.lock)
		assert.Equal(t, test.uncertain, whoMay(t, time.Time{}, test.lock.CheckRemoval), "uncertain: %+v", test.lock)

		assert.Equal(t, test.want != anybody, test.lock.IsActive(now), "%+v", test.lock)
		assert.Equal(t, test.lock, Of(test.lock.Headers()))
	}
}

// TestUndoOverridesOnlyItsOwnLock checks the only override. If it fails, a request can remove a version
// whose lock another client has been promised.
func TestUndoOverridesOnlyItsOwnLock(t *testing.T) {
	own := Lock{Retention: compliance(tomorrow)}
	undoer := Actor{Undoes: &own}

	assert.NoError(t, own.CheckRemoval(undoer))
	assert.ErrorIs(t, Lock{Retention: compliance(nextYear)}.CheckRemoval(undoer), ErrLocked)
	assert.ErrorIs(t, Lock{Retention: own.Retention, Hold: On}.CheckRemoval(undoer), ErrLocked)
	assert.ErrorIs(t, own.CheckRemoval(Actor{Undoes: &Lock{}}), ErrLocked)
	assert.ErrorIs(t, own.Retention.CheckChange(Retention{}, undoer), ErrLocked)
}

// TestCheckChange checks who may replace a retention. If it fails, a thief can weaken a lock, and then
// remove the version.
func TestCheckChange(t *testing.T) {
	var none Retention

	for _, test := range []struct {
		from, to        Retention
		want, uncertain string // today, and at an uncertain time
	}{
		{none, none, anybody, anybody},
		{none, compliance(tomorrow), anybody, anybody},

		{governance(tomorrow), governance(tomorrow), anybody, anybody},
		{governance(tomorrow), governance(nextYear), anybody, anybody},
		{governance(nextYear), governance(tomorrow), withBypass, withBypass},
		{governance(tomorrow), compliance(nextYear), withBypass, withBypass},
		{governance(tomorrow), none, withBypass, withBypass},

		{compliance(tomorrow), compliance(tomorrow), anybody, anybody},
		{compliance(tomorrow), compliance(nextYear), anybody, anybody},
		{compliance(nextYear), compliance(tomorrow), nobody, nobody},
		{compliance(tomorrow), governance(nextYear), nobody, nobody},
		{compliance(tomorrow), none, nobody, nobody},

		// A retention that has ended binds nobody.
		{compliance(today), governance(tomorrow), anybody, nobody},
		{compliance(today), none, anybody, nobody},
		{compliance(yesterday), compliance(tomorrow), anybody, anybody},

		// Dates are compared as times, not as text, and not as numbers that overflow.
		{compliance(tomorrow), compliance("2030-06-16T12:00:00.5Z"), anybody, anybody},
		{compliance("2030-06-16T12:00:00.5Z"), compliance(tomorrow), nobody, nobody},
		{compliance(tomorrow), compliance("2030-06-16T12:30:00+01:00"), nobody, nobody},
		{compliance(tomorrow), compliance("2262-04-12T00:00:00Z"), anybody, anybody},
		{compliance("2106-02-08T00:00:00Z"), compliance(nextYear), nobody, nobody},
		{compliance("9999-12-31T23:59:59Z"), compliance("2262-04-12T00:00:00Z"), nobody, nobody},

		{governance("damaged"), governance(nextYear), nobody, nobody},
		{compliance(tomorrow), compliance("damaged"), nobody, nobody},
	} {
		check := func(actor Actor) error { return test.from.CheckChange(test.to, actor) }
		assert.Equal(t, test.want, whoMay(t, timeOf(t, today), check), "%+v", test)
		assert.Equal(t, test.uncertain, whoMay(t, time.Time{}, check), "uncertain: %+v", test)
	}
}

// TestStricter checks which of two locks a recovery keeps. If it fails, a recovery weakens a lock, or
// makes up one that nobody has set.
func TestStricter(t *testing.T) {
	now := timeOf(t, today)

	for _, test := range []struct{ weak, strict Retention }{
		{Retention{}, governance(yesterday)},
		{governance(tomorrow), governance(nextYear)},
		{compliance(tomorrow), compliance("9999-12-31T23:59:59Z")},
		{governance(nextYear), compliance(tomorrow)},
		{compliance(today), governance(tomorrow)},
		{compliance(nextYear), governance("damaged")},
	} {
		weak := Lock{Retention: test.weak, Hold: On}
		strict := Lock{Retention: test.strict, Hold: Off}
		want := Lock{Retention: test.strict, Hold: On}

		assert.Equal(t, want, Stricter(weak, strict, now), "%+v", test)
		assert.Equal(t, want, Stricter(strict, weak, now), "%+v", test)
	}

	ended := Lock{Retention: compliance(yesterday)}
	assert.Equal(t, ended, Stricter(Lock{Retention: governance(tomorrow)}, ended, time.Time{}), "uncertain")
	assert.Equal(t, Lock{}, Stricter(Lock{}, Lock{Hold: Off}, now), "they are as strict")
}

// TestDefaultFrom checks the date that a default gives to a version. It must never be too early.
func TestDefaultFrom(t *testing.T) {
	for _, test := range []struct {
		days, years int
		added, want string
	}{
		{1, 0, today, "2030-06-16T12:00:01Z"},
		{1, 0, "2030-06-15T12:00:00.999Z", "2030-06-16T12:00:01Z"},
		{1, 0, "2030-06-15T14:00:00+02:00", "2030-06-16T12:00:01Z"},
		{0, 1, "2031-06-15T12:00:00Z", "2032-06-15T12:00:01Z"}, // 366 days
		{0, 1, "2032-02-29T12:00:00Z", "2033-03-01T12:00:01Z"},
		{0, 100, today, "2130-06-15T12:00:01Z"},
		{36_500, 0, "2200-01-01T00:00:00Z", "2299-12-08T00:00:01Z"},
	} {
		period := Default{Mode: Compliance, Days: test.days, Years: test.years}
		assert.Equal(t, compliance(test.want), period.From(timeOf(t, test.added)), "%+v", test)
	}
}

// TestExtended fails if "lock extend" could weaken a lock, or overlook one that is too weak.
func TestExtended(t *testing.T) {
	until := time.Date(2030, 1, 2, 0, 0, 0, 0, time.UTC)
	earlier := until.Add(-time.Nanosecond)
	later := until.Add(time.Nanosecond)

	wanted := NewRetention(Compliance, until)
	for current, want := range map[Retention]Retention{
		{}:                                wanted,
		NewRetention(Compliance, earlier): wanted,
		NewRetention(Governance, earlier): wanted,
		NewRetention(Governance, until):   wanted,
		NewRetention(Compliance, later):   NewRetention(Compliance, later),
	} {
		got, err := current.Extended(until)
		require.NoError(t, err, current)
		assert.Equal(t, want, got, current)
	}

	for _, current := range []Retention{NewRetention(Governance, later), {Mode: Compliance, Until: "damaged"}} {
		_, err := current.Extended(until)
		assert.Error(t, err, current)
	}
}
