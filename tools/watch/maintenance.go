package watch

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"time"
)

const (
	reportInterval = time.Second // between two reports
	maxReport      = 1 << 20
)

// maintenance passes the reports of the maintenance program on to the page.
type maintenance struct {
	at   time.Time
	sent []byte
}

// changed returns the report, or nil if it has not changed.
func (m *maintenance) changed(ctx context.Context, s *stream) json.RawMessage {
	if time.Since(m.at) < reportInterval {
		return nil
	}
	report := s.report(ctx)
	m.at = time.Now()
	if bytes.Equal(report, m.sent) {
		return nil
	}
	m.sent = report
	return report
}

// report returns the report of the maintenance program, or JSON's null if it cannot be read.
func (s *stream) report(ctx context.Context) (report []byte) {
	read := func(body io.Reader) (err error) {
		report, err = io.ReadAll(io.LimitReader(body, maxReport))
		return err
	}
	program := s.page.cfg.Cluster.Maintenance
	if !s.answers(program) || askOne(ctx, program, "/report", read) != nil || !json.Valid(report) {
		return []byte("null")
	}
	return report
}
