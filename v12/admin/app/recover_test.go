package app

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/journal"
)

// TestFailedRecoveryPrintsOutcome checks that the operator learns which segments are unreadable.
func TestFailedRecoveryPrintsOutcome(t *testing.T) {
	var out strings.Builder
	r := &recovery{admin: &admin{stdout: &out}}
	found := &journal.Recovery{Needed: true, Unreadable: []string{"segment 1234"}}

	err := r.recoverIndex(t.Context(), found)

	require.ErrorContains(t, err, "no segment of a journal can be read")
	require.Contains(t, out.String(), "cannot read segment 1234\n")
	require.NotContains(t, out.String(), "now uses")
}

// TestWhenRevocationsMayBeUndone fails if a confirmed revocation can be lost without a warning.
func TestWhenRevocationsMayBeUndone(t *testing.T) {
	now := time.Now()
	lost := []string{"segment 3"}

	for name, test := range map[string]struct {
		result         journal.Recovery
		acceptRollback bool
		warns          bool
	}{
		"whole journal":           {result: journal.Recovery{Needed: true, Complete: now}},
		"no recovery":             {result: journal.Recovery{Unreadable: lost}},
		"rollback":                {journal.Recovery{Needed: true, Complete: now}, true, true},
		"no checkpoint":           {result: journal.Recovery{Needed: true}, warns: true},
		"lost segment":            {result: journal.Recovery{Needed: true, Complete: now, Unreadable: lost}, warns: true},
		"undelete despite a loss": {result: journal.Recovery{UndeletedAccounts: true, Unreadable: lost}, warns: true},
	} {
		r := &recovery{acceptRollback: test.acceptRollback}
		require.Equal(t, test.warns, len(r.describeAccounts(&test.result)) > 0, name)
	}
}
