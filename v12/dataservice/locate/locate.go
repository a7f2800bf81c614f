// Package locate tells API services which objects this data service holds.
package locate

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"time"

	"gostore/chapter12/rs"
	"gostore/common/files"
	"gostore/common/hash"
	"gostore/common/httpd"
	"gostore/common/names"
	"gostore/common/rabbitmq"
)

// exchange is the RabbitMQ exchange that receives the requests of API services. The body of a
// message is a hash in hex.
const exchange = "dataServers"

// timeout is how long an API service waits for a reply.
const timeout = time.Second

// answer is sent even if the object is not here. Once every data service has said no, the API
// service knows that the object does not exist, and need not wait for a timeout.
type answer struct {
	Address string `json:"address"`
	Shards  []int  `json:"shards"`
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

// answerFor returns the JSON in which the data service at address says which shards of a blob it
// holds.
func answerFor(address, hexHash string, holder Holder) ([]byte, error) {
	blobHash, err := hash.ParseHex(hexHash)
	if err != nil {
		return nil, err
	}

	shards := []int{} // nil would be null in JSON
	for shard := range rs.Shards {
		found, err := holder.Has(rs.Name(blobHash, shard))
		if errors.Is(err, files.ErrUnreadable) {
			break // this may last for days, and without an answer each request would time out
		}
		if err != nil {
			return nil, err
		}
		if found {
			shards = append(shards, shard)
		}
	}

	return json.Marshal(answer{Address: address, Shards: shards})
}

// Handler handles GET /locate/HASH with the same reply as Answer. It lets maintenance and API
// services ask one data service directly, even while the broker accepts no messages.
func Handler(address string, holder Holder) http.Handler {
	get := func(w http.ResponseWriter, r *http.Request) error {
		hexHash, err := names.FromPath(r.URL.EscapedPath())
		if err != nil {
			return err
		}

		body, err := answerFor(address, hexHash, holder)
		if err != nil {
			return err
		}

		_, err = w.Write(body)
		return err
	}
	return httpd.Methods{http.MethodGet: get}
}
