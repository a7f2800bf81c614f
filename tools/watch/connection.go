package watch

import (
	"encoding/json"
	"net/http"
	"path/filepath"

	"github.com/coder/websocket"
)

// identity tells a tab which run of startup.sh responds on this port. The tab may be left over from an earlier one.
type identity struct {
	ID      string `json:"id"`
	Chapter string `json:"chapter"`
	MayAct  bool   `json:"mayAct"` // the request had the token of this run
}

// identify serves GET /run. It needs no token.
func (p *Page) identify(w http.ResponseWriter, r *http.Request) {
	run := identity{ID: p.runID, Chapter: filepath.Base(p.cfg.Chapter), MayAct: p.hasToken(r)}

	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(run) // an error means that the page was closed
}

// events serves GET /events/RUN, the stream of one tab. It refuses a tab that has the page of another run.
//
// The stream is a WebSocket, because a browser opens at most six HTTP connections to a host. With server-sent events,
// six tabs would use them all, and every further request would wait.
func (p *Page) events(w http.ResponseWriter, r *http.Request) {
	if r.PathValue("run") != p.runID {
		http.Error(w, "this page belongs to another run of startup.sh: reload it", http.StatusGone)
		return
	}

	p.streams.Add(1)
	defer p.streams.Done()

	socket, err := websocket.Accept(w, r, nil) // refuses pages of other origins
	if err != nil {
		return // Accept has responded
	}
	defer socket.CloseNow() //nolint:errcheck // the socket may be closed already

	// CloseRead closes the socket when the request's context is done, and cancels ctx when the tab is closed.
	ctx := socket.CloseRead(r.Context())
	p.stream(ctx, socket)
}
