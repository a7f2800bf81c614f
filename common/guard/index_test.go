package guard

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/rabbitmq"
)

// fixedStore is metadata whose identity never changes.
type fixedStore string

func (s fixedStore) StoreID(context.Context) (string, error) { return string(s), nil }
func (s fixedStore) Healthy(context.Context) error           { return nil }

// TestWhichIndexIsAdmitted checks that only a lost index stops a store, and other stores do not.
func TestWhichIndexIsAdmitted(t *testing.T) {
	tests := map[string]struct {
		heartbeats []string
		want       error
	}{
		"a new store":                 {heartbeats: []string{""}},
		"a store with another index":  {heartbeats: []string{"", "metadata2/OLD"}},
		"two stores with their disks": {heartbeats: []string{"metadata/OLD", "metadata/NEW", "metadata/OLD"}},
		"a lost index":                {heartbeats: []string{"metadata/OLD"}, want: errIndexIsNew},
		"and an empty disk":           {heartbeats: []string{"metadata/OLD", ""}, want: errIndexIsNew},
	}

	for name, test := range tests {
		synctest.Test(t, func(t *testing.T) {
			broker := &rabbitmq.Client{}
			g := NewIndex(broker, fixedStore("metadata/NEW"), func() error { return nil })
			for _, store := range test.heartbeats {
				broker.Overhear(rabbitmq.Message{Store: store})
			}
			require.ErrorIs(t, g.Admit(t.Context()), test.want, name)

			time.Sleep(rivalLifetime + time.Second)
			require.NoError(t, g.Admit(t.Context()), "%s: the refusal outlasts its cause", name)
		})
	}
}

// TestIndexNeedsDataServicesOnce checks that a later outage does not stop requests for metadata.
func TestIndexNeedsDataServicesOnce(t *testing.T) {
	errNoneAlive := errors.New("no data service is alive")
	readyErr := errNoneAlive
	g := NewIndex(&rabbitmq.Client{}, fixedStore("metadata/NEW"), func() error { return readyErr })
	require.ErrorIs(t, g.Admit(t.Context()), errNoneAlive)

	readyErr = nil
	require.NoError(t, g.Admit(t.Context()))

	readyErr = errNoneAlive
	require.NoError(t, g.Admit(t.Context()))
}
