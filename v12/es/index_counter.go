package es

import (
	"context"
	"fmt"
	"slices"
)

// CounterID is the ID of the document with the Counter.
const CounterID = "counter"

// Counter reveals that an index has gone back in time. Maintenance raises its value first in the
// index, and then on the disks. Every program compares the two for itself, and none stores the
// result. So a refusal ends when its cause does.
type Counter struct {
	Value int64 `json:"counter"`
	// Recovered is set from a recovery until maintenance adopts the index.
	Recovered *Recovered `json:"recovered,omitempty"`

	wasRestored bool
}

// Recovered is what a recovery notes for maintenance.
type Recovered struct {
	Segment int64 `json:"segment"` // number of the journal's newest segment when the recovery began
	Epoch   int64 `json:"epoch"`   // the counter's value after the adoption
}

// Check returns an error that wraps ErrOutdated if the index is behind the disks, or was restored
// from a snapshot. Read onDisks before c, because maintenance may be raising the counter.
func (c Counter) Check(onDisks map[string]int64) error {
	if confirmed := ConfirmedCounter(onDisks); c.Value < confirmed {
		return fmt.Errorf("%w (from counter %d to %d)", ErrOutdated, confirmed, c.Value)
	}
	if c.wasRestored {
		return fmt.Errorf("%w (the index was restored)", ErrOutdated)
	}
	return nil
}

// ConfirmedCounter returns the highest value that two disks have reached, or 0. So one disk with a
// wrong number cannot stop the store.
func ConfirmedCounter(onDisks map[string]int64) int64 {
	var highest, second int64
	for _, value := range onDisks {
		if value > highest {
			second = highest
			highest = value
		} else if value > second {
			second = value
		}
	}
	return second
}

// CounterDocument is the document with the Counter. It is not safe for concurrent use.
type CounterDocument struct {
	document  *Document
	indices   Indices
	histories []string // of the index, at the last Load
}

// savedCounter is the content of the document. The value stands still while maintenance is down, so
// a snapshot may have the newest one. But a restore begins new histories: see State.
type savedCounter struct {
	Counter
	Histories []string `json:"histories"` // of the index in which it was saved
}

// Counter returns the document with the counter of this client's index.
func (c *Client) Counter() *CounterDocument {
	return &CounterDocument{document: c.Document(CounterID), indices: c.Indices()}
}

// Load returns the counter, or the zero value if none is saved.
func (d *CounterDocument) Load(ctx context.Context) (Counter, error) {
	var saved savedCounter
	if err := d.document.Load(ctx, &saved); err != nil {
		return Counter{}, err
	}

	index, err := d.indices.State(ctx)
	if err != nil {
		return Counter{}, err
	}
	d.histories = index.Histories

	hasMoreShards := len(index.Histories) > len(saved.Histories) // it was split, or none are saved
	saved.wasRestored = !hasMoreShards && !slices.Equal(index.Histories, saved.Histories)
	return saved.Counter, nil
}

// Save writes the counter, or returns ErrConflict if it changed after the last Load or Save. Call
// Load first. Afterwards the index no longer counts as restored.
func (d *CounterDocument) Save(ctx context.Context, counter Counter) error {
	return d.document.Save(ctx, savedCounter{Counter: counter, Histories: d.histories})
}
