// Package objectstream streams objects between an API service and data services, without buffering
// them.
package objectstream

import (
	"context"
	"crypto/tls"
	"io"
	"net/http"

	"gostore/common/names"
	"gostore/common/peer"
)

// Client sends requests to data services. It is safe for concurrent use. An HTTP handler can return
// the errors of its methods as they are.
type Client struct {
	*peer.Client
}

// NewClient returns a client with its own connection pool. If tlsConfig is nil, it uses plain HTTP.
func NewClient(tlsConfig *tls.Config) *Client {
	return &Client{Client: peer.New(tlsConfig)}
}

// Download is the body of a data service's response. The caller must close it.
type Download struct {
	io.ReadCloser
	Size int64 // of the body, in bytes
}

// Get returns the object called name from the data service at address.
func (c *Client) Get(ctx context.Context, address, name string) (*Download, error) {
	path := "objects/" + names.Segment(name)
	response, err := c.Ask(ctx, http.MethodGet, address, path, peer.StallTimeout)
	if err != nil {
		return nil, err
	}

	return &Download{ReadCloser: response.Body, Size: response.ContentLength}, nil
}

// Check tells the data service at address to verify the object called name, which has size bytes.
// The error wraps peer.ErrNotFound if the object is missing or corrupt.
func (c *Client) Check(ctx context.Context, address, name string, size int64) error {
	path := "objects/" + names.Segment(name)
	response, err := c.Ask(ctx, http.MethodPost, address, path, peer.DiskTimeout(size))
	if err != nil {
		return err
	}
	return response.Body.Close()
}
