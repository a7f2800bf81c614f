package objectstream

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"gostore/common/peer"
)

// Put stores a shard of a small object durably on the data service at address. It returns for how long the shard is
// protected from removal. The caller may reuse file afterwards. The error is a 409 if the data service
// holds an intact shard in another encoding.
func (c *Client) Put(ctx context.Context, address, name string, file []byte) (time.Duration, error) {
	var reading sync.WaitGroup
	request, err := http.NewRequestWithContext(ctx, http.MethodPut, "http://"+address+"/objects/"+name, nil)
	if err != nil {
		return 0, err
	}
	request.ContentLength = int64(len(file))
	request.GetBody = func() (io.ReadCloser, error) { return newSent(file, &reading), nil } // for a retry
	request.Body = newSent(file, &reading)
	response, err := c.Do(request, peer.TimeoutOf(int64(len(file))))
	reading.Wait()
	if err != nil {
		return 0, err
	}
	defer response.Body.Close() // ignore the error: the body has been read by then
	age, err := io.ReadAll(io.LimitReader(response.Body, peer.MaxAnswer))
	if err != nil {
		return 0, err
	}
	return time.ParseDuration(string(age))
}

// Whole reads a whole shard file into memory and returns the part of memory that it fills.
func (c *Client) Whole(ctx context.Context, address, name string, memory []byte,
	timeout time.Duration) ([]byte, error) {
	body, err := c.Get(ctx, address, name, 0, int64(len(memory)), timeout)
	if err != nil {
		return nil, err
	}
	defer body.Close() // ignore the error: the body has been read by then
	if body.Size < 0 || body.Size > int64(len(memory)) {
		return nil, fmt.Errorf("shard %s has %d bytes, want at most %d", name, body.Size, len(memory))
	}
	file := memory[:body.Size]
	return file, body.Fill(file)
}

// sent is a request body that reports when net/http has finished reading it. That may be after the response.
type sent struct {
	*bytes.Reader
	done func()
}

func newSent(file []byte, reading *sync.WaitGroup) *sent {
	reading.Add(1)
	return &sent{bytes.NewReader(file), sync.OnceFunc(reading.Done)}
}

func (s *sent) Close() error {
	s.done()
	return nil
}
