package notice

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/rabbitmq"
	"gostore/common/service"
)

type fakeBroker struct {
	handle func(context.Context, rabbitmq.Message)
}

func (b *fakeBroker) Subscribe(_ string, handle func(context.Context, rabbitmq.Message)) {
	b.handle = handle
}

func (b *fakeBroker) Notify(ctx context.Context, _ string, body []byte) (<-chan rabbitmq.Message, error) {
	b.handle(ctx, rabbitmq.Message{Body: body, Store: "ours"})
	return nil, nil
}

// TestWarning checks that running programs begin to warn 30 days ahead, and that a restart ends it.
func TestWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broker := &fakeBroker{}
		board := NewBoard(broker)
		certs := service.TLS{Expiries: []service.Expiry{
			{Setting: "TLS_CERT", Subject: "CN=host", Time: time.Now().AddDate(1, 0, 0)},
			{Setting: "TLS_CA", Subject: "CN=ca", Time: time.Now().Add(30*24*time.Hour + time.Minute)},
		}}

		programs := service.NewGroup(t.Context())
		defer programs.Stop()
		programs.Go(Sender{Broker: broker, Address: "host:2", Certificates: certs.Expiries}.Run)
		programs.Go(Sender{Broker: broker, Address: "host:1", Certificates: certs.Expiries}.Run)

		time.Sleep(59 * time.Second) // fake time
		require.Empty(t, board.Warnings())

		time.Sleep(10 * time.Second)
		want := `the certificate "CN=ca" in TLS_CA expires at 2000-01-31T00:01:00Z: ` +
			"renew it, and restart host:1, host:2"
		require.Equal(t, []string{want}, board.Warnings())

		programs.Stop()
		time.Sleep(lifetime + interval)
		require.Empty(t, board.Warnings())
	})
}

// TestOtherMessages checks that heartbeats and malformed messages are not warnings.
func TestOtherMessages(t *testing.T) {
	board := NewBoard(&fakeBroker{})
	for _, message := range []rabbitmq.Message{
		{Store: "ours", Body: []byte(`{"process":"p","address":"host:1"}`)},
		{Store: "ours", Body: []byte(`{"warning":"text","address":1}`)},
		{Store: "ours", Body: fmt.Appendf(nil, `{"warning":%q}`, strings.Repeat("x", maxMessage))},
		{Body: []byte(`{"warning":"of no store","address":"host:1"}`)},
	} {
		board.hear(t.Context(), message)
	}
	require.Empty(t, board.Warnings())
}
