package rabbitmq

import "github.com/streadway/amqp"

// Greet makes the client broadcast an empty message on exchange whenever it connects. Its
// subscriptions are in place by then. A client greets only one exchange. Call Greet before Run.
func (c *Client) Greet(exchange string) { c.greetExchange = c.prefix + exchange }

// Retried reports whether the client has ever lost its connection, or failed to connect.
func (c *Client) Retried() bool { return c.retried.Load() }

// greet sends an empty message to an exchange, unless that is "". It is the last step of
// connecting, because the broker may respond with an alarm.
func (s *session) greet(exchange string) error {
	if exchange == "" {
		return nil
	}

	message := amqp.Publishing{Headers: amqp.Table{senderHeader: s.replyTo}}
	return s.sendOne(publication{exchange: exchange, message: message})
}
