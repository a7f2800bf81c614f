package rabbitmq

import (
	"errors"
	"log/slog"
	"time"

	"github.com/streadway/amqp"

	"gostore/common/httpd"
)

// ErrAlarm means that the broker is low on memory or disk. It then delivers messages but accepts
// none. Returned errors wrap ErrAlarm.
var ErrAlarm = errors.New("broker alarm")

// alarmError contains the broker's reason for the alarm.
type alarmError struct{ reason string }

func (e alarmError) Error() string {
	return "the message broker accepts no messages because of an alarm: " + e.reason
}

// Unwrap makes the error a 503 with its own text, and lets it match ErrUnreachable and ErrAlarm.
func (e alarmError) Unwrap() []error {
	return []error{httpd.Unavailable("%v", e.Error()), ErrUnreachable, ErrAlarm}
}

// watchAlarm starts a goroutine that records whether the broker accepts messages.
func (s *session) watchAlarm(log *slog.Logger) {
	changes := s.conn.NotifyBlocked(make(chan amqp.Blocking, 1))

	s.workers.Go(func() {
		for change := range changes { // closed with the connection
			if change.Active {
				alarm := alarmError{reason: change.Reason}
				log.Warn(alarm.Error())
				s.setAlarm(alarm)
			} else {
				log.Info("the broker accepts messages again")
				s.setAlarm(nil)
			}
		}

		// The library does not report a lost connection to our AMQP channel while a write is
		// blocked, and during an alarm no deadline would end that write.
		_ = s.socket.Close()
	})
}

// setAlarm starts or, with nil, ends an alarm. It also restarts the time since which we have missed
// no message, because other clients could not send during the alarm.
func (s *session) setAlarm(alarm error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.since = time.Now()
	s.alarm = alarm
}

// state returns the time since which we have missed no message, and an alarmError while the broker
// accepts no messages.
func (s *session) state() (since time.Time, alarm error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.since, s.alarm
}
