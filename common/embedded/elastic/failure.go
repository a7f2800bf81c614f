package elastic

import (
	"errors"
	"fmt"
	"runtime/debug"
	"sync"
	"sync/atomic"

	"go.etcd.io/bbolt"
)

// A file can also be damaged while the server runs. Then the store is broken, and refuses all
// requests: after a panic, bbolt may hold its locks forever, and after the loss of a header it shows
// an older state.

// condition is what a running store knows about its file. It is safe for concurrent use.
type condition struct {
	failures  chan error   // has space for the first
	committed atomic.Int64 // the ID of the last transaction that has written

	breakOnce sync.Once
	broken    chan struct{} // closed when cause is set
	cause     error
}

func newCondition() *condition {
	return &condition{failures: make(chan error, 1), broken: make(chan struct{})}
}

// Failure yields an error when the server finds its file damaged, or its disk has lost a write. In
// the first case the error wraps ErrDamaged. The server still handles the requests that it can.
func (s *Server) Failure() <-chan error { return s.store.condition.failures }

func (c *condition) report(err error) {
	select {
	case c.failures <- err:
	default:
	}
}

// giveUp breaks the store, and returns the error for all requests.
func (c *condition) giveUp(cause any) error {
	c.breakOnce.Do(func() {
		c.cause = fmt.Errorf("%s %w", fileName, damaged(cause))
		close(c.broken)
		c.report(c.cause)
	})
	return c.cause
}

// err returns nil unless the store is broken.
func (c *condition) err() error {
	select {
	case <-c.broken:
		return c.cause
	default:
		return nil
	}
}

// guard calls a function that uses bbolt, unless the store is broken.
func (c *condition) guard(use func() error) (err error) {
	if err := c.err(); err != nil {
		return err
	}

	wasOn := debug.SetPanicOnFault(true) // a file that was cut or cannot be read causes SIGBUS
	defer debug.SetPanicOnFault(wasOn)
	defer func() {
		if cause := recover(); cause != nil {
			err = c.giveUp(cause)
		}
	}()

	err = use()
	if errors.Is(err, ErrDamaged) {
		c.report(err)
	}
	return err
}

// beginTx begins a transaction that sees all earlier ones. The caller must end it.
func (s *store) beginTx(writable bool) (*bbolt.Tx, error) {
	least := s.condition.committed.Load()
	if writable {
		least++ // it takes the next ID
	}

	tx, err := s.db.Begin(writable)
	if err != nil {
		return nil, err
	}
	if int64(tx.ID()) < least {
		return nil, errors.Join(s.condition.giveUp("it has gone back to an older state"), tx.Rollback())
	}
	return tx, nil
}
