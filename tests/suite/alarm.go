package suite

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// brokerAlarm puts the broker into a low-memory alarm that outlasts the heartbeat timeout. A PUT must get 503 with the
// reason. So must a GET before chapter 8; from then on objects stay readable through both API services. Services must
// still stop in time. After the alarm everything must work without a restart.
func brokerAlarm(t *testing.T, s *Store) {
	name, body := NewName(), NewBody(100_000)
	s.Put(t, name, body)
	s.Inject(t, s.Servers.BeginAlarm(t.Context()))
	t.Cleanup(func() { require.NoError(t, s.Servers.EndAlarm(context.Background())) })
	refusal := func(method, url string, body []byte) error {
		got, err := s.Do(t.Context(), method, url, body)
		if err == nil && (got.Status != http.StatusServiceUnavailable || !strings.Contains(string(got.Body), "alarm")) {
			err = fmt.Errorf("%s: %d %.200q", method, got.Status, got.Body)
		}
		return err
	}
	refused := func() error { return refusal(http.MethodPut, ObjectURL(s.API[0], NewName()), NewBody(1000)) }
	Eventually(t, recoveryTimeout, refused)
	for start := time.Now(); time.Since(start) < 2*recoveryTimeout; {
		for _, api := range s.API {
			if locatesOverHTTP().has(s.chapter) {
				require.NoError(t, s.TryGet(t.Context(), api, name, body))
			} else { // an API service learns of the alarm when it sends
				Eventually(t, recoveryTimeout, func() error { return refusal(http.MethodGet, ObjectURL(api, name), nil) })
			}
		}
		time.Sleep(50 * time.Millisecond)
	}
	require.NoError(t, refused())
	RequireError(t, http.StatusServiceUnavailable, s.Send(t, http.MethodGet, s.API[0]+"/healthz", nil))
	ended := time.Now()
	require.NoError(t, s.Servers.EndAlarm(t.Context()))
	for locatesOverHTTP().has(s.chapter) && time.Since(ended) < 2*time.Second { // while the first heartbeats arrive again
		s.RequireObject(t, name, body)
	}
	s.RequireWorks(t, name, body)
	s.Inject(t, s.Servers.BeginAlarm(t.Context()))
	Eventually(t, recoveryTimeout, refused)
	for _, p := range append(s.Cluster.API[:1:1], s.Cluster.Data[0]) {
		require.NoError(t, p.Stop(), "within 15 s")
		require.NoError(t, p.Start())
	}
}
