// Package startup makes maintenance wait for the rest of the store.
package startup

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"gostore/chapter12/internal/task"
	"gostore/common/httpd"
)

// Gate waits until maintenance can begin, and meanwhile tells clients the reason. It is safe for
// concurrent use.
type Gate struct {
	log *slog.Logger

	mu     sync.Mutex
	reason string // "" once maintenance has begun
}

// NewGate returns a gate that refuses requests.
func NewGate(log *slog.Logger) *Gate {
	return &Gate{log: log, reason: "just started"}
}

// Await calls try until it succeeds. If ctx is done first, Await returns the last reason to wait.
func (g *Gate) Await(ctx context.Context, try func(context.Context) error) error {
	for {
		err := try(ctx)
		if err == nil {
			return nil
		}
		if ctx.Err() != nil {
			return fmt.Errorf("cannot start: %s", g.waitingFor()) // err may only say that ctx is done
		}

		if err.Error() != g.waitingFor() {
			g.log.Info("waiting", "for", err.Error())
			g.setReason(err.Error())
		}
		task.Sleep(ctx, 100*time.Millisecond)
	}
}

// Admit refuses all requests until Finish is called.
func (g *Gate) Admit(*http.Request) error {
	if reason := g.waitingFor(); reason != "" {
		return httpd.Unavailable("maintenance is waiting: %s", reason)
	}
	return nil
}

// Finish notes that maintenance has begun.
func (g *Gate) Finish() {
	g.setReason("")
}

func (g *Gate) waitingFor() string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.reason
}

func (g *Gate) setReason(reason string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.reason = reason
}
