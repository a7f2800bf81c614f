package main

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"time"

	"gostore/common/hash"
)

// storeRun has what the measurements of a single store have in common.
type storeRun struct {
	*target
	progress *progress
	figures  table
	seeds    []hash.Hash // of real objects; the n-th is in partition n
}

// maintenanceReport has the parts of GET /report that are needed here.
type maintenanceReport struct {
	Redundant             bool
	Counted               time.Time
	CountStopped, Stopped string
	Passes, Scans         int
	Moving, Contents      int
	Problems              []struct{ Reason string }
	DataServices          map[string]struct{ Shards, Orphans int }
	Journal               struct {
		Complete      time.Time
		Segment       int
		Bytes         int64
		Checkpointing bool
		Stopped       string
	}
}

// referencedShards returns how many shards the count has found that are not orphans.
func (r maintenanceReport) referencedShards() (n int) {
	for _, d := range r.DataServices {
		n += d.Shards - d.Orphans
	}
	return n
}

// awaitFirstScan waits for the scan of a new store, which would find links and simulated shards
// corrupt. The next one is due in a month.
func (s *storeRun) awaitFirstScan(ctx context.Context) error {
	_, err := s.await(ctx, func(r maintenanceReport) bool { return r.Scans > 0 && r.Passes > 0 && r.Redundant })
	return err
}

func (s *storeRun) report(ctx context.Context) (maintenanceReport, error) {
	text, err := fetchPage(ctx, s.maintenance.URL()+"/report")
	if err != nil {
		return maintenanceReport{}, err
	}

	var r maintenanceReport
	err = json.Unmarshal(text, &r)
	return r, err
}

// await polls the report until done returns true. It adds an error of 10 ms and 2% at most to the time that takes.
func (s *storeRun) await(ctx context.Context, done func(maintenanceReport) bool) (maintenanceReport, error) {
	for began := time.Now(); ; {
		r, err := s.report(ctx)
		if err != nil || done(r) {
			return r, err
		}
		if err := sleep(ctx, 10*time.Millisecond+time.Since(began)/50); err != nil {
			return r, err
		}
	}
}

func fetchPage(ctx context.Context, url string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, opTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	answer, err := (&storeClient{http: http.DefaultClient}).do(request)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close() // ignore the error: ReadAll reads the whole body
	return io.ReadAll(answer.Body)
}
