package es

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/olivere/elastic/v7"
	"github.com/stretchr/testify/require"
)

// TestRetryRead checks that a read waits for a missing shard, but not forever, and not for anything else.
func TestRetryRead(t *testing.T) {
	for refusal, want := range map[*elastic.Error]int{
		{Status: 404}: 1,
		{Status: 429, Details: &elastic.ErrorDetails{Type: "circuit_breaking_exception"}}:          1,
		{Status: 404, Details: &elastic.ErrorDetails{Type: "index_not_found_exception"}}:           2,
		{Status: 404, Details: &elastic.ErrorDetails{Type: "search_phase_execution_exception"}}:    8,
		{Status: 503, Details: &elastic.ErrorDetails{Type: "no_shard_available_action_exception"}}: 8,
	} {
		synctest.Test(t, func(t *testing.T) {
			reads := 0
			_, err := retryRead(t.Context(), func(context.Context) (any, error) {
				reads++
				return nil, refusal
			})
			require.ErrorIs(t, err, refusal)
			require.Equal(t, want, reads, refusal)
		})
	}
}
