// Package locate tells API services which objects this data service holds.
package locate

import (
	"context"
	"encoding/json"
	"log/slog"
	"time"

	"gostore/common/names"
	"gostore/common/rabbitmq"
)

// exchange is the RabbitMQ exchange that receives the requests of API services. The body of a
// message is a name.
const exchange = "dataServers"

// timeout is how long an API service waits for a reply.
const timeout = time.Second

// answer is sent even if the object is not here. Once every data service has said no, the API
// service knows that the object does not exist, and need not wait for a timeout.
type answer struct {
	Address string `json:"address"`
	Found   bool   `json:"found"`
}

// Holder knows which files exist.
type Holder interface {
	Has(file string) (bool, error)
}

// Answer replies to every request on the exchange while broker runs.
func Answer(broker *rabbitmq.Client, address string, holder Holder, log *slog.Logger) {
	broker.Subscribe(exchange, func(ctx context.Context, request rabbitmq.Message) {
		if err := reply(ctx, broker, request, address, holder); err != nil {
			log.WarnContext(ctx, "cannot tell an API service whether an object is here", "error", err)
		}
	})
}

// reply sends the answer to one request.
func reply(ctx context.Context, broker *rabbitmq.Client, request rabbitmq.Message, address string,
	holder Holder) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	body, err := answerFor(address, string(request.Body), holder)
	if err != nil {
		return err
	}
	return broker.Reply(ctx, request, body)
}

// answerFor returns the JSON in which the data service at address says whether it holds the object
// called name.
func answerFor(address, name string, holder Holder) ([]byte, error) {
	file, err := names.File(name)
	if err != nil {
		return json.Marshal(answer{Address: address, Found: false}) // no file can have that name
	}

	found, err := holder.Has(file)
	if err != nil {
		return nil, err
	}

	return json.Marshal(answer{Address: address, Found: found})
}
