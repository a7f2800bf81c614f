package suite

import (
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"gostore/common/hash"
)

// checkSecondLocate freezes three data services until the first locate of a GET has timed out. It
// returns nil if the GET asks again, and succeeds.
func (s *Store) checkSecondLocate(t *testing.T, name string, body []byte) error {
	const missing = "gostore_locate_answers_missing_total"
	api := s.Cluster.API[1:2] // it has no repairs, whose locates would count too
	before := s.countsOf(t, api)[missing]

	frozen := s.Cluster.Data[:3]
	for _, p := range frozen {
		require.NoError(t, p.Freeze())
	}

	var reading errgroup.Group
	reading.Go(func() error { return s.TryGet(t.Context(), s.API[1], name, body) })
	timeoutErr := poll(recoveryTimeout, func() error {
		if s.countsOf(t, api)[missing] == before {
			return errors.New("a locate does not time out although three data services are frozen")
		}
		return nil
	})

	for _, p := range frozen {
		require.NoError(t, p.Thaw())
	}
	if err := reading.Wait(); err != nil {
		return fmt.Errorf("three data services miss only the first locate, but %w", err)
	}
	return timeoutErr
}

// checkJustKilled kills a data service, which then counts as alive for some seconds. It returns nil if
// a PUT succeeds in that time, and if two repairs need no further request: that of a corrupt shard
// once the data service counts as dead, and that of the new object once it is back.
func (s *Store) checkJustKilled(t *testing.T) error {
	name, body := s.PutApart(t, Wide)
	files := s.ShardFiles(body)
	victim := s.OwnerOf(t, files[Shards-1])
	flip(t, files[0], 100)
	victim.Kill()

	newBody := NewBody(Wide)
	var working errgroup.Group
	working.Go(func() error { return s.TryPut(t.Context(), s.API[0], NewName(), newBody) })
	working.Go(func() error { return s.checkRepairWaits(t, name, body) })
	err := working.Wait()

	require.NoError(t, victim.Start())
	AwaitHealthy(t, victim)
	if err != nil {
		return fmt.Errorf("right after a data service was killed, %w", err)
	}

	if err := s.CheckPlacement(t, body, Shards); err != nil {
		return fmt.Errorf("a repair rebuilds the shard of a data service that comes back: %w", err)
	}
	return poll(2*recoveryTimeout, func() error { return s.checkOnSixServices(t.Context(), newBody) })
}

// checkRepairWaits reads a damaged object once. It returns nil if the repair first waits for a silent
// data service, and then succeeds.
func (s *Store) checkRepairWaits(t *testing.T, name string, body []byte) error {
	if err := s.TryGet(t.Context(), s.API[0], name, body); err != nil {
		return err
	}

	api := s.Cluster.API[0]
	ofBody := "hash=" + hash.Of(body).Hex()
	if err := poll(2*recoveryTimeout, func() error { return hasLine(api, "msg=repaired", ofBody) }); err != nil {
		return fmt.Errorf("a repair is not tried again: %w", err)
	}
	if err := hasLine(api, "repair failed", ofBody, "not all data services replied"); err != nil {
		return fmt.Errorf("a repair does not wait for its reply: %w", err)
	}
	return nil
}
