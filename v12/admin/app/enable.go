package app

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gostore/chapter12/es"
	"gostore/chapter12/health/verdict"
	"gostore/chapter12/internal/task"
)

const (
	// heartbeatDelay is how long it takes until maintenance has heard from every API service that runs.
	heartbeatDelay = 2 * time.Second
	// upgradeDelay is longer than maintenance remembers an API service that has stopped.
	upgradeDelay = 7 * time.Second
	// journalTimeout limits the wait for a segment, which normally takes two seconds.
	journalTimeout = 2 * time.Minute
)

// enableWarning says what the command cannot check, and what it gives up.
const enableWarning = "There is no way back to an earlier release afterwards. This command sees only the active " +
	"maintenance program, and the API services that it hears. It cannot see standbys, stopped machines, or " +
	"maintenance -once in cron: upgrade those too. Releases before 1.1.1 ignore the format, and would remove " +
	"locked versions."

// enableCommand returns the command enable, with its subcommand.
func (a *admin) enableCommand() *cobra.Command {
	objectLock := newCommand("object-lock",
		"Raise the format of an upgraded store, so that buckets can have object lock",
		noArgs, a.onIndex(a.enableObjectLock))
	objectLock.Long = objectLock.Short + ".\n\n" + strings.ReplaceAll(enableWarning, ". ", ".\n")

	missingFeature := func(*cobra.Command, []string) error {
		return errors.New("usage: gostore-admin enable object-lock")
	}
	enable := newCommand("enable FEATURE", "Enable a feature that earlier releases would harm", noArgs, missingFeature)
	enable.Args = missingFeature
	enable.AddCommand(objectLock)
	return enable
}

// enableObjectLock raises the format of the index, and returns once the journal has it. So the format
// survives the loss of the index. The command can be repeated.
func (a *admin) enableObjectLock(ctx context.Context, metadata *es.Client, _ []string) error {
	_, _ = fmt.Fprintln(a.stderr, "warning: "+enableWarning)

	task.Sleep(ctx, heartbeatDelay) // so that the report is newer than the question
	if err := a.awaitReport(ctx, upgradeDelay, checkUpgraded); err != nil {
		return fmt.Errorf("nothing has been changed: %w", err)
	}

	if err := metadata.Indices().RaiseFormat(ctx, es.LockFormat); err != nil {
		return err
	}

	if err := a.awaitReport(ctx, journalTimeout, checkJournaled); err != nil {
		return fmt.Errorf("the index has the new format, but run this command again before you use a lock: %w", err)
	}

	result := enabled{Format: es.LockFormat, Warnings: []string{enableWarning}}
	return a.print(result, "buckets can now have object lock")
}

// enabled is the JSON of the command enable.
type enabled struct {
	Format   int      `json:"format"`
	Warnings []string `json:"warnings"`
}

// awaitReport fetches the report of maintenance until check accepts it. After limit, it returns the
// last error.
func (a *admin) awaitReport(ctx context.Context, limit time.Duration, check func(*report) error) error {
	const pause = 250 * time.Millisecond
	deadline := time.Now().Add(limit)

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

// checkUpgraded returns an error unless maintenance and all API services that it hears know locks.
func checkUpgraded(r *report) error {
	if older := verdict.OlderPrograms(r.Report); len(older) > 0 {
		return fmt.Errorf("these programs are of an earlier release, so upgrade them first: %s",
			strings.Join(older, ", "))
	}
	if !r.API.Complete {
		return errors.New("maintenance may not have heard from all API services: check RabbitMQ")
	}
	if r.RolledBack != "" { // a recovery would decide about the format
		return errors.New(r.RolledBack)
	}
	return nil
}

// checkJournaled returns an error unless the newest segment of the journal has the format for locks.
func checkJournaled(r *report) error {
	if r.Journal.Format >= es.LockFormat {
		return nil
	}
	if r.Journal.Stopped != "" {
		return errors.New("the journal has stopped: " + r.Journal.Stopped)
	}
	return errors.New("the journal does not have it yet")
}
