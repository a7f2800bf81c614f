package app

import (
	"fmt"
	"strings"
	"time"
)

// exampleTime shows how to write a time.
const exampleTime = "2027-01-31T02:00:00+08:00"

// timeLayouts returns the ways in which common programs print a time. MST marks the place of the
// zone. The seconds may always have a fraction.
func timeLayouts() []string {
	return []string{
		"2006-01-02T15:04:05MST",        // our logs, the AWS CLI, date -Iseconds, journalctl -o short-iso
		"2006-01-02T15:04MST",           // date -Iminutes
		"2006-01-02 15:04:05MST",        // date --rfc-3339, Python
		"2006-01-02 15:04MST",           // the same without seconds
		"2006-01-02 15:04:05 MST",       // ls --full-time
		"2006-01-02 15:04:05 MST MST",   // Go and Docker; the name after the offset has no effect
		"2006-01-02 15:04 MST",          // the same without seconds
		"Mon 2006-01-02 15:04:05 MST",   // systemctl status
		"Mon Jan 2 15:04:05 MST 2006",   // date
		"Mon Jan 2 3:04:05 PM MST 2006", // date in the United States
		"Mon 2 Jan 2006 3:04:05 PM MST", // the same on older systems
		"Mon 2 Jan 15:04:05 MST 2006",   // date in Britain
		"Mon, 2 Jan 2006 15:04:05 MST",  // date -R, HTTP
		"20060102T150405MST",            // signatures of S3, and our errors about them
		"2/Jan/2006:15:04:05 MST",       // the log of nginx
	}
}

// parseTime returns the moment in a text, whose zone must be an offset, UTC or GMT. An error begins
// with the quoted text.
func parseTime(text string) (time.Time, error) {
	text, _, _ = strings.Cut(text, ";") // systemctl status appends "; 2h ago"

	for _, zone := range []string{"Z07:00", "Z0700", "Z07", "UTC", "GMT"} {
		if moment, ok := matchTime(text, zone); ok {
			return moment, nil
		}
	}

	// Package time would take an abbreviation for the local zone if that has it, and else for UTC.
	if moment, ok := matchTime(text, "MST"); ok {
		name, _ := moment.Zone()
		return time.Time{}, fmt.Errorf("%.60q: a zone name such as %s is ambiguous: "+
			"replace it with its offset from UTC, such as +08:00", text, name)
	}
	if _, ok := matchTime(text, ""); ok {
		return time.Time{}, fmt.Errorf("%.60q has no zone: add its offset from UTC, such as +08:00, or Z for UTC", text)
	}
	return time.Time{}, fmt.Errorf("%.60q is not a time with a zone: write it like %s", text, exampleTime)
}

// matchTime tries all layouts with one layout for their zone.
func matchTime(text, zone string) (time.Time, bool) {
	text = strings.ToUpper(strings.TrimSpace(text))

	for _, layout := range timeLayouts() {
		moment, err := time.Parse(strings.Replace(layout, "MST", zone, 1), text)
		if err == nil {
			return moment, true
		}
	}
	return time.Time{}, false
}
