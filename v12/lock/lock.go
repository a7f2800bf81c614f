// Package lock has the rules of S3 Object Lock:
// https://docs.aws.amazon.com/AmazonS3/latest/userguide/object-lock.html
//
// A lock protects one version from removal. It has two independent parts: a retention, which ends
// at a date, and a legal hold, which stays until somebody ends it.
//
// There is one rule. The lock is in the version's own document, and every removal is a
// compare-and-swap on that document. So is every change of the lock. Of a removal and a new lock,
// exactly one comes first, and the other sees it. Package es does the swaps. This package only
// decides, and reads neither the index nor a clock.
package lock

import (
	"errors"
	"fmt"
	"net/http"
	"time"

	"gostore/common/httpd"
)

// Lock is the lock of a version, as it is stored. So it may be unreadable, which counts as locked.
// The zero value means no lock.
type Lock struct {
	Retention Retention
	Hold      string // On, Off, or "" if it was never set
}

// The values of a legal hold.
const (
	On  = "ON"
	Off = "OFF"
)

// Actor is whoever wants to remove a version, or to change its lock. With the zero value, only
// versions without a retention and a hold may go.
type Actor struct {
	// Now is a time that has certainly come. It is zero if the time is uncertain, and then no
	// retention has ended.
	Now time.Time

	// Bypass means that the actor asks to override GOVERNANCE, and has the right to.
	Bypass bool

	// Undoes is set only by a request that has just added the version to a deleted bucket. It is
	// the lock which that request gave the version. No client has been told that it holds.
	Undoes *Lock
}

// CheckRemoval returns a 403 unless the actor may remove a version with this lock.
func (l Lock) CheckRemoval(actor Actor) error {
	if actor.Undoes != nil && *actor.Undoes == l {
		return nil
	}
	if l.IsHeld() {
		return refuse("by a legal hold: an account with the right admin must end that first")
	}
	return l.Retention.CheckChange(Retention{}, actor)
}

// IsHeld reports whether the lock has a legal hold.
func (l Lock) IsHeld() bool {
	return l.Hold != "" && l.Hold != Off
}

// IsActive reports whether the lock has a hold, or a retention that has not ended. It lets
// maintenance save the work for a removal that would be refused. It never allows one.
func (l Lock) IsActive(now time.Time) bool {
	return l.IsHeld() || l.Retention.isActive(now)
}

// Stricter returns the lock for a version that has two, when it is unknown which is newer. It has
// the hold of either, and the retention that is harder to end. If they are as strict, a wins.
func Stricter(a, b Lock, now time.Time) Lock {
	if b.IsHeld() && !a.IsHeld() {
		a.Hold = b.Hold
	}
	if b.Retention.isStricter(a.Retention, now) {
		a.Retention = b.Retention
	}
	return a
}

// A lock is stored in the headers of its version, under the names that it has in S3.
const (
	HeaderPrefix = "X-Amz-Object-Lock-"
	ModeHeader   = HeaderPrefix + "Mode"
	UntilHeader  = HeaderPrefix + "Retain-Until-Date"
	HoldHeader   = HeaderPrefix + "Legal-Hold"
)

// Of returns the lock in the headers of a version.
func Of(headers map[string]string) Lock {
	return Lock{
		Retention: Retention{Mode: headers[ModeHeader], Until: headers[UntilHeader]},
		Hold:      headers[HoldHeader],
	}
}

// Headers returns the headers that stand for the lock. It leaves out the empty ones.
func (l Lock) Headers() map[string]string {
	headers := map[string]string{}
	if l.Retention.Mode != "" {
		headers[ModeHeader] = l.Retention.Mode
	}
	if l.Retention.Until != "" {
		headers[UntilHeader] = l.Retention.Until
	}
	if l.Hold != "" {
		headers[HoldHeader] = l.Hold
	}
	return headers
}

// ShownHeaders is like Headers, for a response: see Retention.Shown.
func (l Lock) ShownHeaders() map[string]string {
	l.Retention = l.Retention.Shown()
	return l.Headers()
}

// ErrLocked is wrapped by every refusal of this package.
var ErrLocked = errors.New("the version is locked")

// refuse returns a 403 that wraps ErrLocked. The text continues that of ErrLocked.
func refuse(format string, args ...any) error {
	err := fmt.Errorf("%w %s", ErrLocked, fmt.Sprintf(format, args...))
	return httpd.WithCause(httpd.Errorf(http.StatusForbidden, "%v", err), err)
}
