package units

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/xhit/go-str2duration/v2"

	"gostore/common/service"
)

// calendarUnit matches the usual units of months and years.
var calendarUnit = regexp.MustCompile(`[0-9] *(M\b|(?i:mo|y))`)

// ParseDuration is like [time.ParseDuration], but also accepts d for 24 hours and w for 7 days. An
// error begins with the quoted text.
func ParseDuration(text string) (time.Duration, error) {
	duration, err := str2duration.ParseDuration(text)

	switch {
	case err == nil:
		return duration, nil
	case strings.Contains(text, ","):
		return 0, commaError(text)
	case calendarUnit.MatchString(text):
		return 0, fmt.Errorf("%.40q is ambiguous, because months and years vary in length: "+
			"write days, such as 30d, or m for minutes", text)
	default:
		return 0, fmt.Errorf("%.40q is not a duration such as 90m or 1d12h: "+
			"give each number one of the units s, m, h, d and w, without spaces", text)
	}
}

// Duration returns the positive duration in a variable, or in fallback if it is not set. Its errors
// are in env.
func Duration(env *service.Env, name, fallback, usage string) time.Duration {
	text := read(env, name, fallback, usage)

	duration, err := ParseDuration(text)
	if err != nil {
		env.Invalidf("%s=%w", name, err)
	} else if duration <= 0 {
		env.Invalidf("%s=%.40q is not a duration of more than 0", name, text)
	}
	return duration
}
