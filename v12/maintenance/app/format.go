package app

import (
	"context"
	"errors"
	"time"

	"gostore/chapter12/es"
	"gostore/chapter12/maintenance/task"
)

// stopIfTooNew calls stop with es.ErrTooNew when a later release has raised the format of the
// index. It returns then, or when ctx is done.
//
// Removals and writes to the index do not rely on it, because they check the format themselves. It
// ends the rest: repairs, moves and scans, which may run for hours without asking the index.
func (p *program) stopIfTooNew(ctx context.Context, stop context.CancelCauseFunc) {
	for ctx.Err() == nil {
		task.Sleep(ctx, time.Second)

		if err := p.metadata.CheckFormat(ctx); errors.Is(err, es.ErrTooNew) {
			stop(err)
		}
	}
}
