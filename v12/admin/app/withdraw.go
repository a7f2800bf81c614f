package app

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gostore/chapter12/internal/task"
	"gostore/chapter12/tenants/accounts"
)

// withdrawalTimeout limits the wait for the journal, which normally takes two seconds.
const withdrawalTimeout = 30 * time.Second

// withdraw finishes a command that takes a key or a right away. err is the result of its change.
// withdraw returns nil once no API service has the old accounts, and no recovery can bring them back.
func (a *admin) withdraw(ctx context.Context, err error) error {
	_, isAbsent := errors.AsType[accounts.AbsentError](err)
	if err != nil && !isAbsent {
		return err
	}

	// If there was nothing to remove, an earlier command may have done it, and was interrupted.
	copiesExpire := time.Now().Add(accounts.MaxAge)
	journalErr := a.awaitJournal(ctx)
	task.Sleep(ctx, time.Until(copiesExpire))

	switch {
	case ctx.Err() != nil:
		return errors.New("interrupted before the change was known to hold: run the command again")
	case journalErr == nil:
		return err
	case isAbsent:
		return fmt.Errorf("%w; and the journal may lack the last changes of the accounts: %w", err, journalErr)
	}
	return fmt.Errorf("the change has taken effect, but the journal does not have it, "+
		"so a recovery would undo it until maintenance has caught up: %w", journalErr)
}

// awaitJournal waits until the journal has all changes that were made before the call. It does not
// wait for a maintenance program that is down.
func (a *admin) awaitJournal(ctx context.Context) error {
	first := &report{}
	if err := a.fetchReport(ctx, first); err != nil {
		return fmt.Errorf("no report from maintenance: %w", err)
	}

	return a.awaitReport(ctx, func(r *report) error {
		if r.Address != first.Address {
			first = r // only times of one clock can be compared
		}

		switch {
		case r.Journal.Stopped != "":
			return errors.New("the journal has stopped: " + r.Journal.Stopped)
		case r.Journal.Complete.Before(first.Time) || r.Journal.Complete.After(r.Time):
			return errors.New(`the journal is behind: "gostore-admin status" shows when it is current`)
		}
		return nil
	})
}

// awaitReport fetches the report of maintenance until check accepts it. After withdrawalTimeout,
// it returns the last error.
func (a *admin) awaitReport(ctx context.Context, check func(*report) error) error {
	const pause = 250 * time.Millisecond
	deadline := time.Now().Add(withdrawalTimeout)

	for {
		r := &report{}
		err := a.fetchReport(ctx, r)
		if err != nil {
			err = fmt.Errorf("no report from maintenance: %w", err)
		} else {
			err = check(r)
		}

		if err == nil || ctx.Err() != nil || time.Now().After(deadline) {
			return err
		}
		task.Sleep(ctx, pause)
	}
}
