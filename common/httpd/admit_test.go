package httpd

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/metrics"
)

// TestAdmit sends requests while another one is running. They run in order, one at a time, and fail
// if they wait too long. A DELETE does not wait.
func TestAdmit(t *testing.T) {
	// Three requests can start before the timeout, one after the other.
	const workTime = admitTimeout/3 + time.Second

	synctest.Test(t, func(t *testing.T) {
		started := make(chan string, 10)
		slow := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			started <- r.URL.Path
			time.Sleep(workTime)
		})
		handler := Admit(1, slow, slog.New(slog.DiscardHandler))

		var responses []*httptest.ResponseRecorder
		for i, method := range []string{"PUT", "GET", "PUT", "GET", "PUT"} {
			response := httptest.NewRecorder()
			responses = append(responses, response)
			go handler.ServeHTTP(response, httptest.NewRequest(method, "/"+strconv.Itoa(i), nil))
			synctest.Wait()
		}

		start := time.Now()
		handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodDelete, "/d", nil))
		require.Equal(t, workTime, time.Since(start), "the DELETE has waited")

		time.Sleep(2 * admitTimeout)
		synctest.Wait()
		for _, path := range []string{"/0", "/d", "/1", "/2"} {
			require.Equal(t, path, <-started)
		}
		require.Empty(t, started)

		for _, response := range responses[:3] {
			require.Equal(t, http.StatusOK, response.Code)
		}
		for _, response := range responses[3:] {
			require.Equal(t, http.StatusServiceUnavailable, response.Code)
			require.Equal(t, "1", response.Header().Get("Retry-After"))
		}
	})
}

// TestAdmitWhenTheServerStops checks that a waiting request gets 503 when the server shuts down.
func TestAdmitWhenTheServerStops(t *testing.T) {
	handler := Admit(0, http.NotFoundHandler(), slog.New(slog.DiscardHandler))
	ctx, stop := context.WithCancel(t.Context())
	stop()

	response := httptest.NewRecorder()
	handler.ServeHTTP(response, httptest.NewRequestWithContext(ctx, http.MethodPut, "/", nil))
	require.Equal(t, http.StatusServiceUnavailable, response.Code)
}

// TestHealthTellsWhoWaits makes two requests wait for a third. The server must report that it is
// healthy, and how many requests are waiting.
func TestHealthTellsWhoWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := http.HandlerFunc(func(http.ResponseWriter, *http.Request) { time.Sleep(time.Second) })
		routes := Routes{
			"objects": Admit(1, slow, slog.New(slog.DiscardHandler)),
			"healthz": Health(func() error { return nil }),
		}
		handler := withMetrics(routes, metrics.New().HTTP())

		for range 3 {
			go handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/objects/x", nil))
		}
		synctest.Wait()
		requireHealthy(t, handler, "ok, but 2 requests are waiting for others to finish\n")

		time.Sleep(time.Minute)
		requireHealthy(t, handler, "ok\n")
	})
}

func requireHealthy(t *testing.T, handler http.Handler, wantBody string) {
	t.Helper()
	response := httptest.NewRecorder()
	handler.ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/healthz", nil))

	require.Equal(t, http.StatusOK, response.Code)
	require.Equal(t, wantBody, response.Body.String())
}

func TestAwaitReady(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		ready := func() error {
			if time.Since(start) < time.Second {
				return errors.New("no data service is alive")
			}
			return nil
		}
		AwaitReady(t.Context(), ready)
		require.Equal(t, time.Second, time.Since(start).Round(100*time.Millisecond))

		start = time.Now()
		AwaitReady(t.Context(), func() error { return errors.New("the message broker cannot be reached") })
		require.Equal(t, 5*time.Second, time.Since(start).Round(100*time.Millisecond))
	})
}
