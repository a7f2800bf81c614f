package rabbitmq

import (
	"context"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"gostore/common/embedded/broker"
	"gostore/common/metrics"
	"gostore/common/rabbitmq"
	"gostore/tools/bubble"
	"gostore/tools/memnet"
)

// longSilence ends when the pauses between binds are longest, and the next bind is far away.
const longSilence = 10*time.Minute + 25*time.Second

// simulation is a broker and its clients in simulated time.
type simulation struct {
	t      *testing.T
	host   *memnet.Host
	broker *broker.Broker
}

func simulate(t *testing.T, test func(t *testing.T, s *simulation)) {
	bubble.Run(t, func(t *testing.T) {
		network := memnet.New()
		host := network.NewHost()
		t.Cleanup(host.Close)

		listener, err := host.Listen("tcp", network.NewAddress())
		require.NoError(t, err)
		b := broker.Serve(listener)
		t.Cleanup(func() { require.NoError(t, b.Close()) })

		test(t, &simulation{t: t, host: host, broker: b})
	})
}

// tappedClient is a client whose calls to the broker are counted.
type tappedClient struct {
	*rabbitmq.Client
	binds     atomic.Int64
	publishes atomic.Int64
	heard     atomic.Int64 // messages on the exchange "beats"
	hangBinds atomic.Bool
}

// tap is the connection of a tappedClient. The library writes one frame at a time.
type tap struct {
	net.Conn
	client *tappedClient
}

func (c tap) Write(frame []byte) (int, error) {
	if isMethod(frame, 60, 40) {
		c.client.publishes.Add(1)
	}
	if isMethod(frame, 50, 20) {
		c.client.binds.Add(1)
		if c.client.hangBinds.Load() {
			return len(frame), nil
		}
	}
	return c.Conn.Write(frame)
}

// start runs a client until the end of the test.
func (s *simulation) start(setUp func(c *tappedClient)) *tappedClient {
	client, err := rabbitmq.New(s.broker.URL(), "", nil, metrics.New(), slog.New(slog.DiscardHandler))
	require.NoError(s.t, err)

	c := &tappedClient{Client: client}
	c.Network.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := s.host.Dial(ctx, network, address)
		return tap{Conn: conn, client: c}, err
	}
	setUp(c)

	awaitUp(s.t, runUntilEnd(s.t, client))
	return c
}

// startAPIService starts a client that listens to heartbeats.
func (s *simulation) startAPIService() *tappedClient {
	return s.start(func(c *tappedClient) {
		c.Subscribe("beats", func(context.Context, rabbitmq.Message) { c.heard.Add(1) })
	})
}

// startDataService starts a client that replies to requests, and sends heartbeats until stop is called.
func (s *simulation) startDataService() (c *tappedClient, stop func()) {
	c = s.start(func(c *tappedClient) { echo(s.t, "a")(c.Client) })

	ctx, stop := context.WithCancel(s.t.Context())
	var beating sync.WaitGroup
	s.t.Cleanup(beating.Wait)
	beating.Go(func() {
		for ctx.Err() == nil {
			_ = c.Broadcast(ctx, "beats", []byte("alive")) // the next one may work
			select {
			case <-ctx.Done():
			case <-time.After(time.Second):
			}
		}
	})
	return c, stop
}

// channel returns a channel of a connection that does not use our package.
func (s *simulation) channel() *amqp.Channel {
	dial := func(network, address string) (net.Conn, error) { return s.host.Dial(s.t.Context(), network, address) }
	conn, err := amqp.DialConfig(s.broker.URL(), amqp.Config{Dial: dial})
	require.NoError(s.t, err)
	s.t.Cleanup(func() { require.NoError(s.t, conn.Close()) })

	channel, err := conn.Channel()
	require.NoError(s.t, err)
	return channel
}

// loseBindings deletes an exchange and declares it again, so that no client gets an error.
func (s *simulation) loseBindings(exchange string) {
	channel := s.channel()
	require.NoError(s.t, channel.ExchangeDelete(exchange, false, false))
	require.NoError(s.t, channel.ExchangeDeclare(exchange, "fanout", false, false, false, false, nil))
}

// isAnswered reports whether a request gets a reply within half a second.
func isAnswered(t *testing.T, asker *tappedClient) bool {
	ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
	defer cancel()

	answers, err := asker.Request(ctx, "ask", nil)
	require.NoError(t, err)
	select {
	case <-answers:
		return true
	case <-ctx.Done():
		return false
	}
}

// TestClientsAtRest fails if idle clients make the broker write to its disk more than once a minute.
func TestClientsAtRest(t *testing.T) {
	simulate(t, func(t *testing.T, s *simulation) {
		api := s.startAPIService()
		data, _ := s.startDataService()
		time.Sleep(2*time.Minute + time.Second/2)

		data.binds.Store(0)
		data.publishes.Store(0)
		time.Sleep(time.Hour)

		require.EqualValues(t, 1, api.binds.Load(), "only when it connects")
		require.Zero(t, api.publishes.Load())
		require.EqualValues(t, 60, data.binds.Load())
		require.EqualValues(t, 3600, data.publishes.Load(), "only heartbeats")
	})
}

// TestNoNeedlessReminder fails if a data service binds although it has replied, or need not reply.
func TestNoNeedlessReminder(t *testing.T) {
	simulate(t, func(t *testing.T, s *simulation) {
		api := s.startAPIService()
		data, _ := s.startDataService()

		for range 10 {
			require.True(t, isAnswered(t, api))
			_, err := api.Notify(t.Context(), "other", nil)
			require.NoError(t, err)
			time.Sleep(time.Second)
		}
		for range 3 { // no reply follows these
			require.NoError(t, s.channel().PublishWithContext(t.Context(), "ask", "", false, false, amqp.Publishing{}))
			_, err := api.Notify(t.Context(), "other", nil)
			require.NoError(t, err)
			time.Sleep(time.Second)
		}
		require.EqualValues(t, 1, data.binds.Load(), "only when it connects")
	})
}

// TestLostRequestsAfterSilence fails if a data service without its binding stays deaf.
func TestLostRequestsAfterSilence(t *testing.T) {
	simulate(t, func(t *testing.T, s *simulation) {
		api := s.startAPIService()
		s.startDataService()
		time.Sleep(longSilence)

		s.loseBindings("ask")
		require.False(t, isAnswered(t, api))
		time.Sleep(time.Second + time.Millisecond)
		require.True(t, isAnswered(t, api))
	})
}

// TestLostHeartbeats fails if an API service without its binding would take data services for dead.
func TestLostHeartbeats(t *testing.T) {
	simulate(t, func(t *testing.T, s *simulation) {
		api := s.startAPIService()
		s.startDataService()
		time.Sleep(longSilence + time.Second/2)

		s.loseBindings("beats")
		api.heard.Store(0)
		time.Sleep(2 * time.Second)
		require.EqualValues(t, 1, api.heard.Load())
	})
}

// TestFirstHeartbeatAfterSilence loses the binding while no data service runs. The first one must be heard soon.
func TestFirstHeartbeatAfterSilence(t *testing.T) {
	simulate(t, func(t *testing.T, s *simulation) {
		api := s.startAPIService()
		time.Sleep(longSilence)

		s.loseBindings("beats")
		s.startDataService()
		time.Sleep(2500 * time.Millisecond)
		require.NotZero(t, api.heard.Load())
	})
}

// TestLostNotices fails if heartbeats on one exchange hide a lost binding to another.
func TestLostNotices(t *testing.T) {
	simulate(t, func(t *testing.T, s *simulation) {
		api := s.startAPIService()
		s.startDataService()
		time.Sleep(longSilence)
		require.True(t, isAnswered(t, api))

		s.loseBindings("ask")
		time.Sleep(1500 * time.Millisecond)
		require.True(t, isAnswered(t, api))
	})
}

// TestSlowBind lets the bind hang that should bring the heartbeats back. If the client claimed to be listening
// meanwhile, its list of data services would shrink, and objects would look missing.
func TestSlowBind(t *testing.T) {
	simulate(t, func(t *testing.T, s *simulation) {
		api := s.startAPIService()
		s.startDataService()
		time.Sleep(longSilence + time.Second/2)

		api.hangBinds.Store(true)
		s.loseBindings("beats")
		time.Sleep(2 * time.Second)
		for range 8 {
			since, err := api.ListeningSince()
			require.NoError(t, err)
			require.Zero(t, time.Since(since))
			time.Sleep(time.Second)
		}
	})
}

// TestCutOffNode stops some heartbeats and lets binds hang, as on a node that is cut off from its cluster. The client
// must leave that node.
func TestCutOffNode(t *testing.T) {
	simulate(t, func(t *testing.T, s *simulation) {
		api := s.startAPIService()
		s.startDataService()
		_, stop := s.startDataService()
		time.Sleep(longSilence)

		api.hangBinds.Store(true)
		stop()
		time.Sleep(callTimeout + 4*time.Second)
		require.True(t, api.Retried())
	})
}

// TestAlarmAfterSilence fails if a client that only listens does not learn of an alarm.
func TestAlarmAfterSilence(t *testing.T) {
	simulate(t, func(t *testing.T, s *simulation) {
		api := s.startAPIService()
		data, _ := s.startDataService()
		time.Sleep(longSilence + time.Second/2)

		s.broker.SetAlarm(true)
		time.Sleep(time.Second)
		require.ErrorIs(t, api.Ready(), rabbitmq.ErrAlarm)
		require.ErrorIs(t, data.Ready(), rabbitmq.ErrAlarm)

		s.broker.SetAlarm(false)
		time.Sleep(time.Second)
		require.True(t, isAnswered(t, api))
	})
}

// TestForgedReminders fails if a stranger can make a client bind as often as it likes.
func TestForgedReminders(t *testing.T) {
	simulate(t, func(t *testing.T, s *simulation) {
		channel := s.channel()
		sender := make(chan string, 10)
		s.start(func(c *tappedClient) {
			c.Subscribe("beats", func(_ context.Context, beat rabbitmq.Message) { sender <- beat.Sender })
		})
		data, _ := s.startDataService()
		queue := <-sender

		for range 100 {
			reminder := amqp.Publishing{CorrelationId: "bind-again"}
			require.NoError(t, channel.PublishWithContext(t.Context(), "", queue, false, false, reminder))
			time.Sleep(time.Millisecond)
		}
		require.EqualValues(t, 2, data.binds.Load(), "when it connects, and for the first reminder")
	})
}

// TestSender fails if a receiver cannot tell that a sender has reconnected, or drops a message of release 1.2.
func TestSender(t *testing.T) {
	simulate(t, func(t *testing.T, s *simulation) {
		senders := make(chan string, 1)
		c := s.start(func(c *tappedClient) {
			c.Subscribe("ask", func(_ context.Context, message rabbitmq.Message) { senders <- message.Sender })
		})

		require.NoError(t, c.Broadcast(t.Context(), "ask", nil))
		first := <-senders
		require.NotEmpty(t, first)

		s.broker.DropConnections()
		time.Sleep(time.Second)
		require.NoError(t, c.Broadcast(t.Context(), "ask", nil))
		require.NotContains(t, []string{first, ""}, <-senders)

		require.NoError(t, s.channel().PublishWithContext(t.Context(), "ask", "", false, false, amqp.Publishing{}))
		require.Empty(t, <-senders)
	})
}
