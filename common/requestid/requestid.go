// Package requestid gives each client request an ID. The context carries the ID from the API
// service to data services and Elasticsearch, and every log line contains it. So we can follow a
// request through the logs of all services.
package requestid

import (
	"context"
	"crypto/rand"
	"log/slog"
	"net/http"
)

// Header is the name of the header with the ID, in requests, responses and messages.
const Header = "X-Request-Id"

// maxLength is the maximum length of an ID, in bytes. A UUID has 36.
const maxLength = 64

// contextKey is the key of the ID in a context.
type contextKey struct{}

// With returns a context with this ID. If the ID is not 1 to 64 ASCII letters, digits, '-', '_' or
// '.', With generates another one, because other characters would be quoted in the log, or could
// forge log lines.
func With(ctx context.Context, id string) context.Context {
	if !isValid(id) {
		id = rand.Text()
	}
	return context.WithValue(ctx, contextKey{}, id)
}

// Of returns the ID of a context, or "".
func Of(ctx context.Context) string {
	id, _ := ctx.Value(contextKey{}).(string)
	return id
}

// isValid reports whether id is safe to write into a log line.
func isValid(id string) bool {
	if id == "" || len(id) > maxLength {
		return false
	}

	for _, c := range id {
		isLower := 'a' <= c && c <= 'z'
		isUpper := 'A' <= c && c <= 'Z'
		isLetter := isLower || isUpper
		isDigit := '0' <= c && c <= '9'
		isSeparator := c == '-' || c == '_' || c == '.'
		if !isLetter && !isDigit && !isSeparator {
			return false
		}
	}
	return true
}

// Forward copies the ID from the request's context to its header.
func Forward(r *http.Request) {
	if id := Of(r.Context()); id != "" {
		r.Header.Set(Header, id)
	}
}

// Logged returns a handler that adds the ID of the context to each log line, as request_id.
func Logged(handler slog.Handler) slog.Handler {
	return logHandler{Handler: handler}
}

type logHandler struct{ slog.Handler }

func (l logHandler) Handle(ctx context.Context, line slog.Record) error {
	if id := Of(ctx); id != "" {
		line.AddAttrs(slog.String("request_id", id))
	}
	return l.Handler.Handle(ctx, line)
}

// WithAttrs wraps the derived handler again, so that it adds the ID too.
func (l logHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return Logged(l.Handler.WithAttrs(attrs))
}

// WithGroup wraps the derived handler again, so that it adds the ID too.
func (l logHandler) WithGroup(name string) slog.Handler {
	return Logged(l.Handler.WithGroup(name))
}
