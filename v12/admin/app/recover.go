package app

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"gostore/chapter12/journal"
)

// recovery is the command recover, with its flags. It rebuilds the index from the journal, a log of
// the index's changes. The data services store that log as blobs, called segments.
type recovery struct {
	*admin
	store          string
	namesStore     bool // the flag --store is set
	dryRun         bool
	acceptLoss     bool
	onlyIfComplete bool
	acceptRollback bool
	keepPublic     bool
	undelete       bool
}

func (a *admin) recoverCommand() *cobra.Command {
	r := &recovery{admin: a}
	cmd := newCommand("recover", "Rebuild a lost or outdated index from the journal", noArgs, r.run)

	flags := cmd.Flags()
	flags.BoolVar(&r.dryRun, "dry-run", false, "only say what there is, and what each choice would undo")
	flags.BoolVar(&r.acceptLoss, "accept-loss", false, "go on if the journal is incomplete, or older than the index")
	flags.BoolVar(&r.onlyIfComplete, "only-if-complete", false, "do not let --accept-loss accept an incomplete journal")
	flags.BoolVar(&r.acceptRollback, "accept-rollback", false, "keep the outdated index, and discard the journal")
	flags.BoolVar(&r.keepPublic, "keep-public", false, "do not make public buckets private")
	flags.BoolVar(&r.undelete, "undelete", false, "bring back documents that were deleted directly in Elasticsearch")
	a.addStoreFlag(cmd, &r.store)
	cmd.MarkFlagsMutuallyExclusive("accept-loss", "accept-rollback")
	cmd.MarkFlagsMutuallyExclusive("undelete", "accept-rollback")
	cmd.MarkFlagsMutuallyExclusive("undelete", "dry-run")

	return cmd
}

// run connects to the data services, finds the journal on them, and recovers the index if needed.
func (r *recovery) run(cmd *cobra.Command, _ []string) error {
	r.namesStore = r.store != ""

	ctx := cmd.Context()
	connection, err := r.reachDisks(ctx, r.store)
	if err != nil {
		return err
	}
	defer connection.close()
	r.store = connection.store

	// They would count as down, and a recovery must not give up what they hold.
	if others := connection.dataServices.OtherReleases(r.store); len(others) > 0 {
		return fmt.Errorf("these data services run another release: install this one there, or stop them: %s",
			strings.Join(others, ", "))
	}

	metadata, err := r.openForUpgrade()
	if err != nil {
		return err
	}
	defer metadata.Close()

	quiet := slog.New(slog.DiscardHandler)
	disks, err := journal.NewDisks(connection.broker, connection.dataServices, connection.peerClient, quiet)
	if err != nil {
		return err
	}
	options := journal.Options{
		AcceptLoss:  r.acceptLoss && !r.onlyIfComplete,
		AcceptOlder: r.acceptLoss,
		KeepPublic:  r.keepPublic,
		Progress:    r.progress,
		Log:         r.log,
	}
	found, err := journal.Find(ctx, disks, metadata, r.store, options)
	if err != nil {
		return err
	}

	if !found.Needed && !r.dryRun {
		// The main index is fine, but one of the store's other indices may be missing.
		if err := metadata.Indices().EnsureAuxiliary(ctx); err != nil {
			return err
		}
	}

	r.printSummary(found)
	if !found.Needed && r.undelete && found.HasEarlierFormat() {
		if err := r.raiseFormat(ctx, metadata); err != nil {
			return err
		}
	}
	if err := r.recoverIndex(ctx, found); err != nil {
		return err
	}
	r.isChanging = (found.Needed || r.undelete) && !r.dryRun // only now can the index take a record

	if found.Needed && !r.dryRun {
		r.recountQuotas(ctx, metadata)
	}
	return nil
}

// printSummary describes the journal on standard error, because it is not the command's result.
func (r *recovery) printSummary(found *journal.Recovery) {
	summary := fmt.Sprintf("store %s, %d data services\n", found.Store, found.DataServices)
	summary += fmt.Sprintf("segments in the journal: %d, up to number %d\n", found.Segments, found.Segment)

	switch {
	case found.HasEarlierFormat() && found.Needed:
		summary += "a recovery also upgrades the store. " + noWayBack + "\n"
	case found.HasEarlierFormat() && !r.undelete:
		summary += r.reword(`the store has the format of an earlier release: run "gostore-admin upgrade"`) + "\n"
	}
	_, _ = fmt.Fprint(r.stderr, summary) // the recovery can go on without it
}

// recoverIndex does what the flags ask for, and prints the outcome.
func (r *recovery) recoverIndex(ctx context.Context, found *journal.Recovery) error {
	var lines []string
	var err error
	switch {
	case !found.Needed && r.undelete:
		err = found.Undelete(ctx)
		lines = append(lines, fmt.Sprintf("documents brought back: %d", found.Undeleted))
	case !found.Needed:
		err = found.FindPrivate(ctx)
		lines = append(lines, "the index is neither lost nor outdated: there is nothing to recover")
		if r.single == nil { // otherwise it has no port
			lines = append(lines, "if documents were deleted directly in Elasticsearch, add --undelete")
		}
	case r.dryRun:
		err = found.Compare(ctx)
		if err == nil && found.Comparison == nil {
			lines = append(lines, "the index is lost or outdated: run this without --dry-run")
		}
	case r.acceptRollback:
		err = found.AcceptRollback(ctx)
	default:
		err = runOrCompare(ctx, found)
	}

	// Print the outcome after a failure too: the operator needs to know which segments are
	// unreadable.
	warnings := slices.Concat(
		r.describeEnd(found),
		r.describePublic(found),
		r.rewordAll(r.describeAccounts(found)),
		r.rewordAll(describeLosses(found)),
		r.describeBuckets(found),
	)
	lines = slices.Concat(warnings, lines, r.describeChoices(found), r.rewordAll(describeIndex(found)))
	printErr := r.print(outcome{Recovery: found, Warnings: warnings}, lines...)

	switch {
	case errors.Is(err, journal.ErrIncomplete):
		return fmt.Errorf("%w: start the missing data services and try again; "+
			"--accept-loss gives up what the journal lacks", err)
	case errors.Is(err, journal.ErrMayBeNewer):
		return fmt.Errorf("%w: nothing was changed; read what each choice would undo, and then run its command", err)
	case err != nil:
		return err
	}
	return printErr
}

// runOrCompare recovers the index. If that needs the operator's consent, it compares the choices.
func runOrCompare(ctx context.Context, found *journal.Recovery) error {
	runErr := found.Run(ctx)
	if !errors.Is(runErr, journal.ErrMayBeNewer) && !errors.Is(runErr, journal.ErrIncomplete) {
		return runErr
	}

	if err := found.Compare(ctx); err != nil {
		return err
	}
	return runErr
}
