package metrics

import (
	"errors"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func text(s *Set) string {
	got := httptest.NewRecorder()
	s.ServeHTTP(got, nil)
	return got.Body.String()
}

// A service exports only the metrics that it uses. Two services in one process share none.
func TestOnlyWhatIsAskedForIsShown(t *testing.T) {
	a, b := New(), New()
	require.Empty(t, text(a))
	a.BrokerReconnects().Inc()
	b.BrokerReconnects()
	require.Equal(t, "# HELP gostore_broker_reconnects_total Connections to RabbitMQ after the first.\n# TYPE gostore_broker_reconnects_total counter\ngostore_broker_reconnects_total 1\n", text(a))
	require.Contains(t, text(b), "gostore_broker_reconnects_total 0\n")
}

// Every metric has a help text, and every help text belongs to a metric.
func TestHelp(t *testing.T) {
	s := New()
	s.DiskFree(func() (int64, error) { return 0, nil })
	s.ObjectsKnown(func() int { return 0 })
	s.AccountsInvalid(func() error { return nil })
	s.BrokerReconnects()
	s.Repaired()
	s.Maintenance(time.Hour, func() Maintenance { return counted("a") })
	s.Locates().Took.Update(1)
	s.Shards()
	s.Elasticsearch().Answered(200)
	s.HTTP().Answered(Request{Handler: "objects", Method: "GET", Status: 200})
	require.Empty(t, regexp.MustCompile(`(?m)^# HELP \w+$`).FindAllString(text(s), -1))
	for name, help := range helps() {
		require.Contains(t, text(s), "# HELP gostore_"+name+" "+help+"\n# TYPE gostore_"+name+" ")
	}
}

func TestGauges(t *testing.T) {
	s, sick := New(), error(nil)
	s.DiskFree(func() (int64, error) { return 1 << 40, sick })
	s.ObjectsKnown(func() int { return 7 })
	require.Contains(t, text(s), "\ngostore_disk_free_bytes 1099511627776\n")
	require.Contains(t, text(s), "\ngostore_objects_known 7\n")
	sick = errors.New("the disk does not respond")
	require.Contains(t, text(s), "\ngostore_disk_free_bytes NaN\n")
}

// Each scrape shows the current state, or an alert would never fire.
func TestMaintenance(t *testing.T) {
	s, state := New(), Maintenance{Redundant: true}
	s.Maintenance(time.Hour, func() Maintenance { return state })
	require.Contains(t, text(s), "\ngostore_maintenance_redundant 1\n")
	state = Maintenance{Lost: 2, OnFewer: 3, OnFour: 4, OnFive: 5, RepairSeconds: 6}
	for _, line := range []string{
		"redundant 0", "lost_contents 2", `degraded_contents{holders="fewer"} 3`, `degraded_contents{holders="four"} 4`,
		`degraded_contents{holders="five"} 5`, "repair_seconds 6", "interval_seconds 3600",
	} {
		require.Contains(t, text(s), "\ngostore_maintenance_"+line+"\n")
	}
}

// counted returns a state in which every gauge applies, and every label has the value name.
func counted(name string) Maintenance {
	return Maintenance{
		Counted: time.Now(), MayFail: -1, DomainMayFail: new(bool), RolledBack: true, Problems: map[string]int64{name: 7},
		DataServices: map[string]StopSafety{name: {CanStop: true}}, Domains: map[string]StopSafety{name: {CanRemove: true}},
		Journaled: new(time.Time),
	}
}

// A stale series would tell an operator to switch off a data service that is needed.
func TestSeriesOfMaintenanceDisappear(t *testing.T) {
	s, state := New(), counted("a")
	s.Maintenance(time.Hour, func() Maintenance { return state })
	for _, line := range []string{
		"may_fail -1", "domain_may_fail 0", "rolled_back 1", `problem_contents{reason="a"} 7`,
		`can_stop{address="a"} 1`, `can_remove{address="a"} 0`, `can_stop{domain="a"} 0`, `can_remove{domain="a"} 1`,
	} {
		require.Contains(t, text(s), "\ngostore_maintenance_"+line+"\n")
	}
	state = counted("b")
	state.DomainMayFail = nil
	require.NotRegexp(t, `"a"|domain_may_fail`, text(s))
	state.Counted = time.Time{}
	require.NotRegexp(t, `"b"|may_fail`, text(s))
	require.Contains(t, text(s), "\ngostore_maintenance_rolled_back 1\n")
}

// No name may break a scrape, and concurrent scrapes must not disturb each other.
func TestLabelsAreEscaped(t *testing.T) {
	for name, want := range map[string]string{
		"": "", `a\`: `a\\`, `\"`: `\\\"`, "\"} 1\n": `\"} 1\n`, "{a=b, %d": "{a=b, %d", "机架\xff": "机架?",
	} {
		s, scrapes := New(), make([]string, 4)
		s.Maintenance(time.Hour, func() Maintenance { return counted(name) })
		var group sync.WaitGroup
		for i := range scrapes {
			group.Go(func() { scrapes[i] = text(s) })
		}
		group.Wait()
		for _, got := range scrapes {
			require.Contains(t, got, `gostore_maintenance_can_remove{domain="`+want+"\"} 1\n")
		}
	}
}

func TestAnswersOfElasticsearch(t *testing.T) {
	s := New()
	e := s.Elasticsearch()
	for _, status := range []int{200, 201, 404, 409, 0, 401, 429, 503} {
		e.Answered(status)
	}
	require.Contains(t, text(s), "\ngostore_elasticsearch_errors_total 4\n")
	require.Contains(t, text(s), "\ngostore_elasticsearch_requests_total{status=\"409\"} 1\n")
	require.Equal(t, 8, strings.Count(text(s), "gostore_elasticsearch_requests_total{"))
}

// Clients cannot create time series by inventing methods.
func TestMadeUpMethods(t *testing.T) {
	s := New()
	for _, method := range []string{"BREW", "get", `"`, "X\n"} {
		s.HTTP().Answered(Request{Handler: "objects", Method: method, Status: 405})
	}
	require.Contains(t, text(s), "\ngostore_http_requests_total{handler=\"objects\",method=\"other\",status=\"405\"} 4\n")
}
