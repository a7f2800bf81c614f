package rabbitmq

import (
	"fmt"
	"time"

	"github.com/streadway/amqp"
)

// A broker does not report that a binding has disappeared. Binding again restores it, but RabbitMQ
// writes every bind to its disk. So a client binds only when something is missing:
//
//   - It neither sends nor hears heartbeats. It then checks the broker until they are back.
//   - One subscription is silent. It binds that queue, less often the longer the silence lasts.
//   - Another client misses its replies, or it misses another client's heartbeats: see senders.go.
//
// Every message from Broadcast counts as a heartbeat.

const (
	// silence is how long a client waits for a heartbeat. They are sent every second.
	silence = 1250 * time.Millisecond
	// maxBindPause is the longest time between two binds of a silent subscription.
	maxBindPause = time.Minute
	// minCheckPause limits how often other clients can cause a check.
	minCheckPause = time.Second
	// slowCheck is how long a check may take before we assume that we have missed heartbeats.
	slowCheck = time.Second

	// callTimeout is how long the broker may take to respond. When a node of a cluster goes silent,
	// the others still deliver messages, but declare and bind nothing until they have given it up.
	// A session should outlast that, because a new one would have to wait as well.
	callTimeout = 10 * time.Second

	// unusedKey is a routing key that no queue has.
	unusedKey = "nobody"
)

// checkLoop runs the checks until the session is closed, or a check fails. It has its own
// goroutine and AMQP channel, so that no message waits behind a check. It shares the socket with
// sendLoop, so a check also times out if the broker has stopped reading our messages.
func (s *session) checkLoop() error {
	var lastRequested time.Time

	for {
		var err error
		select {
		case <-s.closed:
			return nil

		case <-s.doubts:
			err = s.check(s.probeAndBind)
			s.endDoubt()

		case b := <-s.silentBindings:
			err = s.check(func() error { return s.bindOne(b) })

		case <-s.checkRequests:
			if time.Since(lastRequested) >= minCheckPause {
				lastRequested = time.Now()
				err = s.check(s.bindAll)
			}
		}

		if err != nil {
			return fmt.Errorf("check: %w", err)
		}
	}
}

// check runs call with a deadline. It skips the call during an alarm, because the broker would not
// respond.
func (s *session) check(call func() error) error {
	if _, alarm := s.state(); alarm != nil {
		return nil
	}
	return s.withDeadline(call)
}

// probeAndBind looks for the reasons why heartbeats may have stopped: an alarm, and a queue,
// exchange or binding that has disappeared.
func (s *session) probeAndBind() error {
	// A broker reports an alarm only to clients that send, so send a message that no queue gets.
	if err := publish(s.control, defaultExchange, unusedKey, amqp.Publishing{}); err != nil {
		return err
	}

	// Binding again restores a lost binding, and fails if its queue or exchange is missing.
	return s.bindAll()
}

// requestCheck makes checkLoop bind all queues again.
func (s *session) requestCheck() { signal(s.checkRequests) }

// beginDoubt records that heartbeats have stopped, and that our binding may be the reason, and wakes
// up checkLoop. A timer calls it, because checkLoop may be hanging in another check.
func (s *session) beginDoubt() {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.doubtSince = time.Now()
	signal(s.doubts)
}

// endDoubt records a heartbeat or a finished check, and postpones the next check.
func (s *session) endDoubt() {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.isInDoubt() {
		s.since = time.Now()
	}
	s.doubtSince = time.Time{}
	s.noHeartbeat.Reset(silence)
}

// isInDoubt reports whether heartbeats have stopped and the check is slow. Their senders must not
// count as dead then. The caller holds mu.
func (s *session) isInDoubt() bool {
	return !s.doubtSince.IsZero() && time.Since(s.doubtSince) > slowCheck
}

// listeningSince is like state, but returns the present while we may be missing heartbeats.
func (s *session) listeningSince() (since time.Time, alarm error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.isInDoubt() {
		return time.Now(), s.alarm
	}
	return s.since, s.alarm
}

// withDeadline runs call, which waits for the broker, and gives up after callTimeout. After an
// error the session must be closed, because the library has no other way to interrupt a call.
//
// An alarm extends the deadline. It blocks all nodes of a cluster, so reconnecting would not help.
func (s *session) withDeadline(call func() error) error {
	done := make(chan error, 1)
	s.workers.Go(func() { done <- call() })

	for {
		select {
		case err := <-done:
			return err
		case <-time.After(callTimeout):
		}

		since, alarm := s.state()
		if alarm == nil && time.Since(since) >= callTimeout {
			return fmt.Errorf("the broker has not responded for %v", callTimeout)
		}
	}
}

// signal puts a value into a buffered channel, unless one is waiting there already.
func signal(channel chan<- struct{}) {
	select {
	case channel <- struct{}{}:
	default:
	}
}
