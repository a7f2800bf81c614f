package httpd

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/metrics"
)

// TestAdmit sends requests while another one is running. They run in order, one at a time, and fail if they wait
// too long. A DELETE does not wait.
func TestAdmit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		order := make(chan string, 10)
		slow := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			order <- r.URL.Path
			time.Sleep(admitTimeout/3 + time.Second)
		})
		handler := Admit(1, slow, slog.New(slog.DiscardHandler))
		answers := make([]*httptest.ResponseRecorder, 5)
		for i := range answers {
			answers[i] = httptest.NewRecorder()
			method := []string{http.MethodPut, http.MethodGet}[i%2]
			go handler.ServeHTTP(answers[i], httptest.NewRequest(method, "/"+strconv.Itoa(i), nil))
			synctest.Wait()
		}
		start := time.Now()
		handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodDelete, "/d", nil))
		require.Equal(t, admitTimeout/3+time.Second, time.Since(start))
		time.Sleep(2 * admitTimeout)
		synctest.Wait()
		for _, path := range []string{"/0", "/d", "/1", "/2"} {
			require.Equal(t, path, <-order)
		}
		require.Empty(t, order)
		for i, answer := range answers {
			if i <= 2 {
				require.Equal(t, http.StatusOK, answer.Code)
				continue
			}
			require.Equal(t, http.StatusServiceUnavailable, answer.Code)
			require.Equal(t, "1", answer.Header().Get("Retry-After"))
		}
	})
}

// TestAdmitCountsBodies sends a DELETE with a body, which X-HTTP-Method-Override can turn into a PATCH. It must wait.
func TestAdmitCountsBodies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		answer := httptest.NewRecorder()
		handler := Admit(0, http.NotFoundHandler(), slog.New(slog.DiscardHandler))
		handler.ServeHTTP(answer, httptest.NewRequest(http.MethodDelete, "/", strings.NewReader("body")))
		require.Equal(t, http.StatusServiceUnavailable, answer.Code)
	})
}

// TestAdmitWhenTheServerStops checks that a waiting request gets 503 when the server shuts down.
func TestAdmitWhenTheServerStops(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	stop()
	handler := Admit(0, http.NotFoundHandler(), slog.New(slog.DiscardHandler))
	answer := httptest.NewRecorder()
	handler.ServeHTTP(answer, httptest.NewRequest(http.MethodPut, "/", nil).WithContext(ctx))
	require.Equal(t, http.StatusServiceUnavailable, answer.Code)
}

// TestHealthTellsWhoWaits makes two requests wait for a third. The server must report that it is healthy, and how
// many requests are waiting.
func TestHealthTellsWhoWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := http.HandlerFunc(func(http.ResponseWriter, *http.Request) { time.Sleep(time.Second) })
		handler := counted(Routes{
			"objects": Admit(1, slow, slog.New(slog.DiscardHandler)),
			"healthz": Health(func() error { return nil }),
		}, metrics.New().HTTP())
		health := func() string {
			answer := httptest.NewRecorder()
			handler.ServeHTTP(answer, httptest.NewRequest(http.MethodGet, "/healthz", nil))
			require.Equal(t, http.StatusOK, answer.Code)
			return answer.Body.String()
		}
		for range 3 {
			go handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/objects/x", nil))
		}
		synctest.Wait()
		require.Equal(t, "ok, but 2 requests are waiting for others to finish\n", health())
		time.Sleep(time.Minute)
		require.Equal(t, "ok\n", health())
	})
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
