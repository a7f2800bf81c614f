package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gostore/common/httpd"
)

// report is what admin needs of maintenance/report.go, which explains the fields.
type report struct {
	Stale, Redundant                                                              bool
	MayFail, Moving, RepairSeconds, MoveSeconds, PauseSeconds                     int
	CountStopped, RolledBack, Stopped, ScanStopped, ExpiryPaused, Blocked, Cursor string
	Counted, ScanBegan, ScanEnded                                                 time.Time
	Waiting                                                                       []string
	Domains                                                                       map[string]struct{ CanStop bool }
	DataServices                                                                  map[string]struct {
		State, Domain      string
		Shards, Used, Free uint64
		CanStop            bool
	}
	Lost, AtRisk []struct {
		MayFail  int
		Versions []object
	}
	Journal struct {
		Complete time.Time
		Stopped  string
	}

	raw     json.RawMessage
	now     time.Time // by the clock of maintenance, because ours may differ
	reasons []string  // why the answer is no
}

func (r *report) refuseIf(is bool, format string, args ...any) {
	if is {
		r.reasons = append(r.reasons, fmt.Sprintf(format, args...))
	}
}

func (r *report) age(t time.Time) time.Duration { return max(r.now.Sub(t), 0).Round(time.Second) }

// question returns a command that answers yes or no. examine adds its own reasons for a no, and returns details for
// JSON and as text. The answer is always no unless the count is valid and the metadata is safe.
func (a *admin) question(yes, no string, examine func(r *report, args []string) (any, []string)) action {
	return func(cmd *cobra.Command, args []string) error {
		r, result, lines := &report{reasons: []string{}}, map[string]any{}, []string{}
		if os.Getenv("ES_SERVER") != "" { // while the index is missing, maintenance has no report
			err := a.checkMetadata(cmd.Context())
			r.refuseIf(err != nil, "%v", err)
		}
		err := a.fetch(cmd.Context(), r)
		if r.refuseIf(err != nil, "no report from maintenance: %v", err); err == nil {
			r.refuseIf(r.RolledBack != "", "%s", r.RolledBack)
			r.refuseIf(r.Journal.Stopped != "", "the journal has stopped: %s", r.Journal.Stopped)
			r.refuseIf(r.age(r.Journal.Complete) > time.Minute, "the journal is behind: recovery would lose changes")
			r.refuseIf(r.Stale || r.Counted.IsZero(), "there is no valid count of the shards: %s",
				cmp.Or(r.CountStopped, "something has stopped, started or changed, so wait for the next one"))
		}
		if err == nil && !r.Counted.IsZero() {
			result["details"], lines = examine(r, args)
		}
		if result["ok"], result["reasons"] = len(r.reasons) == 0, r.reasons; len(r.reasons) == 0 {
			return a.print(result, append([]string{yes}, lines...)...)
		}
		verdict := no + "\n  - " + strings.Join(r.reasons, "\n  - ")
		return cmp.Or(a.print(result, append([]string{verdict}, lines...)...), errNo)
	}
}

func (a *admin) checkMetadata(ctx context.Context) error {
	metadata, err := a.metadata()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return metadata.Ready(ctx)
}

// fetch asks maintenance itself. The report in Elasticsearch would not show what has failed since it was saved.
func (a *admin) fetch(ctx context.Context, r *report) error {
	secure := a.certs.Peers
	request, err := http.NewRequestWithContext(ctx, "GET", httpd.Scheme(secure)+"://"+a.maintenance+"/report", nil)
	if err != nil || a.env.Err() != nil || a.maintenance == "" {
		return cmp.Or(a.env.Err(), errors.New("set MAINTENANCE_ADDRESS or --maintenance to its HOST:PORT"))
	}
	response, err := (&http.Client{Timeout: timeout, Transport: &http.Transport{TLSClientConfig: secure}}).Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close() // only read
	if response.StatusCode != http.StatusOK {
		reason, _ := io.ReadAll(io.LimitReader(response.Body, 1<<10)) // without it, the status must do
		return fmt.Errorf("%s returns %s: %s", request.URL, response.Status, strings.TrimSpace(string(reason)))
	}
	r.now, err = http.ParseTime(response.Header.Get("Date"))
	return cmp.Or(err, json.NewDecoder(response.Body).Decode(&r.raw), json.Unmarshal(r.raw, r))
}
