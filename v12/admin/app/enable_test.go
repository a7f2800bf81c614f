package app

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/health/status"
	"gostore/chapter12/journal"
)

// reportFrom returns the report of the maintenance program "m:1" with these JSON fields.
func reportFrom(t *testing.T, fields string) *report {
	r := &report{Report: status.Report{Address: "m:1"}}
	require.NoError(t, json.Unmarshal([]byte("{"+fields+"}"), &r.Report))
	return r
}

// TestEnableNeedsUpgrade checks that the format stays while a program of an earlier release may run.
// Its report or heartbeat has no knownFormat.
func TestEnableNeedsUpgrade(t *testing.T) {
	const (
		current = `"knownFormat":2,`
		allNew  = `"api":{"complete":true,"services":[{"address":"a:1","knownFormat":2}]}`
		oneOld  = `"api":{"complete":true,"services":[{"address":"a:1","knownFormat":2},{"address":"b:1"}]}`
	)
	require.NoError(t, checkUpgraded(reportFrom(t, current+allNew)))

	for fields, want := range map[string]string{
		allNew:           "first: maintenance m:1$",
		current + oneOld: "first: API service b:1$",
		oneOld:           "first: maintenance m:1$",

		current + `"api":{"complete":false}`:           "check RabbitMQ",
		current + allNew + `,"rolledBack":"gone back"`: "gone back",
	} {
		err := checkUpgraded(reportFrom(t, fields))
		require.Error(t, err, fields)
		require.Regexp(t, want, err.Error(), fields)
	}
}

// TestEnableNeedsJournal checks that the command waits. Otherwise the loss of the index could undo it.
func TestEnableNeedsJournal(t *testing.T) {
	require.NoError(t, checkJournaled(reportFrom(t, `"journal":{"format":2}`)))
	require.Error(t, checkJournaled(reportFrom(t, `"journal":{"format":1}`)))
	require.ErrorContains(t, checkJournaled(reportFrom(t, `"journal":{"format":1,"stopped":"no space"}`)), "no space")
}

// TestEnableHelp checks that an operator can learn beforehand what the command cannot see.
func TestEnableHelp(t *testing.T) {
	out, err := execute("help", "enable", "object-lock")
	require.NoError(t, err)
	require.Regexp(t, "(?s)no way back.*standbys, stopped machines.*before 1.1.1", out)
}

// TestKeptLocksAreListed checks that an owner learns which locks to end once more.
func TestKeptLocksAreListed(t *testing.T) {
	result := &journal.Recovery{
		LockedBuckets: []string{"b"},
		Locks: []journal.KeptLock{
			{Name: "b/x", Version: 1, LegalHold: "ON"},
			{Name: "b/y", Version: 2, Mode: "GOVERNANCE", Until: "2030-01-01T00:00:00Z", LegalHold: "OFF"},
		},
		MoreLocks: 3,
	}

	require.Equal(t, []string{
		"kept the object lock of bucket b",
		`kept the stricter lock of "b/x", version 1: legal hold ON`,
		`kept the stricter lock of "b/y", version 2: GOVERNANCE until 2030-01-01T00:00:00Z, legal hold OFF`,
		"standard error lists 3 more locks",
	}, describeLocks(result))
}
