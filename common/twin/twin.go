// Package twin keeps a copy of a STORE_ROOT out of the store while the original runs. Otherwise the copy would receive
// new content, and deleting the copy would lose it. Twins are data services whose roots have the same ID.
package twin

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"gostore/common/files"
	"gostore/common/rabbitmq"
)

const (
	prefix     = "disk-"                // of an exchange for each ID: on a shared one, all would hear all
	listenTime = 2 * time.Second        // enough for a busy twin to respond
	staleTime  = 250 * time.Millisecond // after an alarm, the broker may deliver messages of processes that have ended
	maxTwins   = 10                     // limits the memory that forged messages can take
)

// Detector listens for the twins of a data service.
type Detector struct {
	ID, address string // of the root, and of its data service
	broker      *rabbitmq.Client
	log         *slog.Logger
	twins       []string     // addresses; used by hear only
	verdict     chan error   // from hear to Await
	admitted    atomic.Bool  // the data service may send heartbeats
	refusal     atomic.Value // see Err
}

// New returns a detector for root, which is open as dir. It creates an ID if root has none. Call it before broker runs.
func New(broker *rabbitmq.Client, address, root string, dir *files.Dir, log *slog.Logger) *Detector {
	d := &Detector{address: address, broker: broker, log: log, verdict: make(chan error, 1)}
	line, err := os.ReadFile(filepath.Join(root, "id"))
	if d.ID = strings.TrimSpace(string(line)); !regexp.MustCompile(`^[A-Z2-7]{26}$`).MatchString(d.ID) {
		if !errors.Is(err, os.ErrNotExist) {
			log.Warn("replacing STORE_ROOT/id, which is corrupt or unreadable: older copies will not be detected")
		}
		d.ID = rand.Text()[:26]
		d.admitted.Store(true) // no other root has this ID
		if err := dir.Write(filepath.Join(root, "id"), []byte(d.ID+"\n")); err != nil {
			log.Warn("cannot store an ID: copies of STORE_ROOT will not be detected", "error", err)
		}
	}
	broker.Subscribe(prefix+d.ID, d.hear)
	return d
}

// Await listens for two seconds on a working broker, unless the ID is new. If it hears a twin, it calls stop, which
// must cancel ctx. Meanwhile it sends "ADDRESS starting". A twin that is past that responds with "ADDRESS running".
func (d *Detector) Await(ctx context.Context, stop context.CancelFunc) {
	for !d.admitted.Load() && ctx.Err() == nil {
		_ = d.broker.Broadcast(ctx, prefix+d.ID, []byte(d.address+" starting")) // the loop retries
		select {
		case err := <-d.verdict:
			if d.admitted.Store(err == nil); err != nil {
				d.refusal.Store(err)
				stop()
			}
		case <-time.After(listenTime / 20):
		}
	}
}

// hear logs each twin once, and ends Await. A timer must not do that: only a message proves that the broker works.
func (d *Detector) hear(ctx context.Context, m rabbitmq.Message) {
	from, state, _ := strings.Cut(string(m.Body), " ")
	since, err := d.broker.Since()
	if err != nil || time.Since(since) < staleTime {
		return
	}
	if state == "starting" && from != d.address && d.admitted.Load() {
		_ = d.broker.Broadcast(ctx, prefix+d.ID, []byte(d.address+" running")) // the twin asks again
	}
	if from != d.address && !slices.Contains(d.twins, from) && len(d.twins) < maxTwins {
		d.twins = append(d.twins, from)
		d.log.Warn("another data service has the ID of this STORE_ROOT: stop the one on the copy", "address", from)
	}
	if len(d.twins) > 0 {
		err = fmt.Errorf("STORE_ROOT has the same ID as that of %s, so one is a copy: start the copy with its own "+
			"RABBITMQ_PREFIX, or stop the old data service if the disk has moved; see docs/operations.md", d.twins[0])
	}
	if time.Since(since) >= listenTime && len(d.verdict) == 0 {
		d.verdict <- err
	}
}

// Ready returns an error until the data service may send heartbeats.
func (d *Detector) Ready() error {
	if !d.admitted.Load() {
		return errors.New("just started, checking that no other data service runs on a copy of STORE_ROOT")
	}
	return nil
}

// Err returns why Await has stopped the data service, or nil.
func (d *Detector) Err() error {
	err, _ := d.refusal.Load().(error)
	return err
}
