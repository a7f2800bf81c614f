package upgrade

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
)

const (
	numClients = 3
	// pace is the least time between two attempts of a client, so that they cannot fill the disk.
	pace = 200 * time.Millisecond
)

// clients write and read in the background, through random machines, as behind a load balancer.
type clients struct {
	store   *store
	cancel  context.CancelFunc
	running sync.WaitGroup

	rounds   atomic.Int64
	repeated atomic.Int64 // attempts
}

// startClients returns running clients. The caller must stop them.
func (s *store) startClients() *clients {
	ctx, cancel := context.WithCancel(s.t.Context())
	c := &clients{store: s, cancel: cancel}

	for range numClients {
		c.running.Go(func() {
			for ctx.Err() == nil && assert.NoError(s.t, c.round()) {
				c.rounds.Add(1)
			}
		})
	}
	return c
}

// stop lets each client finish its round, so that no failure goes unnoticed.
func (c *clients) stop() {
	c.cancel()
	c.running.Wait()
}

// round writes a new object. Then it reads that, and an earlier one.
func (c *clients) round() error {
	s := c.store
	written := newObject(pick(ways()), pick(sizes()))
	err := c.retry(func() error { return s.write(route{pick(s.machines), pick(s.machines)}, written) })
	if err != nil {
		return err
	}

	for _, o := range []object{written, pick(s.acknowledged())} {
		if err := c.retry(func() error { return s.read(pick(s.machines), o) }); err != nil {
			return err
		}
	}
	return nil
}

// retry repeats an attempt after a 503 or a broken connection. Any other failure is final.
func (c *clients) retry(attempt func() error) error {
	deadline := time.Now().Add(timeout)
	ticker := time.NewTicker(pace)
	defer ticker.Stop()

	for {
		err := attempt()
		<-ticker.C
		if !errors.Is(err, errUnavailable) || time.Now().After(deadline) {
			return err
		}
		c.repeated.Add(1)
	}
}

// awaitProgress waits for so many rounds that most of them have begun after the call.
func (c *clients) awaitProgress() {
	t := c.store.t
	want := c.rounds.Load() + 3*numClients

	suite.Eventually(t, timeout, func() error {
		require.False(t, t.Failed(), "a client has failed")
		if c.rounds.Load() < want {
			return errors.New("the clients make no progress")
		}
		return nil
	})
}

func pick[T any](among []T) T { return among[rand.IntN(len(among))] }
