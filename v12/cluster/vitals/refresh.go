package vitals

import (
	"context"
	"time"

	"gostore/chapter12/internal/fresh"
	"gostore/common/rabbitmq"
)

// maxCheckAge is how long the self-check of an API service is evidence that it is ready. It allows
// for a request that times out.
const maxCheckAge = 8 * time.Second

// Refresh asks the API services to check themselves, unless they have just done so. It returns when
// their heartbeats have the results, or when ctx is done.
func (m *Monitor) Refresh(ctx context.Context) {
	oldest := time.Now().Add(-interval)

	for ctx.Err() == nil {
		heard := m.heard.Next()
		outdated := m.checkedBefore(oldest)
		if len(outdated) == 0 {
			return
		}

		// A reply is ignored if the next heartbeat is on its way, so ask again after each one.
		for _, message := range outdated {
			_ = m.broker.Reply(ctx, message, []byte(checkRequest))
		}
		fresh.Wait(ctx, heard, interval/4)
	}
}

// checkedBefore returns the last heartbeat of each API service whose self-check began before a time.
func (m *Monitor) checkedBefore(oldest time.Time) []rabbitmq.Message {
	m.mu.Lock()
	defer m.mu.Unlock()

	var messages []rabbitmq.Message
	for _, from := range m.senders {
		if from.checked.Before(oldest) && !from.isLate() {
			messages = append(messages, from.message)
		}
	}
	return messages
}

// isLate reports whether a heartbeat is missing. The API service has probably stopped.
func (s *sender) isLate() bool {
	return time.Since(s.Heard) > roundTime
}

// summary returns the service, with a problem if it runs but has not checked itself.
func (s *sender) summary() Service {
	service := s.Service
	if service.Problem == "" && !s.isLate() && time.Since(s.checked) > maxCheckAge {
		service.Problem = "its check of the metadata and the clocks has not ended yet: ask again"
	}
	return service
}
