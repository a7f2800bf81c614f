package httpd

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strconv"
	"strings"
	"syscall"
)

// Error is an error response: a status and a one-line message for the client.
type Error struct {
	Status     int
	Message    string      // what was wrong and, where the client can act, what to do
	RetryAfter int         // seconds; 0 sends no Retry-After
	Header     http.Header // additional headers
	Body       string      // sent instead of Message; set its Content-Type in Header
}

func (e *Error) Error() string { return e.Message }

// Errorf returns an Error with a status and a message.
func Errorf(status int, format string, args ...any) *Error {
	return &Error{Status: status, Message: fmt.Sprintf(format, args...)}
}

// Unavailable returns a 503 with Retry-After: the same request may succeed in a moment.
func Unavailable(format string, args ...any) *Error {
	return &Error{Status: http.StatusServiceUnavailable, Message: fmt.Sprintf(format, args...), RetryAfter: 1}
}

// WithCause returns an error for which the client gets response, and the log the text of cause.
func WithCause(response *Error, cause error) error {
	return causedError{response: response, cause: cause}
}

type causedError struct {
	response *Error
	cause    error
}

func (e causedError) Error() string { return e.cause.Error() }

// Unwrap returns the response first, so that AsError finds it before any that the cause has.
func (e causedError) Unwrap() []error { return []error{e.response, e.cause} }

// withStatus is an error of another package that has its own status. The client gets the whole
// message, including the text that other errors have wrapped around it.
type withStatus interface{ HTTPStatus() int }

// AsError returns the response for a handler's error. A full or read-only disk is a 507, and a lack
// of file descriptors or memory a 503. Any other error without a status is a 500, with details only
// in the log.
func AsError(err error) *Error {
	var response *Error
	if errors.As(err, &response) {
		return response
	}

	var statusErr withStatus
	if errors.As(err, &statusErr) {
		return Errorf(statusErr.HTTPStatus(), "%v", err)
	}

	switch {
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return Errorf(http.StatusInsufficientStorage, "the disk is full")
	case errors.Is(err, syscall.EROFS):
		return Errorf(http.StatusInsufficientStorage, "the disk is read-only")
	case errors.Is(err, syscall.EMFILE), errors.Is(err, syscall.ENFILE), errors.Is(err, syscall.ENOMEM):
		return Unavailable("out of file descriptors or memory: try again")
	default:
		return Errorf(http.StatusInternalServerError, "internal error")
	}
}

// IsUnavailable reports whether the response for err is a 503. That alone does not mean that data
// is missing or corrupt.
func IsUnavailable(err error) bool {
	return err != nil && AsError(err).Status == http.StatusServiceUnavailable
}

// write sends e as the response.
func (e *Error) write(w http.ResponseWriter) {
	maps.Copy(w.Header(), e.Header)
	if e.RetryAfter > 0 {
		w.Header().Set("Retry-After", strconv.Itoa(e.RetryAfter))
	}

	if e.Body != "" {
		w.WriteHeader(e.Status)
		_, _ = io.WriteString(w, e.Body) // an error means that the client left
		return
	}

	line := strings.ReplaceAll(e.Message, "\n", "; ") // errors.Join uses newlines
	http.Error(w, line, e.Status)
}
