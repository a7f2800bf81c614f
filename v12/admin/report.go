package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gostore/chapter12/es"
	"gostore/chapter12/maintenance/standby"
	"gostore/chapter12/maintenance/status"
	"gostore/common/httpd"
)

const (
	// maxJournalLag is how far the journal of a healthy store may be behind. The journal is the log
	// from which a lost index is rebuilt.
	maxJournalLag = time.Minute
	// maxErrorBody is how many bytes of an error response are shown.
	maxErrorBody = 1 << 10
)

// report is the report of maintenance, with what admin concludes from it.
type report struct {
	status.Report

	address string          // of the program that has sent it
	raw     json.RawMessage // the whole report
	now     time.Time       // by the clock of maintenance, because ours may differ
	reasons []string        // why the answer is no
}

// refuse adds a reason why the answer is no.
func (r *report) refuse(format string, args ...any) {
	r.reasons = append(r.reasons, fmt.Sprintf(format, args...))
}

// age returns how long before the report something happened, in whole seconds.
func (r *report) age(t time.Time) time.Duration {
	age := max(r.now.Sub(t), 0)
	return age.Round(time.Second)
}

// question is a command that answers yes or no, from the report of maintenance.
type question struct {
	*admin
	yes string // the first line of each answer
	no  string

	// examine calls r.refuse for each reason to say no. It returns details, for JSON and as text.
	examine func(r *report, args []string) (details any, lines []string)
}

// run prints the answer, and returns errNo if it is no. The answer is always no unless the metadata
// is safe, and maintenance has a valid count: an up-to-date survey of which data service has which
// shards.
func (q question) run(cmd *cobra.Command, args []string) error {
	r := &report{reasons: []string{}}

	// While the index is missing, maintenance has no report. Elasticsearch can tell us why.
	if os.Getenv("ES_SERVER") != "" {
		if err := q.checkMetadata(cmd.Context()); err != nil {
			r.refuse("%v", err)
		}
	}

	if err := q.fetchReport(cmd.Context(), r); err != nil {
		r.refuse("no report from maintenance: %v", err)
		return q.printAnswer(r.reasons, nil, nil)
	}

	r.checkJournalAndCount()
	if r.Counted.IsZero() { // without any count, there are no details to print
		return q.printAnswer(r.reasons, nil, nil)
	}

	details, lines := q.examine(r, args)
	return q.printAnswer(r.reasons, details, lines)
}

// printAnswer prints yes if there are no reasons against it. Otherwise it prints no with the
// reasons, and returns errNo. details and lines may be nil.
func (q question) printAnswer(reasons []string, details any, lines []string) error {
	ok := len(reasons) == 0
	result := map[string]any{"ok": ok, "reasons": reasons}
	if details != nil {
		result["details"] = details
	}

	verdict := q.yes
	if !ok {
		verdict = q.no + "\n  - " + strings.Join(reasons, "\n  - ")
	}
	lines = slices.Insert(lines, 0, verdict)

	if err := q.print(result, lines...); err != nil {
		return err
	}
	if !ok {
		return errNo
	}
	return nil
}

// checkJournalAndCount refuses if the metadata is not safe, or the count of the shards is not
// valid.
func (r *report) checkJournalAndCount() {
	if r.RolledBack != "" {
		r.refuse("%s", r.RolledBack)
	}
	if r.Journal.Stopped != "" {
		r.refuse("the journal has stopped: %s", r.Journal.Stopped)
	}
	if r.age(r.Journal.Complete) > maxJournalLag {
		r.refuse("the journal is behind: recovery would lose changes")
	}

	if r.Stale || r.Counted.IsZero() {
		why := cmp.Or(r.CountStopped, "something has stopped, started or changed, so wait for the next one")
		r.refuse("there is no valid count of the shards: %s", why)
	}
}

// checkMetadata returns an error if the store's index cannot be used.
func (a *admin) checkMetadata(ctx context.Context) error {
	metadata, err := a.openMetadata()
	if err != nil {
		return err
	}
	defer metadata.Close()

	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return checkIndex(ctx, metadata)
}

// checkIndex returns an error if the index is lost, is out of service, or was restored from a
// snapshot. It does not ask the disks.
func checkIndex(ctx context.Context, metadata *es.Client) error {
	if err := metadata.Ready(ctx); err != nil {
		return err
	}

	counter, err := metadata.Counter().Load(ctx)
	if err != nil {
		return err
	}
	return counter.Check(nil)
}

// findMaintenance returns the address in the flag --maintenance, or that of the active program.
func (a *admin) findMaintenance(ctx context.Context) (string, error) {
	if a.maintenanceAddress != "" {
		return a.maintenanceAddress, nil
	}

	metadata, err := a.openMetadata()
	if err != nil {
		return "", err
	}
	defer metadata.Close()

	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	// This client reads the lease even if the index of the versions needs a recovery.
	indices := metadata.Indices()
	unchecked := indices.WithIndex(indices.Name())
	return standby.ActiveAddress(ctx, unchecked.MaintenanceDocument(standby.DocumentID))
}

// fetchReport fills r with the report of maintenance. It asks maintenance itself, because the copy
// in Elasticsearch would not show what has failed since it was saved.
func (a *admin) fetchReport(ctx context.Context, r *report) error {
	if err := a.env.Err(); err != nil {
		return err
	}

	address, err := a.findMaintenance(ctx)
	if err != nil {
		return err
	}
	r.address = address

	url := httpd.Scheme(a.certs.Peers) + "://" + address + "/report"
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return fmt.Errorf("%q is not HOST:PORT", address)
	}

	httpClient := &http.Client{
		Timeout:   timeout,
		Transport: &http.Transport{TLSClientConfig: a.certs.Peers},
	}
	response, err := httpClient.Do(request)
	if err != nil {
		return fmt.Errorf("%w; if the active program is down, start it or wait for a standby", err)
	}
	defer response.Body.Close() // only read

	if response.StatusCode != http.StatusOK {
		body, _ := io.ReadAll(io.LimitReader(response.Body, maxErrorBody)) // the status alone is enough
		return fmt.Errorf("%s returns %s: %s", request.URL, response.Status, strings.TrimSpace(string(body)))
	}

	r.now, err = http.ParseTime(response.Header.Get("Date"))
	if err != nil {
		return err
	}
	if err := json.NewDecoder(response.Body).Decode(&r.raw); err != nil {
		return err
	}
	return json.Unmarshal(r.raw, &r.Report)
}
