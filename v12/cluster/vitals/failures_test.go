package vitals

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/budget"
	"gostore/common/httpd"
)

// respond lets reporter watch a request whose handler returns err.
func respond(reporter *Reporter, isTrusted bool, err error) {
	handler := httpd.Handler(func(http.ResponseWriter, *http.Request) error { return err })
	watched := reporter.Watch(handler, func(*http.Request) bool { return isTrusted })
	watched.ServeHTTP(goneClient{httptest.NewRecorder()}, &http.Request{})
}

// goneClient has given up waiting for the response, which must not hide a failure.
type goneClient struct{ http.ResponseWriter }

func (goneClient) Write([]byte) (int, error) { return 0, errors.New("broken pipe") }

// TestWhichResponsesCount fails if status misses a server error, or a client can make it report one.
func TestWhichResponsesCount(t *testing.T) {
	for name, test := range map[string]struct {
		err       error
		isTrusted bool
		want      int
	}{
		"unknown error":  {errors.New("a bug"), true, 500},
		"no memory":      {budget.ErrExhausted, true, 503},
		"full disks":     {httpd.Errorf(507, "full"), true, 507},
		"stranger":       {budget.ErrExhausted, false, 0},
		"over own share": {errors.Join(httpd.Unavailable("as XML"), budget.ErrOverShare), true, 0},
		"unsupported":    {httpd.Errorf(501, "no"), true, 0},
		"HTTP/1.0":       {httpd.Errorf(505, "no"), true, 0},
		"slow body":      {httpd.Errorf(408, "no"), true, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			broker := &fakeBroker{}
			monitor := NewMonitor(broker)
			reporter, stop := startReporter(t, broker)
			defer stop()

			for range minFailures {
				respond(reporter, test.isTrusted, test.err)
				for range 200 {
					respond(reporter, true, nil)
				}
				awaitHeartbeat()
			}
			require.Equal(t, test.want, monitor.Summary().Services[0].FailingWith, name)
		})
	}
}

// TestOngoingFailures fails if a brief fault is reported, or if the finding flickers or stays.
func TestOngoingFailures(t *testing.T) {
	for name, test := range map[string]struct {
		seconds     []int // in each of them, ten requests fail
		from, until int
	}{
		"one burst":            {seconds: []int{0}},
		"a retry":              {seconds: []int{0, 1}},
		"rare":                 {seconds: []int{0, 70, 140, 210}},
		"every second":         {seconds: []int{0, 1, 2, 3}, from: 2, until: 14},
		"each waits for 30 s":  {seconds: []int{30, 61, 95, 125}, from: 95, until: 169},
		"after an older fault": {seconds: []int{0, 60, 61, 62}, from: 61, until: 112},
	} {
		synctest.Test(t, func(t *testing.T) {
			var recent failures
			for second := range 400 {
				if slices.Contains(test.seconds, second) {
					for range 10 {
						recent.add(503)
					}
				}

				want := test.from <= second && second < test.until
				require.Equal(t, want, recent.ongoing() != 0, "%s, second %d", name, second)
				time.Sleep(time.Second) // fake time
			}
			require.Empty(t, recent.times, name)
		})
	}
}
