package inventory

import (
	"context"
	"maps"
	"slices"
	"strings"

	"gostore/chapter12/internal/task"
)

// Clocks has a clock reading of each data service that has responded, by address. A reading is an
// ID of the process, a space, and a time that only this process understands.
type Clocks map[string]string

// clockReader is implemented by objectstream.Client.
type clockReader interface {
	Clock(ctx context.Context, address string) (string, error)
}

// ReadClocks asks the data services that live returns for their clocks. It leaves out those that
// do not respond, and fails only if live does.
func ReadClocks(ctx context.Context, live func() ([]string, error), dataClient clockReader) (Clocks, error) {
	addresses, err := live()
	if err != nil {
		return nil, err
	}

	clocks := task.FanOut(addresses, func(address string) (string, error) {
		return dataClient.Clock(ctx, address)
	})
	return clocks, nil
}

// Addresses returns the addresses of the data services, sorted.
func (c Clocks) Addresses() []string {
	return slices.Sorted(maps.Keys(c))
}

// NumStopped returns how many of the data services have gone down or restarted before a later
// reading. Heartbeats would miss a quick restart with an empty disk, but the process ID shows it.
func (c Clocks) NumStopped(later Clocks) int {
	stopped := 0
	for address, clock := range c {
		processID, _, _ := strings.Cut(clock, " ")
		if !strings.HasPrefix(later[address], processID) {
			stopped++
		}
	}
	return stopped
}
