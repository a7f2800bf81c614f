package app

import (
	"context"
	"errors"
	"time"

	"gostore/chapter12/es"
	"gostore/chapter12/internal/task"
)

// pollInterval is the time from one poll of the index to the next.
const pollInterval = 2 * time.Second

// poll asks Elasticsearch what has changed, and wakes the workers that depend on it. Nothing else
// could tell: a program may write to the index, and die at once. poll returns when ctx is done.
//
// It calls stop with es.ErrTooNew when a later release has raised the format of the index. Removals
// and writes to the index do not rely on that, because they check the format themselves. It ends the
// rest: repairs, moves and scans, which may run for hours without asking the index.
func (p *program) poll(ctx context.Context, stop context.CancelCauseFunc) {
	for ctx.Err() == nil {
		began := time.Now()
		p.commands.PollSoon()
		p.clocks.NoticeJump()

		index, err := p.metadata.Indices().State(ctx)
		if errors.Is(err, es.ErrTooNew) {
			stop(err)
			return
		}

		// After an error the state is empty, which counts as a change. So the workers find out why.
		p.journal.Follow(index, began)

		// The quotas ask another index, which must not delay the next poll if it hangs.
		next := began.Add(pollInterval)
		p.quotas.Follow(ctx, index, next)

		task.Sleep(ctx, time.Until(next))
	}
}

// followDataServices wakes the workers that depend on the heartbeats, until ctx is done.
func (p *program) followDataServices(ctx context.Context) {
	for {
		changed := p.dataServices.Changed()
		p.disks.ProbeSoon()
		p.journal.CheckSoon()
		task.Sleep(ctx, time.Second) // several data services often change together

		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}
