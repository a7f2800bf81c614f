package app

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"gostore/chapter12/es"
	"gostore/common/service"
)

// programName is how the commands begin in a store of several programs. All messages use it.
const programName = "gostore-admin"

// Single describes a store that runs in one process, on one disk.
type Single struct {
	Command     string                   // how its commands begin, for a shell
	Reword      func(text string) string // makes the advice in a message fit this store
	MaxVersions int64                    // from this number on, status says how to grow

	// Unavailable is the error of every command that needs the store, or nil if those can run.
	Unavailable error
}

// Run is like the function Run, but for this store.
func (s Single) Run(ctx context.Context, sys service.System) int {
	return run(ctx, sys, &s)
}

// NeedsStore reports whether a command in such a store needs its directory or its key. name is a result
// of CommandIn.
func NeedsStore(name string) bool {
	return !slices.Contains([]string{"", "help", "completion", "settings", "ok-to-stop"}, name)
}

// command returns how the commands begin, for a shell.
func (a *admin) command() string {
	if a.single == nil {
		return programName
	}
	return a.single.Command
}

// reword returns a message with the advice for this kind of store.
func (a *admin) reword(text string) string {
	if a.single == nil {
		return text
	}
	return a.single.Reword(text)
}

func (a *admin) rewordAll(texts []string) []string {
	var reworded []string
	for _, text := range texts {
		reworded = append(reworded, a.reword(text))
	}
	return reworded
}

// unavailable returns why no command can reach the store, or nil.
func (a *admin) unavailable() error {
	if a.single == nil {
		return nil
	}
	return a.single.Unavailable
}

// checkBeforeChange returns an error if the index is outdated, because a recovery would discard the
// change. In such a store, a restored index is a copy of its files, and only the disks can reveal that.
func (a *admin) checkBeforeChange(ctx context.Context, metadata *es.Client) error {
	if err := checkIndex(ctx, metadata); err != nil || a.single == nil {
		return err
	}

	c, err := a.connect(ctx)
	if errors.Is(err, es.ErrOutdated) {
		return err
	}
	if err == nil { // other problems of the disks must not keep the operator from revoking a key
		c.close()
	}
	return nil
}

// checkAvailable returns an error if cmd cannot run. A question gives that as the reason of its no.
func (a *admin) checkAvailable(cmd *cobra.Command) error {
	name := topName(cmd)
	if !NeedsStore(name) || name == "status" || name == "at-risk" {
		return nil
	}
	return a.unavailable()
}

// Two commands make no sense in such a store. The help leaves them out, but they say why.
const (
	noPartialStop = "this store is one process on one disk, so no part of it can stop alone: " +
		"you may stop the server at any time, and clients get no responses until it runs again"
	noCompletion = "there is no completion for this command"
)

// adaptCommands changes the commands and their help.
func (s *Single) adaptCommands(root *cobra.Command) {
	root.SetVersionTemplate("gostore version {{.Version}}\n")
	s.adaptHelp(root)

	for _, cmd := range root.Commands() {
		switch cmd.Name() {
		case "ok-to-stop":
			cmd.Hidden = true
		case "completion": // its scripts would call gostore-admin
			root.RemoveCommand(cmd)

			refuse := func(*cobra.Command, []string) error { return errors.New(noCompletion) }
			root.AddCommand(&cobra.Command{Use: "completion", Long: noCompletion, Hidden: true, RunE: refuse})
		}
	}
}

func (s *Single) adaptHelp(cmd *cobra.Command) {
	cmd.Short = s.Reword(cmd.Short)
	cmd.Long = s.Reword(cmd.Long)
	cmd.Example = strings.ReplaceAll(s.Reword(cmd.Example), programName, s.Command)

	for _, sub := range cmd.Commands() {
		s.adaptHelp(sub)
	}
}

// adaptReport rewords the report of maintenance, and adds the warning of a store that has grown too large.
func (a *admin) adaptReport(ctx context.Context, r *report) {
	r.isSingle = true
	r.Reword(a.reword)
	if r.raw == nil {
		return
	}

	r.Warnings = slices.Compact(r.Warnings) // the shards and the index are short of the same space
	if warning := a.warnOfSize(ctx); warning != "" {
		r.Warnings = append(r.Warnings, warning)
	}
	r.raw, _ = json.Marshal(r.Report) // cannot fail: it came from JSON
}

// warnOfSize returns "" while the store is within its limit.
func (a *admin) warnOfSize(ctx context.Context) string {
	count, err := a.countDocuments(ctx)
	if err != nil {
		return a.reword("the number of versions is unknown: " + err.Error())
	}
	if count <= a.single.MaxVersions {
		return ""
	}

	return fmt.Sprintf("this store has about %s versions, removed ones included, and is made for %s: "+
		"it keeps working, but needs more memory and time; to move it to a larger one, see docs/growing.md",
		humanize.Comma(count), humanize.Comma(a.single.MaxVersions))
}

func (a *admin) countDocuments(ctx context.Context) (int64, error) {
	metadata, err := a.openMetadata()
	if err != nil {
		return 0, err
	}
	defer metadata.Close()

	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()

	return metadata.CountDocuments(ctx)
}

// describeDisk takes the place of the table of data services, which would show one disk six times.
func (r *report) describeDisk() []string {
	var free []int64
	for _, service := range r.DataServices {
		if service.State != "down" {
			free = append(free, service.Free)
		}
	}

	if len(free) == 0 {
		return []string{"\ndisk\tunknown"}
	}
	return []string{"\ndisk\t" + humanize.IBytes(uint64(slices.Max(free))) + " free for clients"}
}
