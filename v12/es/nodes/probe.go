package nodes

import (
	"context"
	"sync"
)

// Probe checks all nodes of the list now. It returns an error or nil for each, by its host and port.
func (t *Transport) Probe(ctx context.Context) map[string]error {
	errs := make([]error, len(t.nodes))
	var checks sync.WaitGroup
	for i, n := range t.nodes {
		checks.Go(func() { errs[i] = t.check(ctx, n).err })
	}
	checks.Wait()

	results := map[string]error{}
	for i, n := range t.nodes {
		results[n.url.Host] = errs[i]
	}
	return results
}

// Get asks the first usable node about its cluster, and decodes the response into value. Like a
// check, it never waits behind other requests.
func (t *Transport) Get(ctx context.Context, path string, value any) error {
	n, err := t.await(ctx)
	if err != nil {
		return err
	}
	return t.get(ctx, n, path, value)
}
