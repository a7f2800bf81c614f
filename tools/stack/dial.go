package stack

import (
	"errors"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"gostore/common/service"
)

// dialBroker connects to the first node that works, in a list like RABBITMQ_SERVER. If none does, it
// returns the error of the last one.
func dialBroker(urls string) (*amqp.Connection, error) {
	list, err := service.SplitList(urls)
	if err != nil {
		return nil, err
	}

	lastErr := errors.New("the list of URLs is empty")
	for _, url := range list {
		conn, err := amqp.DialConfig(url, amqp.Config{Dial: amqp.DefaultDial(5 * time.Second)})
		if err == nil {
			return conn, nil
		}
		lastErr = err
	}
	return nil, lastErr
}
