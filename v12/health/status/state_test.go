package status

import (
	"context"
	"encoding/json"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
)

// otherReport is a document that another maintenance program has just written.
type otherReport string

func (d otherReport) Load(_ context.Context, v any) error { return json.Unmarshal([]byte(d), v) }
func (d otherReport) Save(context.Context, any) error     { return es.ErrConflict }

// TestConflictKeepsOwnCount checks that a program takes over the counters of another one, but not
// its view of the store. Nor may it modify a report that a request is still reading.
func TestConflictKeepsOwnCount(t *testing.T) {
	other := otherReport(`{"passes": 7, "redundant": true, "damaged": {"b": []}, "downSince": {"other": null}}`)
	state := NewState(other, slog.New(slog.DiscardHandler))
	state.NoteUp([]string{"ours"}, time.Hour)
	state.SetCorrupt("a", File{Shard: 1}, true)
	state.Update(func(r *Report) {
		r.Counted = time.Now()
		r.ExpiryPaused = "our clock is wrong"
	})
	before := state.Get()

	require.NoError(t, state.Save(t.Context()))

	after := state.Get()
	require.EqualValues(t, 7, after.Passes)
	require.False(t, after.Redundant)
	require.Equal(t, Damaged{"a": {{Shard: 1}}}, after.Damaged)
	require.Equal(t, "our clock is wrong", after.ExpiryPaused)
	require.NotContains(t, before.DownSince, "other")
}

// TestConflictKeepsNewDamage checks that a corrupt file is not forgotten before it is saved. A
// count learns from the total that it is out of date.
func TestConflictKeepsNewDamage(t *testing.T) {
	state := NewState(otherReport(`{"corrupt": 0}`), slog.New(slog.DiscardHandler))
	state.SetCorrupt("a", File{Shard: 1}, true)

	require.NoError(t, state.Save(t.Context()))

	require.Equal(t, Damaged{"a": {{Shard: 1}}}, state.Get().Damaged)
	require.EqualValues(t, 1, state.Get().Corrupt)
}

// TestConflictKeepsOwnPass checks that a program does not report the failed pass of another one.
// Its own next pass may be an hour away.
func TestConflictKeepsOwnPass(t *testing.T) {
	state := NewState(otherReport(`{"passes": 7, "stopped": "cut off"}`), slog.New(slog.DiscardHandler))
	ended := time.Now()
	state.Update(func(r *Report) {
		r.Passes++
		r.LastPass = ended
	})

	require.NoError(t, state.Save(t.Context()))

	require.Empty(t, state.Get().Stopped)
	require.Equal(t, ended, state.Get().LastPass)
}
