package watch

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"path/filepath"
	"slices"

	"gostore/tools/cluster"
	"gostore/tools/stack"
)

// isLost reports whether a service waits for a recovery of the metadata.
func isLost(services []service) bool {
	return slices.ContainsFunc(services, func(s service) bool { return cluster.NeedsRecovery(s.Note) })
}

// deleteMetadata deletes the indices and templates of the store.
func (p *Page) deleteMetadata(*http.Request) (command string, err error) {
	if !p.ours() {
		return "", errOthers
	}
	c := p.cfg.Cluster
	return c.DeleteMetadataCommand(), stack.DeleteIndices(p.cfg.Servers.URLs().Elasticsearch, c.Index())
}

// recoverMetadata runs admin recover, and responds with a result. If the browser cancels the request, the command is
// killed, and can be run again.
func (p *Page) recoverMetadata(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), commandTimeout)
	defer cancel()
	printed, err := p.cfg.Cluster.Admin(ctx, "recover").CombinedOutput()
	script := filepath.Join(filepath.Dir(p.cfg.Logs), "gostore-admin") // startup.sh writes it
	done := result{Typed: cluster.Quote(script) + " recover", Printed: string(printed)}
	if err != nil {
		done.Error = errors.Join(ctx.Err(), err).Error()
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(done) // an error means that the page was closed
}
