package notice

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"gostore/chapter12/cluster/clock"
	"gostore/chapter12/internal/fresh"
	"gostore/common/rabbitmq"
)

const (
	// lifetime is how long a notice is remembered.
	lifetime = 5 * time.Second

	// These limit the memory that forged messages can take.
	maxNotices = 5000
	maxMessage = 2 << 10 // bytes
)

// Board receives the notices of all programs. It is safe for concurrent use.
type Board struct {
	unreadable fresh.Signal

	mu    sync.Mutex
	heard map[notice]time.Time
}

// subscriber is implemented by rabbitmq.Client.
type subscriber interface {
	Subscribe(exchange string, handle func(context.Context, rabbitmq.Message))
}

// NewBoard returns a board that listens while broker runs.
func NewBoard(broker subscriber) *Board {
	b := &Board{heard: map[notice]time.Time{}}
	broker.Subscribe(exchange, b.hear)
	return b
}

// hear records a notice, unless the message is malformed or names no store.
func (b *Board) hear(_ context.Context, message rabbitmq.Message) {
	if message.Store == "" || len(message.Body) > maxMessage {
		return
	}

	var received notice
	if err := json.Unmarshal(message.Body, &received); err != nil {
		return
	}
	if received.Unreadable {
		b.unreadable.Notify() // the data service says more when it is asked
	}
	if received.Warning == "" && received.ClockOffset == 0 {
		return
	}

	b.mu.Lock()
	defer b.mu.Unlock()

	b.forgetOld()
	if len(b.heard) < maxNotices {
		b.heard[received] = time.Now()
	}
}

// forgetOld removes the notices that are no longer repeated. The caller must hold mu.
func (b *Board) forgetOld() {
	maps.DeleteFunc(b.heard, func(_ notice, heard time.Time) bool { return time.Since(heard) > lifetime })
}

// current returns the notices that hold, the newest last.
func (b *Board) current() []notice {
	b.mu.Lock()
	defer b.mu.Unlock()

	b.forgetOld()
	oldestFirst := func(x, y notice) int { return b.heard[x].Compare(b.heard[y]) }
	return slices.SortedFunc(maps.Keys(b.heard), oldestFirst)
}

// Unreadable returns a channel that is closed when a data service next says that it cannot read a
// partition.
func (b *Board) Unreadable() <-chan struct{} {
	return b.unreadable.Next()
}

// WrongClocks returns the programs that find their clocks wrong, each with its own offset.
func (b *Board) WrongClocks() map[string]clock.Offset {
	offsets := map[string]clock.Offset{}
	for _, n := range b.current() {
		if n.ClockOffset != 0 {
			offsets[n.Program] = n.ClockOffset
		}
	}
	return offsets
}

// Warnings returns a sentence for each certificate, which names the programs that use it.
func (b *Board) Warnings() []string {
	addressesByText := map[string][]string{}
	for _, n := range b.current() {
		if n.Warning != "" {
			addressesByText[n.Warning] = append(addressesByText[n.Warning], n.Address)
		}
	}

	sentences := []string{} // [] in JSON, not null
	for text, addresses := range addressesByText {
		slices.Sort(addresses)
		sentences = append(sentences, text+": renew it, and restart "+strings.Join(addresses, ", "))
	}

	slices.Sort(sentences)
	return sentences
}
