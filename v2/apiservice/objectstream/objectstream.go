// Package objectstream streams objects between an API service and data services, without buffering
// them.
package objectstream

import (
	"context"
	"crypto/tls"
	"errors"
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

// Put stores body as name on the first data service that accepts it, and returns when it is durable
// there. size is −1 if it is unknown. If body returns an error, nothing is stored.
func (c *Client) Put(ctx context.Context, addresses []string, name string, body io.Reader, size int64) error {
	var refusals []error
	for _, address := range addresses {
		err := c.putTo(ctx, address, name, body, size)
		if !errors.Is(err, peer.ErrRefused) {
			return err // stored, or too late for another try
		}

		// A data service that refuses has read nothing, so the next one gets the whole body.
		refusals = append(refusals, err)
	}
	return peer.JoinRefusals(refusals)
}

// putTo stores body as name on the data service at address.
func (c *Client) putTo(ctx context.Context, address, name string, body io.Reader, size int64) error {
	url := "http://" + address + "/objects/" + names.Segment(name)
	request, err := http.NewRequestWithContext(ctx, http.MethodPut, url, body)
	if err != nil {
		return err
	}
	request.ContentLength = size
	request.Header.Set("Expect", "100-continue") // a full data service refuses before the body is sent

	response, err := c.Do(request, peer.StallTimeout)
	if err != nil {
		return err
	}
	return response.Body.Close()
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

// Head returns the size in bytes of the object called name on the data service at address.
func (c *Client) Head(ctx context.Context, address, name string) (int64, error) {
	path := "objects/" + names.Segment(name)
	response, err := c.Ask(ctx, http.MethodHead, address, path, peer.StallTimeout)
	if err != nil {
		return 0, err
	}

	if err := response.Body.Close(); err != nil {
		return 0, err
	}
	return response.ContentLength, nil
}
