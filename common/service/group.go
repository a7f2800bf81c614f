package service

import (
	"context"
	"sync"
)

// Group owns goroutines that stop together. It is safe for concurrent use.
type Group struct {
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// NewGroup returns a group that runs until ctx is done or Stop is called. The caller must call Stop
// in either case.
func NewGroup(ctx context.Context) *Group {
	ctx, cancel := context.WithCancel(ctx)
	return &Group{ctx: ctx, cancel: cancel}
}

// Go calls run in a new goroutine. run must return when its context is done. Once Stop has been
// called, only the group's own goroutines may call Go.
func (g *Group) Go(run func(ctx context.Context)) {
	g.running.Go(func() { run(g.ctx) })
}

// Stop cancels the goroutines and waits for them.
func (g *Group) Stop() {
	g.cancel()
	g.running.Wait()
}
