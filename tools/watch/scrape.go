package watch

import (
	"context"
	"fmt"
	"io"
	"maps"
	"math"
	"net/http"
	"slices"
	"strconv"

	"github.com/prometheus/common/model"

	"gostore/tools/cluster"
	"gostore/tools/samples"
)

// The page uses these metrics. common/metrics/help.go explains them.
const (
	requests = "gostore_http_requests_total"
	buckets  = "gostore_http_request_seconds_bucket"
	repaired = "gostore_shards_repaired_total"
)

// series is the name of a metric with the labels that the page distinguishes.
type series struct{ name, handler, method, le model.LabelValue }

// totals maps each series to its value, which grows while the service runs.
type totals map[series]float64

func scrape(ctx context.Context, client *http.Client, service *cluster.Process) (totals, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+service.Debug+"/metrics", nil)
	if err != nil {
		return nil, err
	}
	answer, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close() // ignore the error: the whole body is read
	if answer.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s", service.Name, answer.Status)
	}
	return totalsIn(answer.Body)
}

// totalsIn reads the series that the page uses from the text format of Prometheus.
func totalsIn(text io.Reader) (totals, error) {
	all, err := samples.Parse(text)
	if err != nil {
		return nil, err
	}
	found := totals{}
	for _, s := range all {
		if name := s.Metric[model.MetricNameLabel]; name == requests || name == buckets || name == repaired {
			found[series{name, s.Metric["handler"], s.Metric["method"], s.Metric["le"]}] += float64(s.Value)
		}
	}
	return found, nil
}

// since returns how much the counters have grown since an earlier reading. If the service has restarted, that is their
// whole value.
func (t totals) since(before totals) totals {
	grown := totals{}
	for series, value := range before {
		if t[series] < value {
			return t
		}
	}
	for series, value := range t {
		grown[series] = value - before[series]
	}
	return grown
}

func (t totals) add(more totals) {
	for series, value := range more {
		t[series] += value
	}
}

// answered returns the number of requests for objects that had this method.
func (t totals) answered(method model.LabelValue) float64 {
	return t[series{name: requests, handler: "objects", method: method}]
}

// histogram maps each bound, in seconds, to the number of requests that took no longer. The last bound is infinite.
type histogram map[float64]float64

// times returns the histogram of all PUT and GET requests.
func (t totals) times() histogram {
	h := histogram{}
	for s, value := range t {
		if s.name != buckets || s.handler != "objects" || s.method != "PUT" && s.method != "GET" {
			continue
		}
		if le, err := strconv.ParseFloat(string(s.le), 64); err == nil {
			h[le] += value
		}
	}
	return h
}

// quantile estimates the time, in milliseconds, that this share of the requests did not exceed. Like Prometheus, it
// assumes that requests are spread evenly within a bucket.
func (h histogram) quantile(share float64) float64 {
	rank, lower, below := share*h[math.Inf(1)], 0.0, 0.0
	if rank == 0 {
		return 0 // no requests
	}
	for _, bound := range slices.Sorted(maps.Keys(h)) {
		count := h[bound]
		if math.IsInf(bound, 1) {
			break // slower than all bounds
		}
		if count > below && count >= rank {
			return 1000 * (lower + (bound-lower)*(rank-below)/(count-below))
		}
		lower, below = bound, count
	}
	return 1000 * lower
}
