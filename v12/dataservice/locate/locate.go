// Package locate tells API services which objects this data service holds.
package locate

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"time"

	"gostore/chapter12/rs"
	"gostore/common/hash"
	"gostore/common/httpd"
	"gostore/common/names"
	"gostore/common/rabbitmq"
)

// exchange receives the requests of API services. The body of a message is a name.
const exchange = "dataServers"

// timeout is how long an API service waits for a reply.
const timeout = time.Second

// answer is sent even if the object is not here. Once every data service has said no, the API service knows that
// the object does not exist, and need not wait for a timeout.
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
	broker.Subscribe(exchange, func(ctx context.Context, question rabbitmq.Message) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		body, err := answerFor(address, string(question.Body), holder)
		if err == nil {
			err = broker.Reply(ctx, question, body)
		}
		if err != nil {
			log.WarnContext(ctx, "cannot tell an API service whether an object is here", "error", err)
		}
	})
}

// Handler handles GET /locate/NAME with the same reply. API services use it while the broker is in an alarm.
func Handler(address string, holder Holder) http.Handler {
	return httpd.Methods{http.MethodGet: func(w http.ResponseWriter, r *http.Request) error {
		name, err := names.FromPath(r.URL.EscapedPath())
		if err != nil {
			return err
		}
		body, err := answerFor(address, name, holder)
		if err != nil {
			return err
		}
		_, err = w.Write(body)
		return err
	}}
}

func answerFor(address, name string, holder Holder) ([]byte, error) {
	blob, err := hash.ParseHex(name)
	if err != nil {
		return nil, err
	}
	shards := []int{}
	for shard := range rs.Shards {
		found, err := holder.Has(rs.Name(blob, shard))
		if err != nil {
			return nil, err
		}
		if found {
			shards = append(shards, shard)
		}
	}
	return json.Marshal(answer{address, shards})
}
