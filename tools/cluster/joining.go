package cluster

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// founders is how many empty disks a store that Grows accepts without STORE_ID.
const founders = 6

// MinData returns how many data services a new store needs to become healthy. With a journal, two
// empty disks might be replacements in a store that has lost its index.
func MinData(chapter string) int {
	if HasAdmin(chapter) {
		return 3
	}
	return 1
}

// StoreID returns the identity of the store, or "" while no data service is bound to it.
// Do not call it during AddData.
func (c *Cluster) StoreID() string {
	for _, p := range c.Data {
		if line, err := os.ReadFile(filepath.Join(p.Root, "store")); err == nil {
			return strings.TrimSpace(string(line))
		}
	}
	return ""
}

// joinSettings returns the settings that an empty disk needs to join the store.
func (c *Cluster) joinSettings() []string { return []string{"STORE_ID=" + c.StoreID()} }

// nameStore gives STORE_ID to the data services, if there are too many to join without it.
func (c *Cluster) nameStore(ctx context.Context) error {
	if !Grows(c.cfg.Chapter) || len(c.Data) <= founders {
		return nil
	}

	if c.StoreID() == "" {
		if err := c.createStore(ctx); err != nil {
			return err
		}
	}

	for _, p := range c.Data {
		p.Env = append(p.Env, c.joinSettings()...)
	}
	return nil
}

// createStore creates the store with MinData data services and one API service. Then it stops the
// API service, which would miss the other data services.
func (c *Cluster) createStore(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()

	data := c.Data[:MinData(c.cfg.Chapter)]
	api := c.API[0]
	for _, p := range append(slices.Clone(data), api) {
		if err := p.Start(); err != nil {
			return err
		}
		if err := p.AwaitHealthy(ctx); err != nil {
			return err
		}
	}

	if c.StoreID() == "" { // an API service is healthy only once a data service has joined
		err := errors.New("no data service has joined the store")
		return errors.Join(err, api.Stop())
	}
	return api.Stop()
}
