package peer

import (
	"io"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// trickle is a data service that sends a byte every second for a minute, and then hangs.
type trickle struct{}

func (trickle) RoundTrip(r *http.Request) (*http.Response, error) {
	body, sender := io.Pipe()
	go func() {
		for i := 0; i < 60 && r.Context().Err() == nil; i++ {
			time.Sleep(time.Second)
			_, _ = sender.Write([]byte{'\n'}) // the test counts what arrives
		}

		<-r.Context().Done()
		sender.CloseWithError(r.Context().Err())
	}()
	return &http.Response{StatusCode: http.StatusOK, Body: body}, nil
}

func TestOnlySilenceEndsStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client := New(nil)
		client.httpClient.Transport = trickle{}
		start := time.Now()

		body, err := client.Stream(t.Context(), "disk:1", "list", 20*time.Second)
		require.NoError(t, err)
		defer body.Close()

		received, err := io.ReadAll(body)
		require.Len(t, received, 60, "a slow data service is cut off")
		require.ErrorIs(t, err, ErrTimedOut)
		require.Equal(t, 80*time.Second, time.Since(start))
	})
}
