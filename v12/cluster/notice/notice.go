// Package notice lets any program tell maintenance that its clock is wrong, that one of its
// certificates expires soon, or that it cannot read a partition. The program repeats a notice for as
// long as it holds, and maintenance forgets one that is no longer repeated.
//
// Maintenance would have to poll for these, or cannot ask at all. It does not know the standbys, and
// only a running program knows which certificates it uses: the files may have been renewed since.
package notice

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"gostore/chapter12/cluster/clock"
	"gostore/chapter12/internal/fresh"
	"gostore/common/rabbitmq"
	"gostore/common/service"
)

// exchange reaches all maintenance programs. It also carries the heartbeats of package vitals. Each
// package ignores the other's messages, because they lack a field that it requires.
const exchange = "maintenance"

const (
	// leadTime is how long before a certificate's end the warnings begin, as in deploy/alerts.yml.
	leadTime = 30 * 24 * time.Hour
	// interval is how often a program repeats its notices.
	interval = time.Second
)

// notice is the message. It has either an address and one of the next two fields, or the last two.
type notice struct {
	Address    string `json:"address,omitempty"`
	Warning    string `json:"warning,omitempty"`    // about one certificate
	Unreadable bool   `json:"unreadable,omitempty"` // some partition of a data service is

	// There is no time in it, so a delay in the broker cannot make a clock look wrong.
	Program     string       `json:"program,omitempty"`     // such as "API service host1:8888"
	ClockOffset clock.Offset `json:"clockOffset,omitempty"` // nanoseconds
}

// Sender sends the notices of one program.
type Sender struct {
	Broker       notifier
	Address      string
	Certificates []service.Expiry

	// A data service sets neither, because maintenance compares its clock.
	Program string // such as "API service"
	Clock   *clock.Watcher

	Disk disk // only of a data service
}

// disk is implemented by probe.Disk.
type disk interface {
	HasUnreadable() bool
	PartitionsChecked() <-chan struct{}
}

// notifier is implemented by rabbitmq.Client.
type notifier interface {
	Notify(ctx context.Context, exchange string, body []byte) (<-chan rabbitmq.Message, error)
}

// Run sends the notices every second while there are any, until ctx is done.
func (s Sender) Run(ctx context.Context) {
	for ctx.Err() == nil {
		checked := s.nextCheck()

		notices := s.current()
		if len(notices) == 0 {
			fresh.Wait(ctx, checked, fresh.RestInterval)
		} else {
			s.sendAndPause(ctx, notices)
		}
	}
}

// nextCheck returns a channel that is closed when there may be a new notice, or nil.
func (s Sender) nextCheck() <-chan struct{} {
	switch {
	case s.Clock != nil:
		return s.Clock.Compared()
	case s.Disk != nil:
		return s.Disk.PartitionsChecked()
	default:
		return nil
	}
}

// current returns the notices that hold now.
func (s Sender) current() []notice {
	var notices []notice
	for _, cert := range s.Certificates {
		if time.Until(cert.Time) > leadTime {
			continue
		}

		end := cert.Time.UTC().Format(time.RFC3339)
		text := fmt.Sprintf("the certificate %.100q in %s expires at %s", cert.Subject, cert.Setting, end)
		notices = append(notices, notice{Address: s.Address, Warning: text})
	}

	if s.Disk != nil && s.Disk.HasUnreadable() {
		notices = append(notices, notice{Address: s.Address, Unreadable: true})
	}

	if s.Clock == nil {
		return notices
	}
	if offset := s.Clock.KnownOffset(); offset != 0 {
		notices = append(notices, notice{Program: s.Program + " " + s.Address, ClockOffset: offset})
	}
	return notices
}

// sendAndPause returns after one interval.
func (s Sender) sendAndPause(ctx context.Context, notices []notice) {
	ctx, cancel := context.WithTimeout(ctx, interval)
	defer cancel()

	// Other stores on the broker would log a broadcast as the heartbeat of a foreign data service.
	for _, n := range notices {
		body, _ := json.Marshal(n)                  // cannot fail
		_, _ = s.Broker.Notify(ctx, exchange, body) // the broker's client logs the cause
	}
	<-ctx.Done()
}
