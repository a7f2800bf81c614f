package peer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"gostore/common/httpd"
)

const (
	// StallTimeout is how long a data service may take to accept or send the next chunk of a body.
	StallTimeout = 5 * time.Second
	// minDiskTimeout is the part of DiskTimeout that does not depend on the size.
	minDiskTimeout = 10 * time.Second
	// diskRate is the speed of the slowest supported disk, in bytes per second.
	diskRate = 10 << 20
)

// DiskTimeout returns how long a data service may take to write size bytes durably, or to read them.
func DiskTimeout(size int64) time.Duration {
	return minDiskTimeout + time.Duration(size/diskRate)*time.Second
}

var (
	// ErrTimedOut means that a data service exceeded a timeout. Returned errors wrap it.
	ErrTimedOut = errors.New("it timed out")
	// ErrRefused means that a data service accepted no part of a body. Returned errors wrap it.
	ErrRefused = errors.New("it accepted nothing")
)

// watchdog cancels a request when the data service exceeds a timeout.
type watchdog struct {
	ctx     context.Context // of the request
	cancel  context.CancelCauseFunc
	address string
	timeout time.Duration
	timer   *time.Timer // cancels ctx when it fires
}

// startWatchdog starts the timer for a request to address. The caller must call end.
func (c *Client) startWatchdog(ctx context.Context, address string, timeout time.Duration) *watchdog {
	ctx, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(timeout, func() {
		// The request may be over: after an early response, net/http may keep reading the body,
		// which restarts the timer.
		if ctx.Err() == nil {
			c.breaker.recordTimeout(address, timeout)
		}
		cancel(ErrTimedOut)
	})

	return &watchdog{ctx: ctx, cancel: cancel, address: address, timeout: timeout, timer: timer}
}

// end stops the timer, and cancels the request if it is still running.
func (w *watchdog) end() {
	w.timer.Stop()
	w.cancel(nil)
}

// explain returns the error for the client after this data service has died or timed out. The
// client can try again: the data service will soon be back, or no longer be chosen.
func (w *watchdog) explain(err error) error {
	if errors.Is(context.Cause(w.ctx), ErrTimedOut) {
		err = ErrTimedOut
	}

	clientErr := httpd.Unavailable("data service %s does not respond: try again", w.address)
	return fmt.Errorf("%w: %w", clientErr, err)
}

// upload is the body of a request to a data service. Its timer runs while the data service receives
// data, and stops during Read, which waits for our own client.
type upload struct {
	io.ReadCloser
	watchdog *watchdog
	durable  bool  // the response confirms that the body is durable
	size     int64 // bytes so far

	// The first Read and the failure of the request may race. Whichever comes first decides whether
	// the data service has accepted the body.
	decide   sync.Once
	accepted bool
}

// watchUpload wraps the body of request in an upload. It returns that, or nil if there is no body.
func (w *watchdog) watchUpload(request *http.Request) *upload {
	if request.Body == nil {
		return nil
	}

	body := &upload{ReadCloser: request.Body, watchdog: w, durable: request.Method == http.MethodPut}
	if request.ContentLength == 0 {
		request.Body = nil // to net/http, 0 with a body means an unknown length
	} else {
		request.Body = body
	}
	return body
}

// Read is called by net/http when the data service can take more of the body.
func (u *upload) Read(p []byte) (int, error) {
	u.decide.Do(func() { u.accepted = true })
	if !u.accepted {
		return 0, ErrRefused // another data service may have the body now
	}

	u.watchdog.timer.Stop()
	n, err := fill(u.ReadCloser, p)
	u.size += int64(n)

	timeout := u.watchdog.timeout
	hasEnded := err != nil
	if hasEnded && u.durable {
		timeout = DiskTimeout(u.size) // the data service now has to sync all of it
	}
	u.watchdog.timer.Reset(timeout)

	return n, err
}

// markIfRefused returns err. If the data service has accepted no part of the body, it adds
// ErrRefused and makes later reads fail.
func (u *upload) markIfRefused(err error) error {
	if u == nil {
		return err // the request has no body
	}

	u.decide.Do(func() { // unless Read has been called
		err = fmt.Errorf("%w: %w", err, ErrRefused)
	})
	return err
}

// download is the body of a response from a data service. Its timer runs during Read, which waits
// for the data service, and stops between reads, while our own client receives the data.
type download struct {
	io.ReadCloser
	watchdog *watchdog
	isStream bool // see Client.Stream
}

func (d *download) Read(p []byte) (int, error) {
	d.watchdog.timer.Reset(d.watchdog.timeout)
	n, err := d.receive(p)
	d.watchdog.timer.Stop()

	if err != nil && err != io.EOF {
		return n, d.watchdog.explain(err)
	}
	return n, err
}

func (d *download) receive(p []byte) (int, error) {
	if d.isStream {
		return d.ReadCloser.Read(p)
	}
	return fill(d.ReadCloser, p)
}

// Close returns the connection to the pool if the whole body has been read, and closes it
// otherwise.
func (d *download) Close() error {
	err := d.ReadCloser.Close()
	d.watchdog.end()
	return err
}

// fill reads until p is full or r ends. Without it, a 4-byte checksum would be sent in a packet of
// its own.
func fill(r io.Reader, p []byte) (int, error) {
	filled := 0
	for filled < len(p) {
		n, err := r.Read(p[filled:])
		filled += n
		if err != nil {
			return filled, err
		}
	}
	return filled, nil
}
