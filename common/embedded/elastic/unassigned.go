package elastic

import (
	"fmt"
	"net/http"
)

// Elasticsearch 8 and 9 assign no shard of a new index to a node whose disk is above the high
// watermark. This server has no watermarks, but allocationSetting leads to the same state.
const allocationSetting = "routing.allocation.enable"

// noShardAvailable returns the error for a read by ID from an unassigned shard.
func noShardAvailable(index, id string) *apiError {
	return &apiError{
		status: http.StatusServiceUnavailable,
		kind:   "no_shard_available_action_exception",
		reason: fmt.Sprintf("No shard available for [get [%s][_doc][%s]: routing [null]]", index, id),
	}
}

// missingShards returns the error for a search. The response has its reason only in caused_by.
func missingShards(index string) *apiError {
	return &apiError{
		status: http.StatusServiceUnavailable,
		kind:   "search_phase_execution_exception",
		reason: fmt.Sprintf("Search rejected due to missing shards [[%s][0]].", index),
	}
}

// errWouldWait returns the error for a write or a refresh, which the real server would hold back.
func errWouldWait() *apiError {
	return unknown("how to wait for an unassigned shard")
}
