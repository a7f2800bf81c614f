package suite

import (
	"net/http"
	"net/url"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tools/cluster"
)

// Year is how wrong a clock is in tests.
const Year = 365 * 24 * time.Hour

// WithClocks starts another store, with a proxy in front of each data service. set makes the clocks of the first n
// seem ahead by offset, and those of the others right. A test cannot set the clock of maintenance, but only the
// difference counts.
func (s *Store) WithClocks(t *testing.T, settings ...string) (_ *Store, set func(n int, offset time.Duration)) {
	t.Helper()
	var offsets [dataServices]atomic.Int64
	s = s.Another(t, func(cfg *cluster.Config) {
		cfg.TLS, cfg.Env = nil, append(cfg.Env, settings...) // the proxies must see the responses
		for i, address := range cfg.DataServices {
			proxy := s.Gates.NewProxy(&url.URL{Scheme: "http", Host: address})
			proxy.ModifyResponse = func(r *http.Response) error {
				date, err := http.ParseTime(r.Header.Get("Date"))
				r.Header.Set("Date", date.Add(time.Duration(offsets[i].Load())).Format(http.TimeFormat))
				return err
			}
			server := s.Gates.NewServer(t, proxy)
			cfg.Advertise = append(cfg.Advertise, server.Listener.Addr().String())
		}
	})
	return s, func(n int, offset time.Duration) {
		for i := range offsets {
			if i == n {
				offset = 0
			}
			offsets[i].Store(int64(offset))
		}
	}
}

// RestartBesideWrongClocks is like RestartMaintenance, but does not wait for the API services. In chapter 12, they are
// not healthy while the data services contradict their clocks.
func (s *Store) RestartBesideWrongClocks(t *testing.T, setting string) {
	t.Helper()
	s.restartOnlyMaintenance(t, setting)
	require.NoError(t, s.Cluster.Maintenance.AwaitHealthy(t.Context()))
}

// wrongClock checks that no upload expires while the clock of maintenance differs from those of most data services,
// and that it says so. Old versions must still go, and one data service with a wrong clock must not stop anything.
func wrongClock(t *testing.T, s *Store) {
	s, setClocks := s.WithClocks(t, "KEEP_VERSIONS=1")
	program := s.Cluster.Maintenance
	require.NoError(t, program.Stop())
	u, name := s.BeginUpload(t, NewBody(2000)), NewName()
	s.RequirePatch(t, s.API[0], u, 0, 1000)
	s.putVersions(t, name, 2)
	program.Env = append(program.Env, "UPLOAD_AGE=1ms")

	setClocks(4, Year)
	out, err := program.Cmd(t.Context(), "-once").CombinedOutput()
	require.Error(t, err, "%s", out)
	require.Contains(t, string(out), `level=WARN msg="nothing expires by age"`)
	s.requireVersions(t, name, 2, 2)

	setClocks(4, -Year)
	s.RestartBesideWrongClocks(t, "ORPHAN_AGE=300ms")
	m := s.AwaitPasses(t, 1)
	require.Contains(t, m.ExpiryPaused, "differ by more than 15m")
	require.Contains(t, m.Stopped, "nothing expires by age")

	// In chapter 12, the API services lock the upload while their clocks seem wrong too.
	require.NoError(t, program.Stop())
	setClocks(1, -Year)
	for _, api := range s.API {
		require.Equal(t, 1000, s.Offset(t, api, u))
	}

	s.RestartMaintenance(t, "ORPHAN_AGE=300ms")
	require.Empty(t, s.AwaitPasses(t, 1).ExpiryPaused)
	s.requireGone(t, u)
}
