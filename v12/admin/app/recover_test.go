package app

import (
	"strings"
	"testing"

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
