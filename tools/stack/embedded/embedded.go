// Package embedded runs small servers in this process, in place of RabbitMQ and Elasticsearch.
package embedded

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync"

	"gostore/common/embedded/broker"
	"gostore/common/embedded/elastic"
	"gostore/common/service"
	"gostore/tools/stack"
)

// Options describe the servers to run.
type Options struct {
	Dir                  string // for Elasticsearch's data, which the next Start finds
	WithoutElasticsearch bool
	Network              service.Network // empty for the real one
}

type servers struct {
	network  service.Network
	urls     stack.URLs
	versions string
	address  string // of the broker; it survives restarts
	data     string // directory of Elasticsearch; empty if there is none
	listens  string // address of Elasticsearch; it survives restarts

	mu      sync.Mutex
	broker  *broker.Broker  // nil while it is stopped
	elastic *elastic.Server // nil while it is stopped, or if there is none
}

// Start starts the servers on free loopback ports.
func Start(ctx context.Context, opts Options) (stack.Servers, error) {
	const freePort = "127.0.0.1:0"
	s := &servers{network: opts.Network, address: freePort, listens: freePort}

	if err := s.StartBroker(ctx); err != nil {
		return nil, err
	}
	s.address = s.broker.Addr()
	s.urls.RabbitMQ = s.broker.URL()

	if !opts.WithoutElasticsearch {
		s.data = filepath.Join(opts.Dir, "elasticsearch")
		if err := s.StartElasticsearch(ctx); err != nil {
			return nil, errors.Join(err, s.Close(ctx))
		}
		s.listens = s.elastic.Addr()
		s.urls.Elasticsearch = s.elastic.URL()
	}

	versions, err := stack.Client{Network: s.network}.AskVersions(ctx, s.urls)
	if err != nil {
		return nil, errors.Join(err, s.Close(ctx))
	}
	s.versions = versions
	return s, nil
}

func (s *servers) URLs() stack.URLs { return s.urls }
func (s *servers) Versions() string { return s.versions }

func (s *servers) StopBroker(context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.broker == nil {
		return nil
	}
	stopped := s.broker
	s.broker = nil
	return stopped.Close()
}

func (s *servers) StartBroker(context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.broker != nil {
		return nil
	}

	listener, err := s.network.ListenTCP(s.address)
	if err != nil {
		return fmt.Errorf("broker: %w", err)
	}
	s.broker = broker.Serve(listener)
	return nil
}

func (s *servers) StopElasticsearch(context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.data == "" {
		return stack.ErrUnsupported
	}
	return s.closeElastic()
}

// closeElastic must be called with s.mu locked.
func (s *servers) closeElastic() error {
	if s.elastic == nil {
		return nil
	}
	stopped := s.elastic
	s.elastic = nil
	return stopped.Close()
}

func (s *servers) StartElasticsearch(context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.data == "" {
		return stack.ErrUnsupported
	}
	if s.elastic != nil {
		return nil
	}

	listener, err := s.network.ListenTCP(s.listens)
	if err != nil {
		return fmt.Errorf("elastic: %w", err)
	}
	s.elastic, err = elastic.Serve(listener, s.data)
	return err
}

func (s *servers) DropConnections(context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.broker != nil {
		s.broker.DropConnections()
	}
	return nil
}

func (s *servers) BeginAlarm(context.Context) error { return s.setAlarm(true) }
func (s *servers) EndAlarm(context.Context) error   { return s.setAlarm(false) }

func (s *servers) setAlarm(on bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.broker != nil {
		s.broker.SetAlarm(on)
	}
	return nil
}

func (s *servers) Counts(context.Context) (stack.Counts, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.broker == nil {
		return stack.Counts{}, nil
	}
	return stack.Counts(s.broker.Counts()), nil
}

func (s *servers) Close(ctx context.Context) error {
	err := s.StopBroker(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	return errors.Join(err, s.closeElastic())
}
