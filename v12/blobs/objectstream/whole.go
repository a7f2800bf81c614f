package objectstream

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"gostore/common/peer"
)

// Put stores a whole shard file durably on the data service at address. It returns for how
// long the shard is protected from removal. The caller may reuse file afterwards. The error is a
// 409 if the data service holds an intact shard that is compressed differently.
func (c *Client) Put(ctx context.Context, address, name string, file net.Buffers) (time.Duration, error) {
	url := "http://" + address + "/objects/" + name
	request, err := http.NewRequestWithContext(ctx, http.MethodPut, url, nil)
	if err != nil {
		return 0, err
	}
	for _, part := range file {
		request.ContentLength += int64(len(part))
	}

	var reading sync.WaitGroup
	request.Body = newTrackedBody(file, &reading)
	request.GetBody = func() (io.ReadCloser, error) { // net/http calls this for a retry
		return newTrackedBody(file, &reading), nil
	}

	response, err := c.Do(request, peer.DiskTimeout(request.ContentLength))
	reading.Wait() // net/http may still be reading file, even after an error
	if err != nil {
		return 0, err
	}
	defer response.Body.Close() // ignore the error: the body has been read by then

	leasedFor, err := io.ReadAll(io.LimitReader(response.Body, peer.MaxAnswer))
	if err != nil {
		return 0, err
	}
	return time.ParseDuration(string(leasedFor))
}

// ReadWhole reads a whole shard file into buffer, and returns the part of buffer that it fills.
func (c *Client) ReadWhole(ctx context.Context, address, name string, buffer []byte,
	timeout time.Duration) ([]byte, error) {
	maxSize := int64(len(buffer))
	body, err := c.Get(ctx, address, name, 0, maxSize, timeout)
	if err != nil {
		return nil, err
	}
	defer body.Close() // ignore the error: the body has been read by then

	if body.Size < 0 || body.Size > maxSize {
		return nil, fmt.Errorf("shard %s has %d bytes, want at most %d", name, body.Size, maxSize)
	}

	file := buffer[:body.Size]
	if err := body.Fill(file); err != nil {
		return nil, err
	}
	return file, nil
}

// trackedBody is a request body that reports when net/http has finished reading it. That may be
// after the response.
type trackedBody struct {
	io.Reader
	done func()
}

// newTrackedBody returns a body that reads file. reading.Wait blocks until the body is closed.
func newTrackedBody(file net.Buffers, reading *sync.WaitGroup) *trackedBody {
	unread := slices.Clone(file) // reading consumes the list

	reading.Add(1)
	return &trackedBody{
		Reader: &unread,
		done:   sync.OnceFunc(reading.Done), // a body may be closed more than once
	}
}

// Close reports that the body is no longer being read. It never fails.
func (b *trackedBody) Close() error {
	b.done()
	return nil
}
