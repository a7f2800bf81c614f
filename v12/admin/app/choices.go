package app

import (
	"fmt"
	"strconv"
	"strings"

	"gostore/chapter12/journal"
)

const seeManual = `see "Choose between the journal and the index" in docs/operations.md`

// describeChoices says what each of the operator's two choices would undo, and which one to take.
func (r *recovery) describeChoices(found *journal.Recovery) []string {
	comparison := found.Comparison
	if comparison == nil {
		return nil
	}

	journalWins := r.commandWith(flagsForJournal(found)...)
	indexStays := r.commandWith("--accept-rollback")

	var lines []string
	if found.Segment == 0 {
		lines = append(lines, "the journal cannot win, because none of its segments can be read")
	} else {
		lines = append(lines, "if the journal wins ("+journalWins+"):")
		lines = append(lines, describeUndone(comparison.JournalWins, comparison.Doubts)...)
		lines = append(lines, describeAddedAgain(comparison.AddedAgain)...)
	}

	lines = append(lines, "if the index stays ("+indexStays+"):")
	lines = append(lines, describeUndone(comparison.IndexStays, comparison.Doubts)...)

	switch {
	case comparison.Recommended == journal.JournalSide:
		return append(lines, "recommended, unless you go back to a snapshot on purpose: "+journalWins)
	case comparison.Recommended == journal.IndexSide:
		return append(lines, "recommended: "+indexStays)
	case len(comparison.Doubts) > 0:
		return append(lines, "no recommendation, because not everything could be compared: "+
			strings.Join(comparison.Doubts, "; "), seeManual)
	}
	return append(lines, "no recommendation, because either choice may undo something", seeManual)
}

// flagsForJournal returns the flags that let the journal win, and accept no more than was compared.
// A segment may become unreadable before the operator runs the command.
func flagsForJournal(found *journal.Recovery) []string {
	switch {
	case found.IsIncomplete():
		return []string{"--accept-loss"}
	case found.MayBeNewer():
		return []string{"--accept-loss", "--only-if-complete"}
	}
	return nil
}

// commandWith returns the command line with these flags, and with those of this run that apply to
// either choice.
func (r *recovery) commandWith(flags ...string) string {
	words := append([]string{r.command(), "recover"}, flags...)
	if r.keepPublic {
		words = append(words, "--keep-public")
	}
	if r.namesStore {
		words = append(words, "--store", r.store)
	}
	return strings.Join(words, " ")
}

func describeAddedAgain(count int) []string {
	if count == 0 {
		return nil
	}
	return []string{fmt.Sprintf("  it keeps the versions that only the index has, perhaps with new IDs: %d", count)}
}

// describeUndone returns a line for each kind of change that a choice would undo.
func describeUndone(list []journal.Undone, doubts []string) []string {
	var lines []string
	for _, undone := range list {
		line := "  " + describeKind(undone)
		if undone.Kind != journal.Accounts { // all accounts are one document
			line += fmt.Sprintf(": %d", undone.Count)
		}
		if len(undone.Names) > 0 {
			line += ", such as " + quoteAll(undone.Names)
		}
		lines = append(lines, line)
	}

	if len(doubts) > 0 {
		return append(lines, "  it may undo changes that could not be compared")
	}
	if len(list) == 0 {
		return []string{"  it undoes nothing"}
	}
	return lines
}

func describeKind(undone journal.Undone) string {
	if undone.Kind == journal.Versions {
		return "it loses versions"
	}

	changes := map[journal.Kind]string{
		journal.Deletions: "deletions",
		journal.Uploads:   "steps of multipart uploads",
		journal.Tags:      "changes of the tags of objects",
		journal.Accounts:  "changes of accounts, such as revocations",
		journal.Buckets:   "the creation, settings or deletion of buckets",
		journal.Rules:     "changes of the lifecycle rules of buckets",
		journal.Locks:     "changes of the locks of versions",
		journal.Releases:  "the end or the shortening of locks",
		journal.Quotas:    "changes of the quotas of buckets",
	}
	if undone.Certain {
		return "it undoes " + changes[undone.Kind]
	}
	return "it may undo " + changes[undone.Kind]
}

// quoteAll quotes names, because a client has chosen them.
func quoteAll(names []string) string {
	var quoted []string
	for _, name := range names {
		quoted = append(quoted, strconv.Quote(name))
	}
	return strings.Join(quoted, ", ")
}
