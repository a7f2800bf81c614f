package watch

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"time"
)

// interval is the time between two updates of the page.
const interval = 400 * time.Millisecond

// stream sends server-sent events to one open page. All its resources live as long as the request.
type stream struct {
	page     *Page
	w        http.ResponseWriter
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

// events serves a stream until the page is closed.
func (p *Page) events(w http.ResponseWriter, r *http.Request) {
	client := &http.Client{Transport: &http.Transport{}, Timeout: time.Second}
	defer client.CloseIdleConnections()
	s := &stream{page: p, w: w, client: client, disks: disks{}, request: lastRequest{opened: time.Now()}}
	var background sync.WaitGroup
	defer background.Wait()
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	if p.has.Broker {
		s.messages = newMessages(p.cfg.Cluster)
		background.Go(func() { s.messages.broker.Run(ctx) })
	}
	background.Go(func() { s.traffic.run(ctx, client, counted(p.cfg.Cluster)) })
	w.Header().Set("Content-Type", "text/event-stream")
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for s.send(ctx) == nil {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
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
	if err := s.event("state", s.last); err != nil {
		return err
	}
	return http.NewResponseController(s.w).Flush()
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

func (s *stream) event(name string, value any) error {
	data, err := json.Marshal(value)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(s.w, "event: %s\ndata: %s\n\n", name, data)
	return err
}
