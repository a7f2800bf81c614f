package guard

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
	"time"

	"gostore/common/files"
	"gostore/common/rabbitmq"
)

const (
	// exchangePrefix and an ID name an exchange. On a shared one, every data service would receive
	// the messages of all others.
	exchangePrefix = "disk-"
	// idLength is the number of base32 characters in an ID.
	idLength = 26
	// listenTime is long enough for a busy clone to respond.
	listenTime = 2 * time.Second
	// announceInterval is the time between two messages of a data service that is starting.
	announceInterval = listenTime / 20
	// staleTime is how long the broker may deliver messages of ended processes after an alarm.
	staleTime = 250 * time.Millisecond
	// maxClones limits the memory that forged messages can take.
	maxClones = 10
)

// detector listens for clones: data services whose roots have the same ID, because one is a copy of
// the other. A clone would receive new content, and deleting the copy would lose it.
type detector struct {
	id      string // of the root
	address string // of this data service
	broker  *rabbitmq.Client
	log     *slog.Logger

	clones   []string      // their addresses; only handleMessage uses them
	verdict  chan error    // from handleMessage to listen: nil if there is no clone
	admitted chan struct{} // closed when the data service may send heartbeats
}

// newDetector returns a detector for root, which is open as dir. It creates an ID if root has none.
func newDetector(broker *rabbitmq.Client, address, root string, dir *files.Dir, log *slog.Logger) *detector {
	id, isNew := loadOrCreateID(root, dir, log)
	d := &detector{
		id:       id,
		address:  address,
		broker:   broker,
		log:      log,
		verdict:  make(chan error, 1),
		admitted: make(chan struct{}),
	}
	if isNew {
		close(d.admitted) // no other root has this ID
	}

	broker.Subscribe(exchangePrefix+id, d.handleMessage)
	return d
}

// loadOrCreateID returns the ID in the file "id" of root. Without a valid one, it stores a new one.
func loadOrCreateID(root string, dir *files.Dir, log *slog.Logger) (id string, isNew bool) {
	path := filepath.Join(root, "id")
	line, readErr := os.ReadFile(path)
	storedID := strings.TrimSpace(string(line))
	if isValidID(storedID) {
		return storedID, false
	}
	if !errors.Is(readErr, os.ErrNotExist) {
		log.Warn("replacing STORE_ROOT/id, which is corrupt or unreadable: older copies will not be detected")
	}

	newID := rand.Text()[:idLength]
	if err := dir.Write(path, []byte(newID+"\n")); err != nil {
		log.Warn("cannot store an ID: copies of STORE_ROOT will not be detected", "error", err)
	}
	return newID, true
}

func isValidID(id string) bool {
	base32 := regexp.MustCompile(`^[A-Z2-7]+$`)
	return len(id) == idLength && base32.MatchString(id)
}

// listen listens for two seconds on a working broker, unless the ID is new. It returns an error if
// it hears a clone. Meanwhile it sends "ADDRESS starting". A clone that has already started
// responds with "ADDRESS running".
func (d *detector) listen(ctx context.Context) error {
	for !d.isAdmitted() && ctx.Err() == nil {
		_ = d.broker.Broadcast(ctx, exchangePrefix+d.id, []byte(d.address+" starting")) // the loop retries

		select {
		case err := <-d.verdict:
			if err != nil {
				return err
			}
			close(d.admitted)
		case <-time.After(announceInterval):
		}
	}
	return nil
}

func (d *detector) isAdmitted() bool {
	select {
	case <-d.admitted:
		return true
	default:
		return false
	}
}

// handleMessage receives the messages of all data services with our ID, including our own. Once we
// have listened long enough, it sends the verdict. A timer must not do that: only a message proves
// that the broker works.
func (d *detector) handleMessage(ctx context.Context, message rabbitmq.Message) {
	listeningSince, err := d.broker.ListeningSince()
	if err != nil || time.Since(listeningSince) < staleTime {
		return
	}

	sender, state, _ := strings.Cut(string(message.Body), " ")
	if sender != d.address {
		if state == "starting" && d.isAdmitted() {
			// If this fails, the clone asks again.
			_ = d.broker.Broadcast(ctx, exchangePrefix+d.id, []byte(d.address+" running"))
		}
		d.addClone(sender)
	}

	verdictIsWaiting := len(d.verdict) > 0
	if time.Since(listeningSince) >= listenTime && !verdictIsWaiting {
		d.verdict <- d.checkNoClones()
	}
}

// addClone records and logs each clone once.
func (d *detector) addClone(address string) {
	if slices.Contains(d.clones, address) || len(d.clones) >= maxClones {
		return
	}

	d.clones = append(d.clones, address)
	d.log.Warn("another data service has the ID of this STORE_ROOT: stop the one on the copy", "address", address)
}

// checkNoClones returns an error for the operator if a clone has sent a message.
func (d *detector) checkNoClones() error {
	if len(d.clones) == 0 {
		return nil
	}
	return fmt.Errorf("STORE_ROOT has the same ID as that of %s, so one is a copy: start the copy with its own "+
		"RABBITMQ_PREFIX, or stop the old data service if the disk has moved; "+
		`see "A copy of a disk" in docs/operations.md`, d.clones[0])
}
