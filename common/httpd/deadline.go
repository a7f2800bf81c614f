package httpd

import (
	"net/http"
	"time"
)

// LimitTransfer gives the client of a request at most limit to send its body and to accept the
// response, however steadily it does that. The caller must call lift before it sends an error. Neither
// call may be concurrent with a read of the body or a write to w.
func LimitTransfer(w http.ResponseWriter, limit time.Duration) (lift func()) {
	response := recorderOf(w)
	response.deadline = time.Now().Add(limit)

	// Some writes set no deadline of their own, such as that of "100 Continue". An error means that
	// the connection is closed, which the next read or write reports.
	_ = response.SetWriteDeadline(response.deadline)

	return func() {
		response.deadline = time.Time{}
		_ = response.SetWriteDeadline(time.Now().Add(sendTimeout))
	}
}

// SetReadDeadline is called by http.ResponseController. It obeys LimitTransfer.
func (rec *recorder) SetReadDeadline(wanted time.Time) error {
	return http.NewResponseController(rec.ResponseWriter).SetReadDeadline(rec.limited(wanted))
}

// SetWriteDeadline is called by http.ResponseController. It obeys LimitTransfer.
func (rec *recorder) SetWriteDeadline(wanted time.Time) error {
	return http.NewResponseController(rec.ResponseWriter).SetWriteDeadline(rec.limited(wanted))
}

// limited returns wanted, or the deadline of the whole transfer if that is earlier.
func (rec *recorder) limited(wanted time.Time) time.Time {
	if rec.isOverdueAt(wanted) {
		return rec.deadline
	}
	return wanted
}

func (rec *recorder) isOverdueAt(t time.Time) bool {
	return !rec.deadline.IsZero() && !t.Before(rec.deadline)
}
