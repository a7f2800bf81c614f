package stop

import (
	"context"
	"encoding/json"
	"net/http"
	"sync/atomic"
	"time"

	"gostore/common/httpd"
	"gostore/common/service"
)

// Line is one line of the response. A count may take minutes, so a line of progress comes every
// second, and shows that maintenance is alive. The last line has the answer.
type Line struct {
	Progress string  `json:"progress,omitempty"`
	Answer   *Answer `json:"answer,omitempty"`
}

// Serve handles POST /ok-to-stop?name=NAME. It stops counting if the client leaves.
func (c *Checker) Serve(w http.ResponseWriter, r *http.Request) error {
	// A count loads all disks, so only clients that may use the disks themselves can start one.
	if r.TLS != nil && len(r.TLS.VerifiedChains) == 0 {
		return httpd.Errorf(http.StatusForbidden, "this request needs a certificate from the store's CA")
	}

	var progress atomic.Pointer[string]
	setProgress := func(text string) { progress.Store(&text) }
	setProgress("checking the data services and the servers")

	answers := make(chan Answer, 1)
	background := service.NewGroup(r.Context())
	defer background.Stop()
	background.Go(func(ctx context.Context) {
		answers <- c.answer(ctx, r.URL.Query().Get("name"), setProgress)
	})

	w.Header().Set("Content-Type", "application/x-ndjson")
	for {
		select {
		case answer := <-answers:
			return send(w, r, Line{Answer: &answer})

		case <-time.After(time.Second):
			if err := send(w, r, Line{Progress: *progress.Load()}); err != nil {
				return err
			}
		}
	}
}

// send sends a line immediately.
func send(w http.ResponseWriter, r *http.Request, line Line) error {
	if err := json.NewEncoder(httpd.Stream(w, r)).Encode(line); err != nil {
		return err
	}
	return http.NewResponseController(w).Flush()
}
