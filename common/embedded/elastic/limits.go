package elastic

import (
	"fmt"
	"net/http"
	"strings"
)

// The real server's default limits.
const (
	maxTerms   = 65_536  // of a terms query: index.max_terms_count
	maxWindow  = 10_000  // hits of a search: index.max_result_window
	maxBuckets = 65_536  // of an aggregation: search.max_buckets
	maxClauses = 1024    // of a bool query: indices.query.bool.max_clause_count
	maxID      = 512     // bytes
	maxLine    = 4 << 10 // bytes of a request's first line: http.max_initial_line_length
	maxHeader  = 8 << 10 // bytes of all headers: http.max_header_size
	maxBody    = 100 << 20
)

// searchFailed returns the response to a search that the index refuses.
func searchFailed(format string, args ...any) *apiError {
	return badRequest("search_phase_execution_exception", "all shards failed: %s", fmt.Sprintf(format, args...))
}

// checkSize refuses a request that is too long.
func checkSize(r *http.Request) error {
	if line := len(r.Method + " " + r.RequestURI + " " + r.Proto); line > maxLine {
		return badRequest("too_long_http_line_exception", "An HTTP line is larger than %d bytes.", maxLine)
	}
	header := len("Host: \r\n" + r.Host)
	for name, values := range r.Header {
		header += len(values)*len(name+": \r\n") + len(strings.Join(values, ""))
	}
	if header > maxHeader {
		return badRequest("too_long_http_header_exception", "HTTP header is larger than %d bytes.", maxHeader)
	}
	if r.ContentLength > maxBody {
		return &apiError{http.StatusRequestEntityTooLarge, "content_too_long_exception", "the body is too large", ""}
	}
	return nil
}
