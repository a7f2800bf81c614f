package watch

import (
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/coder/websocket"
	"github.com/coder/websocket/wsjson"
)

// interval is the time between two updates of the page.
const interval = 400 * time.Millisecond

// stream sends events to one open page. All its resources live as long as the socket.
type stream struct {
	page     *Page
	socket   *websocket.Conn
	client   *http.Client
	logs     []*logFile
	traffic  traffic
	messages *messages // nil without a broker
	disks    disks
	objects  objects
	uploads  uploads
	upkeep   maintenance
	s3       s3
	labs     labs
	request  lastRequest
	last     state // the last state sent
}

// stream sends events to a socket until ctx is done or the tab is closed.
func (p *Page) stream(ctx context.Context, socket *websocket.Conn) {
	client := &http.Client{Transport: &http.Transport{}, Timeout: time.Second}
	defer client.CloseIdleConnections()
	s := &stream{page: p, socket: socket, client: client, disks: disks{}, request: lastRequest{opened: time.Now()}}

	var background sync.WaitGroup
	defer background.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	if p.has.Broker {
		s.messages = newMessages(p.cfg.Cluster)
		background.Go(func() { s.messages.broker.Run(ctx) })
	}
	background.Go(func() { s.traffic.run(ctx, client, counted(p.cfg.Cluster)) })
	background.Go(func() { repeat(ctx, s.pulse) })
	repeat(ctx, s.send)
}

// repeat calls send once per interval, until it fails or ctx is done.
func repeat(ctx context.Context, send func(context.Context) error) {
	tick := time.NewTicker(interval)
	defer tick.Stop()

	for send(ctx) == nil {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// pulse tells the page that this program still responds. The state cannot do that, because send may wait several
// seconds for a service.
func (s *stream) pulse(context.Context) error {
	return s.event("pulse", nil)
}

// send sends the current state of the store. An error means that the page was closed.
func (s *stream) send(ctx context.Context) error {
	lines := s.readLogs()
	if s.last.Lost {
		s.objects.lose()
	} else if s.objects.due(lines) {
		s.objects.list(ctx, s)
	}
	if len(lines) > 0 {
		skipped := max(0, len(lines)-maxLines)
		if err := s.event("requests", batch[line]{lines[skipped:], skipped}); err != nil {
			return err
		}
	}
	if s.messages != nil {
		heard := s.messages.take()
		if err := s.event("messages", heard); err != nil {
			return err
		}
		lines = append(lines, questions(heard.Items)...)
	}
	if err := s.sendStory(lines); err != nil {
		return err
	}
	if err := s.sendChanges(ctx); err != nil {
		return err
	}
	s.last = s.state(ctx)
	if err := ctx.Err(); err != nil {
		return err // the checks were canceled, so healthy services would look broken
	}
	return s.event("state", s.last)
}

// sendChanges sends the lists that have changed.
func (s *stream) sendChanges(ctx context.Context) error {
	if changed := s.labs.changed(s.page); changed != nil {
		if err := s.event("labs", changed); err != nil {
			return err
		}
	}
	if changed := s.objects.changed(); changed != nil {
		if err := s.event("objects", changed); err != nil {
			return err
		}
	}
	if s.page.has.Uploads {
		if changed := s.uploads.changed(ctx, s); changed != nil {
			if err := s.event("uploads", changed); err != nil {
				return err
			}
		}
	}
	if s.page.has.S3 {
		if changed := s.s3.changed(ctx, s); changed != nil {
			if err := s.event("s3", changed); err != nil {
				return err
			}
		}
	}
	if !s.page.has.Maintenance {
		return nil
	}
	if changed := s.upkeep.changed(ctx, s); changed != nil {
		return s.event("maintenance", changed)
	}
	return nil
}

// batch holds what happened since the last event, or as much of it as a reader can follow.
type batch[T any] struct {
	Items   []T `json:"items"`
	Skipped int `json:"skipped"`
}

// event is one message on the socket. assets/main.js chooses a handler by its name.
type event struct {
	Name  string `json:"name"`
	Value any    `json:"value"`
}

func (s *stream) event(name string, value any) error {
	// No context is needed: the socket is closed when the stream's context is done, which ends a write.
	return wsjson.Write(context.Background(), s.socket, event{name, value})
}
