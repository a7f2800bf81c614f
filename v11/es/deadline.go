package es

import (
	"context"
	"io"
	"net/http"
	"time"
)

// expireBodyAtDeadline makes the request's body unreadable after the deadline of its context. So a
// process that was frozen in the meantime sends nothing.
func expireBodyAtDeadline(r *http.Request) {
	deadline, hasDeadline := r.Context().Deadline()
	if !hasDeadline {
		return
	}

	if r.Body != nil {
		r.Body = expiringBody{ReadCloser: r.Body, deadline: deadline}
	}

	// net/http calls GetBody to send the request again on another connection.
	if getBody := r.GetBody; getBody != nil {
		r.GetBody = func() (io.ReadCloser, error) {
			body, err := getBody()
			if err != nil {
				return nil, err
			}
			return expiringBody{ReadCloser: body, deadline: deadline}, nil
		}
	}
}

// expiringBody is a request body that cannot be read after its deadline.
type expiringBody struct {
	io.ReadCloser
	deadline time.Time
}

func (b expiringBody) Read(p []byte) (int, error) {
	if IsPast(b.deadline) {
		return 0, context.DeadlineExceeded
	}
	return b.ReadCloser.Read(p)
}

// IsPast reports whether t has passed by either clock. The monotonic clock alone is not enough,
// because it stops while the machine is suspended.
func IsPast(t time.Time) bool {
	now := time.Now()
	byMonotonicClock := now.After(t)
	byWallClock := now.Round(0).After(t.Round(0)) // Round(0) strips the monotonic reading
	return byMonotonicClock || byWallClock
}

// causeIfTimedOut returns the context's cause if its deadline has passed, and otherwise err. An
// expiringBody may notice the deadline before the context does. Its error would be reported as an
// unreachable Elasticsearch.
func causeIfTimedOut(ctx context.Context, err error) error {
	deadline, hasDeadline := ctx.Deadline()
	if !hasDeadline || time.Now().Before(deadline) {
		return err
	}

	<-ctx.Done() // its timer is about to fire
	return context.Cause(ctx)
}
