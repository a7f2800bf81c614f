package app

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gostore/chapter12/cluster/standby"
	"gostore/chapter12/es"
	"gostore/chapter12/health/status"
	"gostore/chapter12/health/verdict"
)

const (
	// reportTimeout is how long admin waits for the check of the index, and then for the report.
	reportTimeout = 5 * time.Second
	// maxErrorBody is how many bytes of an error response are shown.
	maxErrorBody = 1 << 10
)

// report is the report of maintenance, with what admin concludes from it.
type report struct {
	status.Report

	raw     json.RawMessage // the whole report, or nil
	reasons []string        // why the answer is no

	isSingle bool // of a store in one process
}

// refuse adds a reason why the answer is no, unless it has that reason already.
func (r *report) refuse(reason string) {
	if !slices.Contains(r.reasons, reason) {
		r.reasons = append(r.reasons, reason)
	}
}

// require refuses unless a check is OK. Any other result comes with reasons.
func (r *report) require(check status.Check) {
	for _, reason := range check.Reasons {
		r.refuse(reason)
	}
}

// question is a command that answers yes or no, from the report of maintenance.
type question struct {
	*admin
	yes string // the first line of each answer
	no  string

	// examine calls r.require for each check that matters. It returns details, for JSON and as text.
	examine func(r *report) (details any, lines []string)
}

// run prints the answer, and returns errNo if it is no.
func (q question) run(cmd *cobra.Command, _ []string) error {
	r := q.gatherReport(cmd.Context())
	details, lines := q.examine(r)

	ok := len(r.reasons) == 0
	result := map[string]any{"ok": ok, "reasons": r.reasons, "checks": r.Checks}
	if details != nil {
		result["details"] = details
	}

	answer := q.yes
	if !ok {
		answer = q.no + "\n  - " + strings.Join(r.reasons, "\n  - ")
	}
	lines = slices.Insert(lines, 0, answer)

	if err := q.print(result, lines...); err != nil {
		return err
	}
	if !ok {
		return errNo
	}
	return nil
}

// gatherReport returns the report of maintenance. If there is none, all checks are unknown.
func (a *admin) gatherReport(ctx context.Context) *report {
	r := &report{reasons: []string{}}
	if err := a.unavailable(); err != nil {
		r.Checks = verdict.AllUnknown(err.Error())
		return r
	}

	// While the index is missing, maintenance has no report. Elasticsearch can tell us why.
	if a.knowsMetadata() {
		if err := a.checkMetadata(ctx); err != nil {
			r.refuse(a.reword(err.Error()))
		}
	}

	if err := a.fetchReport(ctx, r); err != nil {
		r.raw = nil
		r.Report = status.Report{Checks: verdict.AllUnknown("no report from maintenance: " + err.Error())}
	}

	if a.single != nil {
		a.adaptReport(ctx, r)
	}
	return r
}

// checkMetadata returns an error if the store's index cannot be used.
func (a *admin) checkMetadata(ctx context.Context) error {
	metadata, err := a.openMetadata()
	if err != nil {
		return err
	}
	defer metadata.Close()

	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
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

// isHostAndPort reports whether text has both, and no other part of a URL. The scheme is not the
// operator's choice: it follows from the host and the settings.
func isHostAndPort(text string) bool {
	parsed, err := url.Parse("//" + text)
	if err != nil || parsed.Host != text {
		return false
	}

	_, err = strconv.ParseUint(parsed.Port(), 10, 16)
	return err == nil && parsed.Hostname() != ""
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

	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()

	address, err := a.findMaintenance(ctx)
	if err != nil {
		return err
	}
	r.Address = address

	body, err := a.askMaintenance(ctx, http.MethodGet, address, "/report")
	if err != nil {
		return err
	}
	defer body.Close() // only read

	if err := json.NewDecoder(body).Decode(&r.raw); err != nil {
		return err
	}
	if err := json.Unmarshal(r.raw, &r.Report); err != nil {
		return err
	}
	if len(r.Checks) == 0 {
		return errors.New("its response has no checks: is it of another release?")
	}
	return nil
}

// askMaintenance sends a request, and returns the body of the response. The caller must close it.
func (a *admin) askMaintenance(ctx context.Context, method, address, path string) (io.ReadCloser, error) {
	target := "https://" + address + path
	if a.trust.IsPlain(address) {
		target = "http://" + address + path
	}

	request, err := http.NewRequestWithContext(ctx, method, target, nil)
	if err != nil {
		return nil, fmt.Errorf("%q is not HOST:PORT", address)
	}

	transport := &http.Transport{DialContext: a.env.Network.Dial, TLSClientConfig: a.trust.Peers}
	httpClient := &http.Client{Transport: transport}
	response, err := httpClient.Do(request)
	if err != nil {
		return nil, fmt.Errorf("%w; if the active program is down, start it or wait for a standby", err)
	}

	if response.StatusCode != http.StatusOK {
		defer response.Body.Close()
		body, _ := io.ReadAll(io.LimitReader(response.Body, maxErrorBody)) // the status alone is enough
		return nil, fmt.Errorf("%s returns %s: %s", request.URL, response.Status, strings.TrimSpace(string(body)))
	}
	return response.Body, nil
}
