package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
)

// order runs pause, resume and scan. It writes a document, and waits until maintenance has marked it as seen: see
// maintenance/control.go. To resume is to pause for no time.
func (a *admin) order(cmd *cobra.Command, _ []string) error {
	length, _ := cmd.Flags().GetDuration("for") // only pause has the flag
	id, text := "pause", "maintenance is not paused"
	switch cmd.Name() {
	case "scan":
		id, text = "scan", "a scan begins now, or after the current scan or pause"
	case "pause":
		if length < time.Second || length > 24*time.Hour {
			return fmt.Errorf("a pause lasts from 1s to 24h, not %v", length)
		}
		text = fmt.Sprintf("maintenance is paused for %v; it still counts, and writes the journal", length)
	}
	metadata, err := a.metadata()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), timeout)
	defer cancel()
	document, saved := metadata.Maintenance(id), struct{ Seen bool }{}
	err = document.Overwrite(ctx, map[string]any{"id": rand.Text(), "left": length})
	for err == nil && !saved.Seen {
		time.Sleep(100 * time.Millisecond)
		if err = document.Load(ctx, &saved); err != nil && ctx.Err() != nil {
			return errors.New("the order is saved, but maintenance has not seen it yet: is it running?")
		}
	}
	if err != nil {
		return err
	}
	return a.print(map[string]bool{"seen": true}, text)
}
