package app

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"gostore/chapter12/internal/units"
	"gostore/common/service"
)

// pollInterval is how often admin checks whether maintenance has seen a command.
const pollInterval = 100 * time.Millisecond

// controlCommands returns the commands that tell maintenance what to do.
func (a *admin) controlCommands() []*cobra.Command {
	resume := newCommand("resume", "End a pause", noArgs, a.runResume)
	scan := newCommand("scan", "Verify all shards now", noArgs, a.runScan)
	return []*cobra.Command{a.pauseCommand(), resume, scan}
}

func (a *admin) pauseCommand() *cobra.Command {
	duration := time.Hour
	run := func(cmd *cobra.Command, _ []string) error { return a.pause(cmd.Context(), duration) }

	cmd := newCommand("pause [--for DURATION]", "Stop repairs, moves, removals and scans for a while", noArgs, run)
	cmd.Flags().Func("for", "pause for this `DURATION`, at most 1d (default 1h)", func(text string) (err error) {
		duration, err = units.ParseDuration(text)
		return err
	})
	return cmd
}

// pause pauses maintenance.
func (a *admin) pause(ctx context.Context, duration time.Duration) error {
	if duration < time.Second || duration > 24*time.Hour {
		return fmt.Errorf("a pause lasts from 1s to 24h, not %v", duration)
	}

	confirmation := fmt.Sprintf("maintenance is paused for %v; it still counts, and writes the journal", duration)
	return a.sendCommand(ctx, "pause", duration, confirmation)
}

// runResume ends a pause by replacing it with one of length 0.
func (a *admin) runResume(cmd *cobra.Command, _ []string) error {
	return a.sendCommand(cmd.Context(), "pause", 0, "maintenance is not paused")
}

// runScan asks maintenance to verify all shards.
func (a *admin) runScan(cmd *cobra.Command, _ []string) error {
	const noDuration = 0 // only a pause has one
	return a.sendCommand(cmd.Context(), "scan", noDuration, "a scan begins now, or after the current scan or pause")
}

// sendCommand writes a command to a document that maintenance polls. It waits until maintenance has
// marked the document as seen, and then prints the confirmation.
func (a *admin) sendCommand(ctx context.Context, name string, duration time.Duration, confirmation string) error {
	metadata, err := a.openMetadata()
	if err != nil {
		return err
	}
	defer metadata.Close()

	a.beginChange(ctx)

	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	document := metadata.MaintenanceDocument(name)
	command := map[string]any{"id": rand.Text(), "left": duration}
	if err := document.Overwrite(ctx, command); err != nil {
		return err
	}

	// Maintenance reads the commands before it reports, so this saves the wait for its next poll.
	background := service.NewGroup(ctx)
	defer background.Stop()
	background.Go(func(ctx context.Context) { _ = a.fetchReport(ctx, &report{}) })

	var saved struct{ Seen bool }
	for !saved.Seen {
		time.Sleep(pollInterval)

		if err := document.Load(ctx, &saved); err != nil {
			if ctx.Err() != nil {
				return errors.New("the order is saved, but maintenance has not seen it yet: is it running?")
			}
			return err
		}
	}

	return a.print(map[string]bool{"seen": true}, confirmation)
}
