// Package objectstream transfers objects between an API service and data services. It streams large
// shards, and sends small ones in a single request.
package objectstream

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"gostore/chapter12/format"
	"gostore/common/peer"
)

// Client sends requests to data services. It is safe for concurrent use. An HTTP handler can return
// the errors of its methods as they are.
type Client struct {
	*peer.Client
	reserve Reserve // what its uploads may use
}

// NewClient returns a client with its own connection pool. If tlsConfig is nil, it uses plain HTTP.
func NewClient(tlsConfig *tls.Config) *Client {
	peerClient := peer.New(tlsConfig)
	peerClient.Format = strconv.Itoa(format.Current)
	peerClient.UseLargeWrites()
	return &Client{Client: peerClient}
}

// Download is the body of a data service's response. The caller must close it.
type Download struct {
	io.ReadCloser
	Size int64 // of the whole shard file, in bytes; −1 if it is unknown
}

// Fill reads into each of the buffers in turn, until all are full.
func (d *Download) Fill(buffers ...[]byte) error {
	for _, buffer := range buffers {
		if _, err := io.ReadFull(d, buffer); err != nil {
			return err
		}
	}
	return nil
}

// Get returns the byte range [from, to) of the shard called name on the data service at address.
// A negative from counts from the end.
//
// If the data service pauses for longer than timeout, before or during its response, the error
// wraps peer.ErrTimedOut. The caller must close the Download.
func (c *Client) Get(ctx context.Context, address, name string, from, to int64,
	timeout time.Duration) (*Download, error) {
	path := fmt.Sprintf("objects/%s?from=%d&to=%d", name, from, to)
	response, err := c.Ask(ctx, http.MethodGet, address, path, timeout)
	if err != nil {
		return nil, err
	}

	size, err := strconv.ParseInt(response.Header.Get("Size"), 10, 64)
	if err != nil {
		size = -1 // no file has this size
	}
	return &Download{ReadCloser: response.Body, Size: size}, nil
}
