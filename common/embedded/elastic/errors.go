package elastic

import (
	"errors"
	"fmt"
	"net/http"
)

// apiError is an error with the same status and type as the real server's.
type apiError struct {
	status int
	kind   string // such as index_not_found_exception
	reason string // for people
	index  string // name of the index, or ""
}

func (e *apiError) Error() string { return e.kind + ": " + e.reason }

func badRequest(kind, format string, args ...any) *apiError {
	return &apiError{http.StatusBadRequest, kind, fmt.Sprintf(format, args...), ""}
}

func illegalArgument(format string, args ...any) *apiError {
	return badRequest("illegal_argument_exception", format, args...)
}

// unknown returns the error for requests that only the real server supports.
func unknown(format string, args ...any) *apiError {
	return badRequest("unknown_to_embedded_exception", "the embedded Elasticsearch does not know %s, see STACK=docker",
		fmt.Sprintf(format, args...))
}

func noSuchIndex(name, because string) *apiError {
	return &apiError{http.StatusNotFound, "index_not_found_exception", "no such index [" + name + "]" + because, name}
}

// object returns the error as an item of a list.
func (e *apiError) object() object {
	o := object{"type": e.kind, "reason": e.reason}
	if e.index != "" {
		o["index"], o["index_uuid"] = e.index, "_na_"
	}
	return o
}

// withCause returns the error as the body of a response.
func (e *apiError) withCause() object {
	o := e.object()
	if e.kind == "search_phase_execution_exception" && e.status == http.StatusServiceUnavailable { // see missingShards
		return object{"type": e.kind, "reason": "", "root_cause": []any{}, "caused_by": o}
	}

	o["root_cause"] = []any{e.object()}
	return o
}

// refusal turns an error into a response. Any error other than an apiError is a 500.
func refusal(err error) *apiError {
	var api *apiError
	if errors.As(err, &api) {
		return api
	}
	return &apiError{http.StatusInternalServerError, "exception", err.Error(), ""}
}
