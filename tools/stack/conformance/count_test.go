package conformance

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// counts checks that _count sees each document once, as of the last refresh.
func counts(t *testing.T, e *elasticsearch) {
	requireCount := func(want string) {
		t.Helper()
		require.Regexp(t, `"count":`+want+`\b`, string(e.must(t, `POST /@a/_count`)))
	}

	e.must(t, `PUT /@a {"settings":{"refresh_interval":"-1"},"mappings":{"dynamic":false}}`)
	requireCount("0")

	for _, id := range []string{"a", "b", "c", "a"} {
		e.must(t, `PUT /@a/_doc/%s {"removed":true}`, id)
	}
	e.must(t, `POST /@a/_refresh`)
	requireCount("3")

	e.must(t, `PUT /@a/_doc/a {}`)
	e.must(t, `PUT /@a/_doc/d {}`)
	e.must(t, `POST /@a/_bulk {"delete":{"_id":"b"}}\n{"delete":{"_id":"c"}}\n`)
	requireCount("3")

	e.must(t, `POST /@a/_refresh`)
	requireCount("2")
}
