package rabbitmq

import (
	"context"
	"sync"
	"time"

	"github.com/streadway/amqp"
)

// A data service whose binding is lost cannot notice that it misses requests. The client that asks
// can: it hears the heartbeats, but gets no reply. It then sends a reminder to bind again. The
// reminder goes through the default exchange, which needs no binding.

const (
	// reminderID is the correlation ID of a reminder. No request has it.
	reminderID = "bind-again"
	// replyTime is how long a sender may take to reply. Its next heartbeat then causes a reminder.
	replyTime = 500 * time.Millisecond
	// reminderTimeout is how long a reminder may hold up the heartbeats behind it.
	reminderTimeout = 100 * time.Millisecond
	// senderLifetime is how long a sender is remembered after its last heartbeat.
	senderLifetime = 2 * silence

	// These limit the memory that forged messages can take.
	maxSenders    = 1000
	maxQueueBytes = 255 // AMQP's limit for a name
)

// senders tracks the clients whose heartbeats we hear. It is safe for concurrent use.
type senders struct {
	mu     sync.Mutex
	byName map[string]*sender // by Message.Sender
}

type sender struct {
	heard time.Time // its last heartbeat
	asked time.Time // our first request since its last reply; zero if there is none
}

// trackSenders returns a function that notes the sender of each heartbeat, and then calls handle.
func (c *Client) trackSenders(s *session, handle func(context.Context, Message)) func(context.Context, Message) {
	return func(ctx context.Context, message Message) {
		if message.replyTo == "" && message.Sender != "" {
			owesReply := c.senders.noteHeartbeat(message.Sender)
			if owesReply {
				c.remind(ctx, message.Sender)
			}

			// If only some heartbeats stop, our node may be cut off from its cluster.
			someStopped := c.senders.forgetSilent()
			if someStopped {
				s.requestCheck()
			}
		}

		handle(ctx, message)
	}
}

// trackReplies returns a function that handles reminders, and passes replies to deliverReply.
func (c *Client) trackReplies(s *session) func(context.Context, Message) {
	return func(ctx context.Context, message Message) {
		if message.correlationID == reminderID {
			s.requestCheck()
			return
		}

		c.senders.noteReply(message.Sender)
		c.deliverReply(ctx, message)
	}
}

// remind tells the client with this queue for replies to bind its queues again.
func (c *Client) remind(ctx context.Context, queue string) {
	ctx, cancel := context.WithTimeout(ctx, reminderTimeout)
	defer cancel()

	message := amqp.Publishing{CorrelationId: reminderID}
	reminder := publication{exchange: defaultExchange, key: queue, message: message}
	_ = c.send(ctx, reminder) // the next missing reply causes another one
}

// noteHeartbeat records a heartbeat. It reports an overdue reply of its sender, but only once.
func (s *senders) noteHeartbeat(name string) (owesReply bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	from := s.byName[name]
	if from == nil {
		if len(s.byName) < maxSenders && len(name) <= maxQueueBytes {
			s.byName[name] = &sender{heard: time.Now()}
		}
		return false
	}

	from.heard = time.Now()
	if from.asked.IsZero() || time.Since(from.asked) < replyTime {
		return false
	}
	from.asked = time.Time{}
	return true
}

// forgetSilent removes the senders without a recent heartbeat, and reports whether there were any.
func (s *senders) forgetSilent() (found bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	oldest := time.Now().Add(-senderLifetime)
	for name, from := range s.byName {
		if from.heard.Before(oldest) {
			delete(s.byName, name)
			found = true
		}
	}
	return found
}

// expectReplies records that all senders should reply to a request.
func (s *senders) expectReplies() {
	s.mu.Lock()
	defer s.mu.Unlock()

	now := time.Now()
	for _, from := range s.byName {
		if from.asked.IsZero() {
			from.asked = now
		}
	}
}

// noteReply records a reply. Even a late one shows that the sender gets our requests.
func (s *senders) noteReply(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if from := s.byName[name]; from != nil {
		from.asked = time.Time{}
	}
}
