package app

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestParseTime(t *testing.T) {
	second := time.Date(2027, time.January, 5, 21, 12, 30, 0, time.UTC)
	minute := second.Truncate(time.Minute)
	fraction := second.Add(250 * time.Millisecond)

	for text, want := range map[string]time.Time{
		"2027-01-06T05:12:30+08:00":           second,
		"2027-01-06T05:12:30+0800":            second,
		"2027-01-05t21:12:30z":                second,
		"2027-01-05T21:12:30.250Z":            fraction,
		"2027-01-05T21:12:30,250000000+00:00": fraction,
		"2027-01-05T16:12-05:00":              minute,
		" 2027-01-06 05:12:30+08:00\r":        second,
		"2027-01-06 05:12:30.250000000+08:00": fraction,
		"2027-01-06 05:12:30.250000000 +0800": fraction,
		"2027-01-06 05:12+08":                 minute,
		"2027-01-05 21:12 utc":                minute,
		"Tue 2027-01-05 21:12:30 UTC":         second,
		"Tue 2027-01-05 21:12:30 UTC; 2h ago": second,
		"2027-01-06 05:12:30 +0800 CST":       second,
		"Wed 2027-01-06 01:12:30 +04":         second,
		"Tue Jan  5 21:12:30 UTC 2027":        second,
		"Wed Jan  6 02:57:30 +0545 2027":      second,
		"Tue Jan  5 18:12:30 -03 2027":        second,
		"Tue Jan  5 09:12:30 PM UTC 2027":     second,
		"Tue 05 Jan 2027 09:12:30 PM UTC":     second,
		"Tue  5 Jan 21:12:30 GMT 2027":        second,
		"Wed, 06 Jan 2027 05:12:30 +0800":     second,
		"Tue, 05 Jan 2027 21:12:30 GMT":       second,
		"20270105T211230Z":                    second,
		"06/Jan/2027:05:12:30 +0800":          second,
	} {
		got, err := parseTime(text)
		assert.NoError(t, err)
		assert.Equal(t, want, got.UTC(), text)
	}
}

// A guess at the zone would rewind a bucket to a moment that is hours off.
func TestTimeNeedsClearZone(t *testing.T) {
	for text, want := range map[string]string{
		"Wed Jan  6 05:12:30 CST 2027":    "CST is ambiguous",
		"Wed Jan  6 05:12:30 AM CST 2027": "CST is ambiguous",
		"Wed 2027-07-07 05:12:30 CEST":    "CEST is ambiguous",
		"Wed, 06 Jan 2027 05:12:30 MST":   "MST is ambiguous",
		"2027-01-06 05:12:30 GMT+8":       "GMT+8 is ambiguous",
		"2027-01-06 05:12:30":             "has no zone",
		"2027-01-06T05:12":                "has no zone",
		"Wed Jan  6 05:12:30 2027":        "has no zone",
		"2027-01-06 05:12:30 UTC+8":       "write it like",
		"06/01/2027 05:12:30 +08:00":      "write it like",
		"2027-02-30T05:12:30Z":            "write it like",
		"":                                "write it like",
	} {
		_, err := parseTime(text)
		assert.ErrorContains(t, err, want, text)
	}
}
