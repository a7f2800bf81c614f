package hours

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"gostore/tests/suite"
)

// absent is the value of a key that has no object. Any other value is the ETag of its content.
const absent = "absent"

// lateWrite is how long after its start a write without an acknowledgement may still take effect.
// No fault holds a message that long.
const lateWrite = 10 * time.Minute

// fact says that a key had a value at some moment of a period. A client has written it, or has seen it.
type fact struct {
	suite.Period
	request   string // for the message of a failure
	value     string
	isCertain bool // false for a write without an acknowledgement, which may never take effect
}

// history is all facts about one key. It is the model for reads and listings: they may show any
// value that has not certainly been replaced before they began.
type history []*fact

// possible returns the values that a read may show.
func (h history) possible(read suite.Period, losses *suite.Losses) []string {
	// A fact replaces all that have ended before it began, unless a recovery may have undone it.
	var newest suite.Period
	for _, f := range h {
		counts := f.isCertain && f.Precedes(read) && !losses.MayInclude(f.Period)
		if counts && f.Began.After(newest.Began) {
			newest = f.Period
		}
	}

	var values []string
	for _, f := range h {
		isPossible := !f.Precedes(newest) && !read.Precedes(f.Period)
		if isPossible && !slices.Contains(values, f.value) {
			values = append(values, f.value)
		}
	}
	return values
}

// String returns the latest facts, one on each line.
func (h history) String() string {
	const maxLines = 20

	var text strings.Builder
	for _, f := range h[max(0, len(h)-maxLines):] {
		fmt.Fprintf(&text, "\n\t%s to %s  %s %s", f.Began.Format(timeFormat), f.Ended.Format(timeFormat), f.request, f.value)
		if !f.isCertain {
			text.WriteString(" (not acknowledged)")
		}
	}
	return text.String()
}
