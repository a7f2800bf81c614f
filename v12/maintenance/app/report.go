package app

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"gostore/chapter12/es"
	"gostore/chapter12/maintenance/status"
	"gostore/chapter12/maintenance/verdict"
)

// report gathers the facts about the store, and adds the verdicts on them. It takes at most about a
// second, whatever hangs: slow questions are asked in the background.
func (p *program) report(ctx context.Context) status.Report {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()

	report := p.repairer.Report(ctx)
	report.Address = p.cfg.advertised
	report.ScanInterval = p.cfg.scrub.Interval
	report.PassInterval = p.cfg.gc.OrphanAge
	report.Elasticsearch, report.RabbitMQ = p.prober.Latest()
	report.Restarts = p.restarts.Latest()
	report.Warnings = p.certificates.Warnings()
	if inIndex := p.metadata.LastRemoval(); inIndex.After(report.LastRemoval) {
		report.LastRemoval = inIndex
	}

	report.Clocks = p.clocks.Latest()
	report.WrongClocks = p.wrongClocks.Wrong()
	if jump := p.clocks.Steady.Jump(); jump != 0 {
		report.Warnings = append(report.Warnings, fmt.Sprintf(
			"the clock of maintenance %s has jumped, and is %v the time that decides what expires: "+
				"correct the clock now, because a restart or a handover accepts it, and removes what is old by then",
			p.cfg.advertised, jump))
	}
	report.Warnings = append(report.Warnings, p.space.Warnings()...)

	report.Quotas = p.quotas.Latest()
	report.Warnings = append(report.Warnings, p.quotas.Warnings()...)

	report.KnownFormat = es.Format
	if len(verdict.OlderPrograms(report)) > 0 {
		report.IndexFormat, _ = p.metadata.CurrentFormat(ctx) // after an error, the check is unknown
	}

	report.Time = time.Now()
	report.Checks = verdict.Judge(report)
	return report
}

// serveReport handles GET /report.
func (p *program) serveReport(w http.ResponseWriter, request *http.Request) error {
	report := p.report(request.Context())

	w.Header().Set("Content-Type", "application/json")
	encoder := json.NewEncoder(w)
	encoder.SetIndent("", "  ")
	return encoder.Encode(report)
}
