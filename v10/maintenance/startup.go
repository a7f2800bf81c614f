package main

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"gostore/chapter10/maintenance/task"
	"gostore/common/httpd"
)

// onceTimeout is how long -once waits for the rest of the store. Without a limit, cron would pile
// up waiting processes.
const onceTimeout = 15 * time.Second

// start waits for the rest of the store, and prepares what the workers need. It fails only if ctx
// is done first.
func (p *program) start(ctx context.Context) error {
	if err := p.startup.await(ctx, p.loadState); err != nil {
		return err
	}

	p.clients.Go(p.state.Run)
	p.collector.CheckDownSince(ctx)
	return nil
}

// loadState reads what the last run has saved. It fails while the store is not ready.
func (p *program) loadState(ctx context.Context) error {
	if err := p.checkReady(ctx); err != nil {
		return err
	}
	return p.state.Load(ctx)
}

// checkReady returns an error unless the metadata and the data services can be used.
func (p *program) checkReady(ctx context.Context) error {
	if err := p.metadata.Ready(ctx); err != nil {
		return err
	}
	return p.dataServices.Ready()
}

// startup waits until maintenance can begin, and meanwhile tells clients the reason. It is safe for
// concurrent use.
type startup struct {
	log *slog.Logger

	mu     sync.Mutex
	reason string // "" once maintenance has begun
}

func newStartup(log *slog.Logger) *startup {
	return &startup{log: log, reason: "just started"}
}

// await calls try until it succeeds. If ctx is done first, await returns the last reason to wait.
func (s *startup) await(ctx context.Context, try func(context.Context) error) error {
	for {
		err := try(ctx)
		if err == nil {
			return nil
		}
		if ctx.Err() != nil {
			return fmt.Errorf("cannot start: %s", s.waitingFor()) // err may only say that ctx is done
		}

		if err.Error() != s.waitingFor() {
			s.log.Info("waiting", "for", err.Error())
			s.setReason(err.Error())
		}
		task.Sleep(ctx, 100*time.Millisecond)
	}
}

// admit refuses all requests until finish is called.
func (s *startup) admit(*http.Request) error {
	if reason := s.waitingFor(); reason != "" {
		return httpd.Unavailable("maintenance is waiting: %s", reason)
	}
	return nil
}

func (s *startup) finish() {
	s.setReason("")
}

func (s *startup) waitingFor() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.reason
}

func (s *startup) setReason(reason string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reason = reason
}
