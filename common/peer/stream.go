package peer

import (
	"context"
	"io"
	"net/http"
	"time"
)

// Stream sends a GET, and returns the body, which the caller closes. A read returns as soon
// as some bytes have arrived. So the data service may be as slow as it likes, unless it sends
// nothing at all for timeout.
func (c *Client) Stream(ctx context.Context, address, path string, timeout time.Duration) (io.ReadCloser, error) {
	response, err := c.Ask(ctx, http.MethodGet, address, path, timeout)
	if err != nil {
		return nil, err
	}

	body := response.Body.(*download)
	body.isStream = true
	return body, nil
}
