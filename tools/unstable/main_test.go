package main

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestUnstable(t *testing.T) {
	const again = "run A, run A/b, pass A/b, pass A"
	for _, c := range []struct{ events, unstable, err string }{
		{"run A, pass A, run B, skip B", "", ""},
		{"run A, run A/b, output A/b Error Trace:, fail A/b, fail A, " + again, "x/p.A/b", ""},
		{"run A, run A/b, fail A/b, output A Error Trace:, fail A, " + again, "x/p.A/b", "A failed too"},
		{"run A, fail A, run A, fail A", "", "did not pass"},
		{"run A, fail A, run A, skip A", "", "did not pass"},
		{"run A, fail A", "", "did not pass"},
		{"run A, run A, pass A", "", "crashed"},
		{"run A, output A exit status 66, fail A, run A, pass A", "", "data race"},
	} {
		var events bytes.Buffer
		for text := range strings.SplitSeq(c.events, ", ") {
			words := strings.SplitN(text+" ", " ", 3)
			require.NoError(t, json.NewEncoder(&events).Encode(event{words[0], "x/p", words[1], words[2]}))
		}
		names, err := unstable(&events)
		require.Equal(t, c.unstable, strings.Join(names, " "), c.events)
		if c.err == "" {
			require.NoError(t, err, c.events)
		} else {
			require.ErrorContains(t, err, c.err, c.events)
		}
	}
}
