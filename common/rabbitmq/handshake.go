package rabbitmq

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/streadway/amqp"
)

// loginTimeout limits the whole handshake. RabbitMQ refuses a password by closing the socket after
// 3 s of silence. If we gave up earlier, we could not tell that from a broker that hangs.
const loginTimeout = dialTimeout + 3*time.Second

// handshake calls dial. It gives up when ctx is done, after loginTimeout, or after dialTimeout if
// the broker has sent nothing.
func handshake(ctx context.Context, socket net.Conn, url string, secure *tls.Config) (*amqp.Connection, error) {
	errSlow := fmt.Errorf("%v has not completed the login in %v", socket.RemoteAddr(), loginTimeout)
	ctx, cancel := context.WithTimeoutCause(ctx, loginTimeout, errSlow)
	defer cancel()

	errSilent := fmt.Errorf("%v has not responded for %v", socket.RemoteAddr(), dialTimeout)
	ctx, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	ifSilent := time.AfterFunc(dialTimeout, func() { giveUp(errSilent) })
	defer ifSilent.Stop()

	// The library would extend a deadline of the socket with every frame that it receives.
	stop := context.AfterFunc(ctx, func() { _ = socket.Close() })

	conn, err := dial(&watchedSocket{Conn: socket, timer: ifSilent}, url, secure)

	inTime := stop()
	if !inTime {
		return nil, context.Cause(ctx) // err would blame the password for the closed socket
	}
	if err != nil {
		return nil, explainRefusal(err)
	}
	return conn, nil
}

// explainRefusal adds what to check, if err means that the broker has refused the login.
func explainRefusal(err error) error {
	switch {
	case errors.Is(err, amqp.ErrCredentials):
		return fmt.Errorf("%w: check user and password in RABBITMQ_SERVER", err)
	case errors.Is(err, amqp.ErrVhost):
		return fmt.Errorf("%w: check that the vhost exists, and that the user has permissions for it", err)
	default:
		return err
	}
}

// watchedSocket stops a timer when the first Read returns.
type watchedSocket struct {
	net.Conn
	timer *time.Timer
	once  sync.Once
}

func (s *watchedSocket) Read(p []byte) (int, error) {
	n, err := s.Conn.Read(p)
	s.once.Do(func() { s.timer.Stop() })
	return n, err
}
