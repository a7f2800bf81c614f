package httpd

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

const transferLimit = 5 * time.Minute

// withLimit runs next under LimitTransfer, and sends its result to ended.
func withLimit(next Handler, ended chan<- error) Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		lift := LimitTransfer(w, transferLimit)
		defer lift()

		err := next(w, r)
		ended <- err
		return err
	}
}

func discardSlowBody(w http.ResponseWriter, r *http.Request) error {
	_, err := io.Copy(io.Discard, NewBodyWithin(w, r, time.Minute))
	return err
}

// TestLimitEndsBodyThatTrickles checks that pauses stay allowed, but do not extend the limit.
func TestLimitEndsBodyThatTrickles(t *testing.T) {
	withFakeClock(t, withLimit(discardSlowBody, make(chan error, 1)), func(t *testing.T, c *client) {
		c.send("PUT / HTTP/1.1\r\nHost: x\r\nContent-Length: 10\r\n\r\n")
		for range 5 {
			time.Sleep(time.Minute - time.Second)
			c.send("x")
		}

		status, line := c.readResponse()
		require.Equal(t, 408, status)
		require.Equal(t, "the body is too slow for a busy server, after 5 bytes\n", line)
		c.requireClosed()
		require.Equal(t, transferLimit, c.elapsed())
	})
}

// TestLimitEndsEveryWrite checks that a client cannot outlast the limit by reading little or nothing.
func TestLimitEndsEveryWrite(t *testing.T) {
	const size = 4 * chunkSize
	sendChunks := func(w http.ResponseWriter, _ *http.Request) error {
		return Send(w, strings.NewReader(strings.Repeat("x", size)), size)
	}

	tests := map[string]struct {
		handler Handler
		header  string
		reads   int64
	}{
		"Send":         {sendChunks, "", 2 * chunkSize},
		"Stream":       {streamForever, "", 2 * chunkSize},
		"100 Continue": {discardSlowBody, "Content-Length: 1\r\nExpect: 100-continue\r\n", 0},
	}
	for name, test := range tests {
		ended := make(chan error, 1)
		withFakeClock(t, withLimit(test.handler, ended), func(t *testing.T, c *client) {
			c.send("PUT / HTTP/1.1\r\nHost: x\r\n" + test.header + "\r\n")
			time.Sleep(transferLimit - time.Second)
			_, err := io.CopyN(io.Discard, c.conn, test.reads)
			require.NoError(t, err, name)

			time.Sleep(time.Second)
			synctest.Wait()
			require.Len(t, ended, 1, name)
			require.Error(t, <-ended, name)
		})
	}
}
