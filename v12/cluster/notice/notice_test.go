package notice

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/cluster/clock"
	"gostore/chapter12/cluster/placement"
	"gostore/common/rabbitmq"
	"gostore/common/service"
)

type fakeBroker struct {
	handle func(context.Context, rabbitmq.Message)
}

// dataServices has three data services, whose clocks are all behind ours by lag.
type dataServices struct {
	lag atomic.Int64
}

func (d *dataServices) Live() ([]string, error) { return []string{"a", "b", "c"}, nil }
func (d *dataServices) Map() *placement.Map     { return placement.NewMap(nil) }

func (d *dataServices) date(context.Context, string) (time.Time, time.Duration, error) {
	return time.Now().Add(-time.Duration(d.lag.Load())), 0, nil
}

// startWatcher returns a watcher that runs until the test ends.
func (d *dataServices) startWatcher(t *testing.T) *clock.Watcher {
	watcher := clock.NewWatcher(d, d.date, slog.New(slog.DiscardHandler))
	go watcher.Run(t.Context())
	return watcher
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

// TestWrongClock fails if maintenance hears of a wrong clock only a minute after the program has
// found it, or keeps reporting it after its correction.
func TestWrongClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broker := &fakeBroker{}
		board := NewBoard(broker)
		var others dataServices
		watcher := others.startWatcher(t)
		go Sender{Broker: broker, Program: "API service", Address: "host:1", Clock: watcher}.Run(t.Context())

		time.Sleep(10 * time.Second)
		require.Empty(t, board.WrongClocks())

		others.lag.Store(int64(24 * time.Hour))
		require.Error(t, watcher.Check())
		for range 20 {
			synctest.Wait()
			want := map[string]clock.Offset{"API service host:1": clock.Offset(24 * time.Hour)}
			require.Equal(t, want, board.WrongClocks())
			time.Sleep(interval)
		}
		require.Empty(t, board.Warnings())

		others.lag.Store(0)
		time.Sleep(2 * lifetime)
		require.Empty(t, board.WrongClocks())
	})
}

// TestMessages fails if the notices change their form, which needs a new format number.
func TestMessages(t *testing.T) {
	const (
		warning = `the certificate "CN=ca" in TLS_CA expires at 2000-01-01T00:00:00Z`

		ofCertificate = `{"address":"host:1",` +
			`"warning":"the certificate \"CN=ca\" in TLS_CA expires at 2000-01-01T00:00:00Z"}`
		ofClock = `{"program":"maintenance host:1","clockOffset":86400000000000}`
	)

	synctest.Test(t, func(t *testing.T) {
		var others dataServices
		others.lag.Store(int64(24 * time.Hour))
		watcher := others.startWatcher(t)
		watcher.Refresh(t.Context())

		var sent []string
		record := func(_ context.Context, message rabbitmq.Message) { sent = append(sent, string(message.Body)) }
		go Sender{
			Broker:       &fakeBroker{handle: record},
			Address:      "host:1",
			Certificates: []service.Expiry{{Setting: "TLS_CA", Subject: "CN=ca", Time: time.Now()}},
			Program:      "maintenance",
			Clock:        watcher,
		}.Run(t.Context())
		synctest.Wait()
		require.Equal(t, []string{ofCertificate, ofClock}, sent)

		board := NewBoard(&fakeBroker{})
		for _, body := range sent {
			board.hear(t.Context(), rabbitmq.Message{Store: "ours", Body: []byte(body)})
		}
		require.Equal(t, []string{warning + ": renew it, and restart host:1"}, board.Warnings())
		require.Equal(t, map[string]clock.Offset{"maintenance host:1": clock.Offset(24 * time.Hour)}, board.WrongClocks())
	})
}
