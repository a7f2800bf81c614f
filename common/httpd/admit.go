package httpd

import (
	"log/slog"
	"net/http"
	"time"
)

// admitTimeout is how long a request waits for its permit.
const admitTimeout = 30 * time.Second

// memoryBudgetMB is how much memory the admitted requests of a server may need.
const memoryBudgetMB = 256

// Admit limits the memory of a server. At most limit requests run at the same time, not counting
// HEAD, DELETE and OPTIONS, which need little memory. Further requests wait in line, before any of
// their body is read, and get a 503 after 30 s. Choose limit so that the server needs at most
// 256 MB, even with 2,000 clients.
func Admit(limit int, next http.Handler, log *slog.Logger) http.Handler {
	log.Info("memory is bounded", "MB", memoryBudgetMB, "requests at a time", limit, "others wait", admitTimeout)

	// A request takes a permit by sending to this channel, which serves its senders in order.
	semaphore := make(chan struct{}, limit)

	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if needsPermit(r) {
			if err := takePermit(w, r, semaphore); err != nil {
				AsError(err).write(w)
				return
			}
			defer func() { <-semaphore }()
		}

		next.ServeHTTP(w, r)
	})
}

// takePermit waits until the request has a permit, and returns a 503 after 30 s.
func takePermit(w http.ResponseWriter, r *http.Request, semaphore chan struct{}) error {
	waiting := recorderOf(w).waiting
	waiting.Inc()
	defer waiting.Dec()

	select {
	case semaphore <- struct{}{}:
		return nil
	case <-r.Context().Done(): // in our servers, only a shutdown cancels a running request
		return Unavailable("this server is shutting down: try another one, or try again")
	case <-time.After(admitTimeout):
		return Unavailable("%d requests are in progress, and this one has waited for %v: try again",
			cap(semaphore), admitTimeout)
	}
}

// needsPermit reports whether a request may transfer an object, and so need much memory.
func needsPermit(r *http.Request) bool {
	switch r.Method {
	case http.MethodHead, http.MethodDelete, http.MethodOptions:
		return false
	default:
		return true
	}
}
