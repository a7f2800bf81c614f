package es

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestDate checks that a version is not older than its predecessor, unless that has an absurd time.
func TestDate(t *testing.T) {
	now := time.Date(2026, 1, 1, 12, 0, 0, 250_000_000, time.UTC)
	for lead, wantLead := range map[time.Duration]time.Duration{
		-time.Hour:                 0,
		0:                          0,
		time.Second:                time.Second,
		maxClockLead:               maxClockLead,
		maxClockLead + time.Second: 0,
		40 * 24 * time.Hour:        0,
	} {
		previous := Metadata{Added: now.Add(lead).UnixMilli()}
		want := now.Add(wantLead)

		var native Metadata
		native.Date(previous, now)
		require.Equal(t, Metadata{Added: want.UnixMilli()}, native, lead)

		ofS3 := Metadata{Headers: map[string]string{"Last-Modified": "the start of the request"}}
		ofS3.Date(previous, now)
		require.Equal(t, want.Format(http.TimeFormat), ofS3.Headers["Last-Modified"], lead)
	}

	var first Metadata
	first.Date(Metadata{}, now)
	require.Equal(t, now.UnixMilli(), first.Added)
}
