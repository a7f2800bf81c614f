package watch

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"time"

	"gostore/common/metrics"
	"gostore/common/names"
	"gostore/common/rabbitmq"
	"gostore/common/requestid"
	"gostore/tools/cluster"
)

// maxMessages limits how many messages wait for the next event.
const maxMessages = 50

// message is a broadcast message.
type message struct {
	Exchange string `json:"exchange"`
	Body     string `json:"body"`
	id       string // of the request that caused it
}

// questions returns the messages that look for a blob, as lines of a log.
func questions(heard []message) (lines []line) {
	for _, m := range heard {
		if m.Exchange == "dataServers" {
			lines = append(lines, line{Service: broker, Path: "/locate/" + names.Segment(m.Body), ID: m.id})
		}
	}
	return lines
}

// messages subscribes to both exchanges with its own queues. It cannot see the replies of data services: they go
// only to the API service that asked.
type messages struct {
	broker *rabbitmq.Client
	opened time.Time

	mu     sync.Mutex
	beats  map[string]time.Time // the last heartbeat, by address
	queued batch[message]
}

// newMessages subscribes to the broadcast messages. They arrive while the caller runs m.broker.
func newMessages(c *cluster.Cluster) *messages {
	m := &messages{opened: time.Now(), beats: map[string]time.Time{}}
	env := c.API[0].Env
	// The services use the same URL, so it can be parsed.
	m.broker, _ = rabbitmq.New(setting(env, "RABBITMQ_SERVER"), setting(env, "RABBITMQ_PREFIX"), nil, metrics.New(),
		slog.New(slog.DiscardHandler))
	for _, exchange := range []string{"apiServers", "dataServers"} {
		m.broker.Subscribe(exchange, func(ctx context.Context, got rabbitmq.Message) {
			m.hear(exchange, string(got.Body), requestid.Of(ctx))
		})
	}
	return m
}

func setting(env []string, name string) string {
	for _, pair := range env {
		if value, ok := strings.CutPrefix(pair, name+"="); ok {
			return value
		}
	}
	return ""
}

func (m *messages) hear(exchange, body, id string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if exchange == "apiServers" {
		body, _, _ = strings.Cut(body, " ") // the address, perhaps followed by the free space and an ID
		m.beats[body] = time.Now()
	}
	if len(m.queued.Items) == maxMessages {
		m.queued.Skipped++
		return
	}
	m.queued.Items = append(m.queued.Items, message{exchange, body, id})
}

func (m *messages) take() batch[message] {
	m.mu.Lock()
	defer m.mu.Unlock()
	taken := m.queued
	m.queued = batch[message]{}
	return taken
}

// age returns how long ago a data service sent its last heartbeat. If the page has heard none, it returns how long the
// page has been open.
func (m *messages) age(address string) *beat {
	m.mu.Lock()
	defer m.mu.Unlock()
	if last, heard := m.beats[address]; heard {
		return &beat{Age: time.Since(last).Seconds()}
	}
	return &beat{Age: time.Since(m.opened).Seconds(), Silent: true}
}

// state returns the state of the broker. A page that was just opened may not be connected yet.
func (m *messages) state() string {
	switch _, err := m.broker.ListeningSince(); {
	case err == nil:
		return alive
	case time.Since(m.opened) < 2*time.Second:
		return starting
	}
	return dead
}
