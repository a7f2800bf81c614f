// Package expiry warns the operator of certificates that expire soon.
//
// Only a running program knows which certificates it uses: the files may have been renewed since it
// started. So each one warns maintenance itself, even a standby, which sends no heartbeats.
package expiry

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"gostore/common/rabbitmq"
	"gostore/common/service"
)

// exchange reaches all maintenance programs. It also carries the heartbeats of package vitals. Each
// package ignores the other's messages, because they lack a field that it requires.
const exchange = "maintenance"

const (
	// notice is how long before a certificate's end the warnings begin, as in deploy/alerts.yml.
	notice = 30 * 24 * time.Hour
	// interval is how often a program repeats its warnings.
	interval = time.Second
	// lifetime is how long a warning is remembered.
	lifetime = 5 * time.Second

	// These limit the memory that forged messages can take.
	maxWarnings = 4000
	maxMessage  = 2 << 10 // bytes
)

// warning is the message about one certificate of one program.
type warning struct {
	Address string `json:"address"`
	Text    string `json:"warning"`
}

// requester is implemented by rabbitmq.Client.
type requester interface {
	Request(ctx context.Context, exchange string, body []byte) (<-chan rabbitmq.Message, error)
}

// Announce sends the warnings of the program at address, if there are any, until ctx is done.
func Announce(ctx context.Context, broker requester, address string, certs service.TLS) {
	for ctx.Err() == nil {
		round, cancel := context.WithTimeout(ctx, interval)
		for _, cert := range certs.Expiries {
			if time.Until(cert.Time) < notice {
				send(round, broker, address, cert)
			}
		}

		<-round.Done()
		cancel()
	}
}

// send uses a request although nobody replies. Other stores on the broker would log a broadcast as
// the heartbeat of a foreign data service.
func send(ctx context.Context, broker requester, address string, cert service.Expiry) {
	end := cert.Time.UTC().Format(time.RFC3339)
	text := fmt.Sprintf("the certificate %.100q in %s expires at %s", cert.Subject, cert.Setting, end)

	body, _ := json.Marshal(warning{Address: address, Text: text}) // cannot fail
	_, _ = broker.Request(ctx, exchange, body)                     // the broker's client logs the cause
}

// Monitor receives the warnings of all programs. It is safe for concurrent use.
type Monitor struct {
	mu    sync.Mutex
	heard map[warning]time.Time
}

// subscriber is implemented by rabbitmq.Client.
type subscriber interface {
	Subscribe(exchange string, handle func(context.Context, rabbitmq.Message))
}

// NewMonitor returns a monitor that listens while broker runs.
func NewMonitor(broker subscriber) *Monitor {
	m := &Monitor{heard: map[warning]time.Time{}}
	broker.Subscribe(exchange, m.hear)
	return m
}

// hear records a warning, unless the message is malformed or names no store.
func (m *Monitor) hear(_ context.Context, message rabbitmq.Message) {
	if message.Store == "" || len(message.Body) > maxMessage {
		return
	}

	var received warning
	if err := json.Unmarshal(message.Body, &received); err != nil || received.Text == "" {
		return
	}

	m.mu.Lock()
	defer m.mu.Unlock()

	m.forgetOld()
	if len(m.heard) < maxWarnings {
		m.heard[received] = time.Now()
	}
}

// forgetOld removes the warnings that are no longer repeated. The caller must hold mu.
func (m *Monitor) forgetOld() {
	maps.DeleteFunc(m.heard, func(_ warning, heard time.Time) bool { return time.Since(heard) > lifetime })
}

// Warnings returns a sentence for each certificate, which names the programs that use it.
func (m *Monitor) Warnings() []string {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.forgetOld()
	addressesByText := map[string][]string{}
	for received := range m.heard {
		addressesByText[received.Text] = append(addressesByText[received.Text], received.Address)
	}

	sentences := []string{} // [] in JSON, not null
	for text, addresses := range addressesByText {
		slices.Sort(addresses)
		sentences = append(sentences, text+": renew it, and restart "+strings.Join(addresses, ", "))
	}

	slices.Sort(sentences)
	return sentences
}
