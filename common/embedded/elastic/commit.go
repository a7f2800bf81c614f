package elastic

import (
	"errors"
	"fmt"
	"syscall"
	"time"

	"go.etcd.io/bbolt"
)

// job is the operations of one request.
type job struct {
	ops []operation

	// store.writing guards these.
	outcomes []outcome
	isDone   bool
	err      error
}

// outcome is the response to an operation, or why it was refused.
type outcome struct {
	response object
	refusal  error
}

// errUnchanged ends a transaction that need not wait for the disk.
var errUnchanged = errors.New("all operations were refused")

// do performs operations, and returns when they are on disk. Each can be refused on its own. Calls
// that arrive during a commit share the next one. (bbolt's Batch would delay a single call.)
func (s *store) do(ops ...operation) ([]outcome, error) {
	for i := range ops {
		ops[i].refusal = s.prepare(ops[i])
	}

	own := &job{ops: ops}
	s.mu.Lock()
	s.queue = append(s.queue, own)
	s.mu.Unlock()

	s.writing.Lock()
	defer s.writing.Unlock()

	if !own.isDone {
		s.commitQueue()
	}
	return own.outcomes, own.err
}

// commitQueue performs all jobs in one transaction. The caller holds s.writing.
func (s *store) commitQueue() {
	s.mu.Lock()
	jobs := s.queue
	s.queue = nil
	s.mu.Unlock()

	b := &batch{store: s, opened: map[*index]tables{}, written: map[*index]bool{}}
	err := s.commit(func(tx *bbolt.Tx) error { return b.perform(tx, jobs) })
	if errors.Is(err, errUnchanged) {
		err = nil
	}
	for _, j := range jobs {
		j.isDone = true
		j.err = err
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	for x := range b.written {
		x.scheduleRefresh()
	}
}

// commit calls change in a transaction, and returns when that is on disk. The caller holds s.writing.
func (s *store) commit(change func(tx *bbolt.Tx) error) error {
	if s.failed != nil {
		return s.failed
	}

	err := s.condition.guard(func() error { return s.transact(change) })
	if errors.Is(err, syscall.EIO) {
		s.failed = fmt.Errorf("no write is safe after an error of the disk: %w", err)
		s.condition.report(s.failed)
	}
	return err
}

// transact is like bbolt's Update. But after a panic, that would walk through the whole damaged file.
func (s *store) transact(change func(tx *bbolt.Tx) error) error {
	tx, err := s.beginTx(true)
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback() }() // fails only after Commit

	if s.spare != nil {
		s.spare.refill(tx.Size())
	}
	if err := change(tx); err != nil {
		return err
	}

	id := tx.ID()
	if err := tx.Commit(); err != nil {
		return err
	}

	s.condition.committed.Store(int64(id))
	return nil
}

// batch is the writes of one transaction.
type batch struct {
	store   *store
	opened  map[*index]tables
	written map[*index]bool
}

func (b *batch) perform(tx *bbolt.Tx, jobs []*job) error {
	for _, j := range jobs {
		for _, op := range j.ops {
			response, err := b.performOne(tx, op)

			// A refusal has changed nothing. Any other error ends the transaction.
			if _, isRefusal := errors.AsType[*apiError](err); err != nil && !isRefusal {
				return err
			}
			j.outcomes = append(j.outcomes, outcome{response, err})
		}
	}

	if len(b.written) == 0 {
		return errUnchanged
	}
	return nil
}

func (b *batch) performOne(tx *bbolt.Tx, op operation) (object, error) {
	if op.refusal != nil {
		return nil, op.refusal
	}
	x, err := b.store.one(op.index)
	if err != nil {
		return nil, err
	}
	if err := x.admit(op); err != nil {
		return nil, err
	}

	t, err := b.open(tx, x)
	if err != nil {
		return nil, err
	}
	response, err := x.do(t, op)
	if err != nil {
		return nil, err
	}

	b.written[x] = true
	return response, nil
}

// open returns the tables of an index. The first call removes the writes that searches no longer need.
func (b *batch) open(tx *bbolt.Tx, x *index) (tables, error) {
	if t, isOpen := b.opened[x]; isOpen {
		return t, nil
	}
	t := tablesOf(tx, x.name)
	b.opened[x] = t

	count := t.count() // before the lock, because it may panic
	b.store.mu.Lock()
	x.refreshIfDue(count, time.Now())
	oldest := b.store.oldestView(x)
	b.store.mu.Unlock()

	if oldest == x.cleanedFor {
		return t, nil
	}
	isDone, err := t.removeStale(oldest, &x.Mapping)
	if isDone {
		x.cleanedFor = oldest
	}
	return t, err
}
