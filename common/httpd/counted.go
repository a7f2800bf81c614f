package httpd

import (
	"cmp"
	"io"
	"net/http"
	"time"

	"gostore/common/metrics"
)

// statusClientLeft is the status that nginx logs if the client disconnects before the response.
const statusClientLeft = 499

// withMetrics updates the metrics after each request.
func withMetrics(next http.Handler, counts metrics.HTTP) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		response := recorderOf(w)
		response.waiting = counts.Waiting

		start := time.Now()
		counts.InFlight.Inc()
		defer func() { // even if a panic cuts the connection
			counts.InFlight.Dec()
			counts.Answered(metrics.Request{
				Handler:  cmp.Or(response.handler, "none"),
				Method:   r.Method,
				Status:   response.outcome(),
				Received: response.received.Load(),
				Sent:     response.sent,
				Took:     time.Since(start),
			})
		}()

		if r.Body != http.NoBody {
			r.Body = &receivedBody{ReadCloser: r.Body, response: response}
		}
		next.ServeHTTP(response, r)
	})
}

// outcome returns the status to report. For an interrupted response that is 499 if the client left,
// otherwise 500.
func (rec *recorder) outcome() int {
	switch {
	case rec.clientLeft():
		return statusClientLeft
	case rec.wasCut():
		return http.StatusInternalServerError
	case rec.status == 0: // the handler has written nothing
		return http.StatusOK
	default:
		return rec.status
	}
}

// receivedBody counts the bytes of a request's body.
type receivedBody struct {
	io.ReadCloser
	response *recorder
}

func (b *receivedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.response.received.Add(int64(n))
	return n, err
}
