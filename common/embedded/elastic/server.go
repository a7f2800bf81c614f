// Package elastic is a small Elasticsearch 7.17 for machines that have none. It handles the requests of go-store
// and its tests like the real server, and refuses all others with 400 and an explanation. Package
// tools/stack/conformance compares the two.
//
// An index numbers its writes. A search sees the first n of them, and a refresh raises n. A write that a later one
// has replaced stays until no search can see it. Searches find documents by name, by the blobs that they name, or by
// the time of their removal. They sort by name and version, or by upload and number. The journal reads them by
// sequence number.
//
// A shard is the part of an index whose IDs have certain hashes. Unlike real shards, they share one sequence.
//
// There is one node. Its documents and their order are in one file of bbolt, which it verifies at the start, and syncs
// before it responds to a write. Only the definitions of indices are kept in memory.
//
// Reading order: routes.go, documents.go, commit.go and tables.go for a write; snapshot.go, query.go, search.go and
// entries.go for a search; then definitions.go (indices and templates), catalog.go and file.go. damage.go and pages.go
// check the file at the start, and failure.go afterwards.
// unsorted.go and scroll.go have the searches for references of chapter 12.
package elastic

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"sync"
	"time"
)

// Server is a running server. Its methods may be called concurrently.
type Server struct {
	listener net.Listener
	http     *http.Server
	store    *store
	lock     *os.File       // of the directory
	running  sync.WaitGroup // the accept loop
	handling sync.RWMutex   // read-locked by each request
}

// Listen starts a server on a TCP address (host:port; port 0 for any free port) with its data in dir. It creates dir if
// necessary. Only one server can use dir at a time. The caller must Close the server.
func Listen(addr, dir string) (*Server, error) {
	listener, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("elastic: %w", err)
	}
	return Serve(listener, dir)
}

// Serve is like Listen, on a listener. If it fails, it closes the listener, otherwise Close does.
func Serve(listener net.Listener, dir string) (*Server, error) {
	lock, err := lockDir(dir)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("elastic: %w", err), listener.Close())
	}
	store, err := openStore(dir)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("elastic: %w", err), listener.Close(), lock.Close())
	}
	s := &Server{listener: listener, lock: lock, store: store}

	// The timeout also closes connections that were never used. It is longer than the services keep
	// one, because a request that is sent just then fails.
	s.http = &http.Server{Handler: s.routes(), ReadHeaderTimeout: time.Minute}
	s.running.Go(func() { _ = s.http.Serve(listener) }) // it returns when the listener is closed
	return s, nil
}

// Addr returns the address that the server listens on, host:port.
func (s *Server) Addr() string { return s.listener.Addr().String() }

// URL returns the address as http://host:port.
func (s *Server) URL() string { return "http://" + s.Addr() }

// Close cuts all connections. When it returns, all requests have ended, the port is free, and another server can
// open the data. A write that got no response may or may not have taken effect.
//
// If damage has broken bbolt, Close returns that error without waiting, because requests may never end.
func (s *Server) Close() error {
	err := s.http.Close()
	s.running.Wait()

	closed := make(chan error, 1)
	go func() { closed <- s.closeFiles() }()

	select {
	case closeErr := <-closed:
		return errors.Join(err, closeErr)
	case <-s.store.condition.broken:
		return errors.Join(err, s.store.condition.err())
	}
}

func (s *Server) closeFiles() error {
	s.handling.Lock()
	defer s.handling.Unlock()

	var spareErr error
	if s.store.spare != nil {
		spareErr = s.store.spare.file.Close()
	}
	return errors.Join(spareErr, s.store.db.Close(), s.lock.Close())
}
