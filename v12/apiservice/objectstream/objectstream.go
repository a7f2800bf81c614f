// Package objectstream transfers objects between an API service and data services. It streams large shards, and sends
// small ones in a single request.
package objectstream

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"gostore/common/peer"
)

// Client sends requests to data services. It is safe for concurrent use. An API service can return its errors to its
// own client.
type Client struct {
	*peer.Client
	UsesReserve bool // its uploads may use the space that data services keep free
}

// NewClient returns a client with its own connection pool. If secure is nil, it uses plain HTTP.
func NewClient(secure *tls.Config) *Client { return &Client{Client: peer.New(secure)} }

// Download is the body of a response and the size of the whole file in bytes. The caller must close it.
type Download struct {
	io.ReadCloser
	Size int64
}

// Fill reads until all chunks are full.
func (d *Download) Fill(chunks ...[]byte) error {
	for _, chunk := range chunks {
		if _, err := io.ReadFull(d, chunk); err != nil {
			return err
		}
	}
	return nil
}

// Get returns the byte range [from, to) of the shard called name. A negative from counts from the end. If the data
// service pauses for longer than timeout, before or during its response, the error wraps peer.ErrTimedOut. The caller
// must close the Download.
func (c *Client) Get(ctx context.Context, address, name string, from, to int64,
	timeout time.Duration) (*Download, error) {
	response, err := c.Ask(ctx, http.MethodGet, address, fmt.Sprintf("objects/%s?from=%d&to=%d", name, from, to), timeout)
	if err != nil {
		return nil, err
	}
	size, err := strconv.ParseInt(response.Header.Get("Size"), 10, 64)
	if err != nil {
		size = -1 // no file has this size
	}
	return &Download{response.Body, size}, nil
}
