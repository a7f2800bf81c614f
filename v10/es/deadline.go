package es

import (
	"context"
	"io"
	"net/http"
	"time"
)

// inTime makes the request's body unreadable after the deadline. So a process that was frozen in the meantime sends
// nothing.
func inTime(r *http.Request) *http.Request {
	deadline, limited := r.Context().Deadline()
	if !limited {
		return r
	}
	if r.Body != nil {
		r.Body = timelyBody{r.Body, deadline}
	}
	if again := r.GetBody; again != nil {
		r.GetBody = func() (io.ReadCloser, error) {
			body, err := again()
			return timelyBody{body, deadline}, err
		}
	}
	return r
}

type timelyBody struct {
	io.ReadCloser
	deadline time.Time
}

func (b timelyBody) Read(p []byte) (int, error) {
	if IsPast(b.deadline) {
		return 0, context.DeadlineExceeded
	}
	return b.ReadCloser.Read(p)
}

// IsPast reports whether t has passed by the wall clock or by the monotonic clock, which stops while the machine is
// suspended.
func IsPast(t time.Time) bool {
	now := time.Now()
	return now.After(t) || now.Round(0).After(t.Round(0))
}

// causeIfLate returns the context's cause if its deadline has passed, and otherwise err. A timelyBody may notice the
// deadline before the context does. Its error would be reported as an unreachable Elasticsearch.
func causeIfLate(ctx context.Context, err error) error {
	deadline, limited := ctx.Deadline()
	if !limited || time.Now().Before(deadline) {
		return err
	}

	<-ctx.Done() // its timer is due
	return context.Cause(ctx)
}
