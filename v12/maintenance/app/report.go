package app

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"gostore/chapter12/format"
	"gostore/chapter12/health/status"
	"gostore/chapter12/health/verdict"
	"gostore/chapter12/tenants/buckets"
)

// refreshTimeout is how long a report waits for new facts.
const refreshTimeout = 2 * time.Second

// report gathers the facts about the store, and adds the verdicts on them. It takes at most about
// three seconds, whatever hangs: slow questions go on in the background, and old facts are not
// evidence.
func (p *program) report(ctx context.Context) status.Report {
	p.refresh(ctx)

	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()

	report := p.repairer.Report(ctx)
	report.Address = p.cfg.advertised
	report.ScanInterval = p.cfg.scrub.Interval
	report.PassInterval = p.cfg.gc.OrphanAge
	report.Elasticsearch, report.RabbitMQ = p.prober.Latest()
	p.addUnreadable(report.DataServices)
	report.Restarts = p.disks.Restarts.Latest()
	report.Warnings = p.notices.Warnings()
	if inIndex := p.metadata.LastRemoval(); inIndex.After(report.LastRemoval) {
		report.LastRemoval = inIndex
	}

	report.Clocks = p.clocks.Latest()
	report.WrongClocks = p.notices.WrongClocks()
	report.Warnings = append(report.Warnings, verdict.LagWarnings(report)...)
	report.Warnings = append(report.Warnings, p.heldRulesWarnings(ctx)...)
	report.Warnings = append(report.Warnings, p.space.Warnings()...)

	report.Quotas = p.quotas.Latest()
	report.Warnings = append(report.Warnings, p.quotas.Warnings()...)

	report.KnownFormat = format.Current
	report.OtherReleases = p.dataServices.OtherReleases(report.StoreID)

	report.Time = time.Now()
	report.Checks = verdict.Judge(report)
	return report
}

// heldRulesWarnings reminds the operator of the lifecycle rules that a recovery holds.
func (p *program) heldRulesWarnings(ctx context.Context) []string {
	store := &buckets.Store{Metadata: p.metadata}
	names, _ := store.HeldRules(ctx) // none after an error: the checks report an index that fails
	if len(names) == 0 {
		return nil
	}

	return []string{fmt.Sprintf("since a recovery, the lifecycle rules of these buckets remove nothing: %s; "+
		`check that no withdrawn rule is back, and run "gostore-admin confirm-rules"`, strings.Join(names, ", "))}
}

// addUnreadable adds the partitions that have failed since the last count.
func (p *program) addUnreadable(dataServices map[string]status.DataService) {
	for address, entry := range dataServices {
		if len(entry.Unreadable) == 0 {
			entry.Unreadable = p.disks.Unreadable(address)
			dataServices[address] = entry
		}
	}
}

// refresh fetches the facts that an idle store lets grow old.
func (p *program) refresh(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()

	refreshes := []func(context.Context){
		p.disks.Refresh,
		p.clocks.Refresh,
		p.apiServices.Refresh,
		p.prober.RefreshElasticsearch,
		p.prober.RefreshRabbitMQ,
		p.space.Refresh,
		p.journal.Refresh,
		p.commands.Refresh,
	}

	var running sync.WaitGroup
	for _, refresh := range refreshes {
		running.Go(func() { refresh(ctx) })
	}
	running.Wait()
}

// serveReport handles GET /report.
func (p *program) serveReport(w http.ResponseWriter, request *http.Request) error {
	report := p.report(request.Context())
	report.NameOtherReleases()

	w.Header().Set("Content-Type", "application/json")
	encoder := json.NewEncoder(w)
	encoder.SetIndent("", "  ")
	return encoder.Encode(report)
}
