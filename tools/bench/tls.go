package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"net/url"
	"sync"

	"gostore/tools/certs"
)

// tlsProxy accepts TLS, and forwards the plain bytes to a store. So a client sends what it sends
// over TLS, and the encryption costs every store the same.
type tlsProxy struct {
	url string
	ca  string // file with the certificate that clients must trust

	listener net.Listener
	cancel   context.CancelFunc
	serving  sync.WaitGroup
}

// startTLSProxy starts a proxy for an HTTP endpoint, with new certificates in dir. The
// caller stops it.
func startTLSProxy(ctx context.Context, dir string, endpoint *url.URL) (*tlsProxy, error) {
	ca, err := certs.NewCA(dir, "ca")
	if err != nil {
		return nil, err
	}
	files, err := ca.Issue("proxy", func(*x509.Certificate) {})
	if err != nil {
		return nil, err
	}
	config, err := files.Config()
	if err != nil {
		return nil, err
	}

	listener, err := tls.Listen("tcp", "127.0.0.1:0", config)
	if err != nil {
		return nil, err
	}

	server := net.JoinHostPort(endpoint.Hostname(), cmp.Or(endpoint.Port(), "80"))
	ctx, cancel := context.WithCancel(ctx)
	p := &tlsProxy{url: "https://" + listener.Addr().String(), ca: files.CA, listener: listener, cancel: cancel}
	p.serving.Go(func() { p.accept(ctx, server) })
	return p, nil
}

// stop returns when all connections are closed.
func (p *tlsProxy) stop() {
	_ = p.listener.Close() // fails only if it is closed already
	p.cancel()
	p.serving.Wait()
}

func (p *tlsProxy) accept(ctx context.Context, server string) {
	for {
		client, err := p.listener.Accept()
		if err != nil {
			return
		}
		p.serving.Go(func() { p.forward(ctx, client, server) })
	}
}

// forward copies in both directions until one ends. It drops errors: the client reports a broken
// connection.
func (p *tlsProxy) forward(ctx context.Context, client net.Conn, server string) {
	defer client.Close()

	var dialer net.Dialer
	store, err := dialer.DialContext(ctx, "tcp", server)
	if err != nil {
		return
	}
	defer store.Close()

	ctx, hangUp := context.WithCancel(ctx)
	pipe := func(to, from net.Conn) {
		defer hangUp()
		_, _ = io.Copy(to, from)
	}
	p.serving.Go(func() { pipe(store, client) })
	p.serving.Go(func() { pipe(client, store) })
	<-ctx.Done()
}
