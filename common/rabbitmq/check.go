package rabbitmq

import (
	"fmt"
	"time"

	"github.com/streadway/amqp"
)

const (
	// checkInterval is the time between two checks of the broker.
	checkInterval = time.Second

	// callTimeout is how long the broker may take to respond. When a node of a cluster goes silent,
	// the others still deliver messages, but declare and bind nothing until they have given it up.
	// A session should outlast that, because a new one would have to wait as well.
	callTimeout = 10 * time.Second

	// unusedKey is a routing key that no queue has.
	unusedKey = "nobody"
)

// checkLoop checks the broker until the session is closed, or a check fails. It has its own
// goroutine and AMQP channel, so that no message waits behind a check. It shares the socket with
// sendLoop, so a check also times out if the broker has stopped reading our messages.
func (s *session) checkLoop() error {
	for {
		select {
		case <-s.closed:
			return nil
		case <-time.After(checkInterval):
		}

		if err := s.withDeadline(s.checkBroker); err != nil {
			return fmt.Errorf("check: %w", err)
		}
	}
}

// checkBroker looks for problems that a broker does not report by itself: an alarm, and a queue,
// exchange or binding that has disappeared.
func (s *session) checkBroker() error {
	if _, alarm := s.state(); alarm != nil {
		return nil // a broker in an alarm does not respond
	}

	// A broker reports an alarm only to clients that send, so send a message that no queue gets.
	if err := publish(s.control, defaultExchange, unusedKey, amqp.Publishing{}); err != nil {
		return err
	}

	// Binding again restores a lost binding, and fails if its queue or exchange is missing.
	return s.bindAll()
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
