package suite

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestDurableBeforeAnswer checks that only the response to the commit counts. On a busy machine a
// data service answers other requests during an fsync, and drops shards that it already has.
func TestDurableBeforeAnswer(t *testing.T) {
	lines := map[string]string{
		"write":         `write(9</r/temp/a>, "x", 1) = 1`,
		"request":       `read(7<socket:[70]>, "PUT /temp/a HTTP/1.1", 4096) = 20`,
		"fsync":         `fsync(9</r/temp/a>) = 0`,
		"rename":        `renameat(AT_FDCWD</r>, "/r/temp/a", AT_FDCWD</r>, "/r/objects/x") = 0`,
		"fsyncDir":      `fsync(5</r/objects>) = 0`,
		"200":           `write(7<socket:[70]>, "HTTP/1.1 200 OK", 15) = 15`,
		"otherRequest":  `read(8<socket:[80]>, "GET /objects/y HTTP/1.1", 4096) = 23`,
		"other200":      `write(8<socket:[80]>, "HTTP/1.1 200 OK", 15) = 15`,
		"writeUnneeded": `write(6</r/temp/b>, "x", 1) = 1`,
	}
	wantErrors := map[string]string{
		"write request fsync rename fsyncDir 200 writeUnneeded":         "",
		"write request otherRequest fsync other200 rename fsyncDir 200": "",
		"write request rename fsyncDir 200":                             "the file was not fsynced",
		"write request rename fsync fsyncDir 200":                       "before its fsync",
		"write request fsync rename 200":                                "objects/ was not fsynced",
		"write request fsync rename 200 fsyncDir otherRequest other200": "200 was sent before",
		"write request 200 fsync rename fsyncDir request 200":           "200 was sent before",
	}

	for steps, wantError := range wantErrors {
		trace := ""
		for step := range strings.FieldsSeq(steps) {
			trace += "71 23:59:59.000000 " + lines[step] + "\n"
		}
		calls := parseTrace(trace)
		require.Equal(t, []string{"a"}, storedTemps(calls), steps)

		err := durableBeforeAnswer(calls, "a")
		if wantError == "" {
			require.NoError(t, err, steps)
		} else {
			require.ErrorContains(t, err, wantError, steps)
		}
	}
}
