package es

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/olivere/elastic/v7"
	"github.com/stretchr/testify/require"
)

// TestRetryRead checks that a read waits for a missing shard, but not forever, and not for anything
// else.
func TestRetryRead(t *testing.T) {
	tests := []struct {
		status    int
		errorType string
		wantReads int
	}{
		{status: 404, wantReads: 1}, // a missing document
		{status: 429, errorType: "circuit_breaking_exception", wantReads: 1},
		{status: 404, errorType: "index_not_found_exception", wantReads: 2},
		{status: 404, errorType: "search_phase_execution_exception", wantReads: 8},
		{status: 503, errorType: "no_shard_available_action_exception", wantReads: 8},
	}

	for _, test := range tests {
		refusal := &elastic.Error{Status: test.status}
		if test.errorType != "" {
			refusal.Details = &elastic.ErrorDetails{Type: test.errorType}
		}

		synctest.Test(t, func(t *testing.T) {
			reads := 0
			_, err := retryRead(t.Context(), func(context.Context) (any, error) {
				reads++
				return nil, refusal
			})

			require.ErrorIs(t, err, refusal)
			require.Equal(t, test.wantReads, reads, "wrong number of attempts after %v", refusal)
		})
	}
}
