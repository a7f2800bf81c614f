// Package standby chooses which of a store's maintenance programs is active. The others stand by.
//
// The active program holds the maintenance lease: a document with its address, which it keeps
// renewing. A standby takes the lease when the renewals stop. It measures that time itself, so the
// machines' clocks need not agree.
//
// A program is cut off if it reaches too few data services to write the journal. Such a holder stops
// renewing, and only shows that it is alive. Such a standby replaces only a dead holder. So the
// lease goes to a program that can work, and stays where it is if there is none.
//
// Unlike a lease on a blob, this one protects nothing. It only saves work: two active programs do
// no harm, but without one nothing is repaired. So in case of doubt, a program works.
package standby

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"gostore/chapter12/es"
	"gostore/chapter12/internal/task"
)

// DocumentID is the ID of the lease in the index of maintenance.
const DocumentID = "active"

const (
	// interval is the pause between two renewals, and between two reads by a standby.
	interval = 2 * time.Second
	// expiry is how long a standby must see no renewal.
	expiry = 20 * time.Second
	// expiryIfCutOff is how long a standby that is cut off must see no change at all. It is longer,
	// so that the other standbys come first.
	expiryIfCutOff = 2 * expiry
)

// ErrReplaced means that another program has taken the lease.
var ErrReplaced = errors.New("another maintenance program is active")

// record is the content of the document.
type record struct {
	Holder  string `json:"holder"`  // host:port
	Renewal string `json:"renewal"` // random, so that each renewal is a change

	// Alive is random too. A holder that is cut off changes only this field.
	Alive string `json:"alive,omitempty"`
}

// Checks say whether this program can work.
type Checks struct {
	// Servers fails if it cannot use Elasticsearch or RabbitMQ. It then never writes the lease.
	Servers func(context.Context) error
	// DataServices fails if it is cut off. That must not depend on whether it is active, or the
	// programs would pass the lease around forever.
	DataServices func(context.Context) error
	// IsWorking reports whether the work of the active program shows that both would succeed. It is
	// much cheaper, and may overlook that only some data services are cut off.
	IsWorking func() bool
}

// document is implemented by es.Document.
type document interface {
	Load(ctx context.Context, v any) error
	Save(ctx context.Context, v any) error
}

// Lease is one program's view of the maintenance lease. Call Take until it succeeds, and then Hold.
// Only IsStandby may be called concurrently.
type Lease struct {
	document document
	address  string
	checks   Checks
	log      *slog.Logger

	seen          record        // what Take has read last
	unchanged     time.Duration // how long Take has seen it
	unrenewed     time.Duration // how long Take has seen no renewal, and has not been cut off
	missedRenewal bool          // the last read of Take has found none
	isFailing     bool          // the last renewal by Hold has failed
	isStandby     atomic.Bool
}

// NewLease returns the lease in document, for the program at address.
func NewLease(document document, address string, checks Checks, log *slog.Logger) *Lease {
	return &Lease{document: document, address: address, checks: checks, log: log}
}

// Take returns nil if this program is active now, and otherwise the reason. A standby first pauses
// for one interval.
func (l *Lease) Take(ctx context.Context) error {
	if err := l.watch(ctx); err != nil {
		return err
	}

	// A standby does not rush for a lease that was lost: its holder will write it again.
	isFree := l.seen.Holder == "" && !l.IsStandby()
	isOurs := l.seen.Holder == l.address // since before a restart
	hasExpired := l.unrenewed >= expiry || l.unchanged >= expiryIfCutOff
	if !isFree && !isOurs && !hasExpired {
		l.isStandby.Store(true)
		return fmt.Errorf("this is a standby, and the lease names %q", l.seen.Holder)
	}

	// Only a faster program stops us. If the index refuses writes, shards still need repairs. Hold
	// tries again, and logs the error.
	if err := l.write(ctx); errors.Is(err, es.ErrConflict) {
		return ErrReplaced
	}
	if err := ctx.Err(); err != nil {
		return err
	}

	l.isStandby.Store(false)
	l.log.Info("maintenance is active", "address", l.address)
	return nil
}

// watch reads the lease, and adds up how long it has not changed. The time of a failed attempt does
// not count: if a server was down, the holder could not renew the lease either.
func (l *Lease) watch(ctx context.Context) error {
	began := time.Now()
	isCutOff := false
	if l.IsStandby() {
		task.Sleep(ctx, interval)

		// This may take seconds. After the read, it would make our write conflict with the holder's.
		// It does not matter while the lease is being renewed.
		if l.missedRenewal {
			isCutOff = l.checks.DataServices(ctx) != nil
		}
	}

	if err := l.checks.Servers(ctx); err != nil {
		return err
	}
	current, err := read(ctx, l.document)
	if err != nil {
		return err
	}

	elapsed := time.Since(began)
	l.missedRenewal = current.Renewal == l.seen.Renewal
	if l.missedRenewal && !isCutOff {
		l.unrenewed += elapsed
	} else {
		l.unrenewed = 0
	}

	if current == l.seen {
		l.unchanged += elapsed
	} else {
		l.seen = current
		l.unchanged = 0
	}
	return nil
}

// Hold renews the lease until another program has taken it, and then returns ErrReplaced. No
// failure ends it. It returns nil when ctx is done.
func (l *Lease) Hold(ctx context.Context) error {
	for {
		task.Sleep(ctx, interval)

		err := l.renew(ctx)
		if ctx.Err() != nil {
			return nil
		}
		if errors.Is(err, ErrReplaced) {
			return err
		}

		if err != nil && !l.isFailing {
			l.log.Warn("cannot renew the maintenance lease, but the work goes on", "error", err)
		}
		l.isFailing = err != nil
	}
}

// renew writes the lease again, unless another program has written it. If this program is cut
// off, renew only shows that it is alive, and returns the reason.
func (l *Lease) renew(ctx context.Context) error {
	// Usually one write is enough. It conflicts if another program has written the lease.
	if !l.isFailing && l.checks.IsWorking() {
		if err := l.write(ctx); !errors.Is(err, es.ErrConflict) {
			return err
		}
	}

	current, err := read(ctx, l.document)
	if err != nil {
		return err
	}

	// If Take could not write, the lease still names the previous holder, but has not changed.
	namesOther := current.Holder != "" && current.Holder != l.address
	if namesOther && current != l.seen {
		return fmt.Errorf("%w: %s", ErrReplaced, current.Holder)
	}

	if err := l.checks.Servers(ctx); err != nil {
		return err
	}

	if err := l.checks.DataServices(ctx); err != nil {
		alive := record{Holder: l.address, Renewal: current.Renewal, Alive: rand.Text()}
		saveErr := l.document.Save(ctx, alive)
		return errors.Join(err, saveErr)
	}
	return l.write(ctx)
}

// IsStandby reports whether this program leaves the work to another one.
func (l *Lease) IsStandby() bool {
	return l.isStandby.Load()
}

// write returns es.ErrConflict if the lease has changed since it was read.
func (l *Lease) write(ctx context.Context) error {
	return l.document.Save(ctx, record{Holder: l.address, Renewal: rand.Text()})
}

// Watch returns the host:port of the program that writes the lease in document, or "" if none does.
// That takes two and a half intervals.
func Watch(ctx context.Context, document document) (string, error) {
	before, err := read(ctx, document)
	if err != nil && !errors.Is(err, es.ErrLost) { // without that index, maintenance has never run
		return "", err
	}

	task.Sleep(ctx, interval*5/2)

	after, err := read(ctx, document)
	if err != nil && !errors.Is(err, es.ErrLost) {
		return "", err
	}

	if after == before {
		return "", nil
	}
	return after.Holder, nil
}

// ActiveAddress returns the host:port of the program that has last written the lease in document.
func ActiveAddress(ctx context.Context, document document) (string, error) {
	current, err := read(ctx, document)
	if err != nil && !errors.Is(err, es.ErrLost) { // a new store has no index of maintenance yet
		return "", err
	}
	if current.Holder == "" {
		return "", errors.New("no program holds the lease: start maintenance, or read its log")
	}
	return current.Holder, nil
}

// read returns the lease, or the zero value if it is missing or damaged.
func read(ctx context.Context, document document) (record, error) {
	var raw json.RawMessage
	if err := document.Load(ctx, &raw); err != nil {
		return record{}, fmt.Errorf("read the maintenance lease: %w", err)
	}

	var current record
	if err := json.Unmarshal(raw, &current); err != nil {
		return record{}, nil // the next write replaces it
	}
	return current, nil
}
