package app

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"gostore/chapter12/blobs/erasure"
	"gostore/chapter12/blobs/leases"
	"gostore/chapter12/blobs/locate"
	"gostore/chapter12/blobs/objectstream"
	"gostore/chapter12/cluster/clock"
	"gostore/chapter12/cluster/gate"
	"gostore/chapter12/cluster/heartbeat"
	"gostore/chapter12/cluster/members"
	"gostore/chapter12/es"
	"gostore/chapter12/rs"
	"gostore/chapter12/tenants/buckets"
	"gostore/common/httpd"
	"gostore/common/metrics"
	"gostore/common/service"
)

// connection has the parts of an API service that a command needs to change versions or shards.
type connection struct {
	store    *buckets.Store
	leases   *leases.Client
	repairer *erasure.Repairer
	gate     *gate.Gate
	clocks   *clock.Watcher
	clients  *service.Group
}

// connect returns a connection that has passed admit. The caller must close it.
func (a *admin) connect(ctx context.Context) (*connection, error) {
	cfg := a.readMetadataConfig()
	cfg.FormatAge = 2 * time.Second // the gate has just checked, so a write need not
	broker, err := a.openBroker()
	if err != nil {
		return nil, err
	}

	metadata, err := a.openMetadataWith(cfg)
	if err != nil {
		return nil, err
	}
	broker.Store = metadata.StoreID

	quiet := slog.New(slog.DiscardHandler)
	dataClient := a.newDataClient(metadata)
	shardClient, err := erasure.NewClient(dataClient.WithReserve(objectstream.HalfReserve), quiet)
	if err != nil {
		metadata.Close()
		return nil, err
	}

	monitor := heartbeat.NewMonitor(broker).WithRollCall()
	dataServices := members.New(monitor, metadata.Document("map"), nil, quiet) // invites no disk
	locator := locate.NewLocator(broker, dataServices, dataClient.Client, metrics.New().Locates(), quiet)

	c := &connection{
		store:    &buckets.Store{Metadata: metadata},
		leases:   leases.New(locator, dataServices.Live, dataClient, metadata),
		repairer: erasure.NewRepairer(shardClient, locator, dataServices, metrics.New().Repaired(), quiet),
		gate:     gate.New(metadata, dataServices),
		clocks:   clock.NewWatcher(dataServices, dataClient.Date, quiet),
		clients:  service.NewGroup(context.WithoutCancel(ctx)),
	}
	c.leases.CheckClock = c.checkClock
	c.leases.ApplyDefault = buckets.Defaults{Store: c.store, Now: c.clocks.AtMost}.Apply

	c.clients.Go(broker.Run)
	c.clients.Go(dataClient.Probe)
	c.clients.Go(c.gate.Run)
	c.clients.Go(c.clocks.Run)

	if err := c.await(ctx, dataServices); err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

// newDataClient returns a client for the data services of the store with this index.
func (a *admin) newDataClient(metadata *es.Client) *objectstream.Client {
	client := objectstream.NewClient(a.trust.Peers)
	client.IsPlain = a.trust.IsPlain
	client.Dial = a.env.Network.Dial
	client.Store = metadata.StoreID
	return client
}

// await waits for the heartbeats, and returns an error unless versions may be changed.
func (c *connection) await(ctx context.Context, dataServices *members.Members) error {
	if err := checkIndex(ctx, c.store.Metadata); err != nil {
		return err
	}
	if err := dataServices.Load(ctx); err != nil {
		return err
	}

	httpd.AwaitReady(ctx, dataServices.Ready)
	if err := c.admit(ctx); err != nil {
		return err
	}

	// With fewer, nothing could contradict an outdated index or a wrong clock.
	if err := c.gate.Problem(); err != nil {
		return fmt.Errorf(`this command needs %d data services, but %w: "gostore-admin status" shows which are down`,
			rs.DataShards, err)
	}
	return nil
}

// admit returns an error while the index is outdated, or our clock is wrong.
func (c *connection) admit(ctx context.Context) error {
	if err := c.gate.Admit(ctx); err != nil {
		return err
	}
	return c.checkClock()
}

func (c *connection) checkClock() error {
	offset := c.clocks.OwnOffset()
	if offset == 0 {
		return nil
	}
	return httpd.Unavailable("the clock of this machine is %v most data services: "+
		"correct it, or run the command on another machine", offset)
}

func (c *connection) close() {
	c.clients.Stop()
	c.store.Metadata.Close()
}

// findBucket returns the settings of a bucket, which must exist.
func (c *connection) findBucket(ctx context.Context, name string) (buckets.Bucket, error) {
	bucket, err := c.store.Current(ctx, name)
	if err != nil {
		return buckets.Bucket{}, err
	}
	if !bucket.Exists() {
		return buckets.Bucket{}, fmt.Errorf(`there is no bucket %.80q: "gostore-admin usage" lists the buckets`, name)
	}
	return bucket, nil
}

// selection has the flags that the commands for many keys share.
type selection struct {
	prefix string
	dryRun bool
}

func (s *selection) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&s.prefix, "prefix", "", "only the keys that begin with `TEXT`")
	cmd.Flags().BoolVar(&s.dryRun, "dry-run", false, "only say what would happen")
	cmd.Args = cobra.MatchAll(cmd.Args, s.checkPrefix)
}

func (s *selection) checkPrefix(*cobra.Command, []string) error {
	if !utf8.ValidString(s.prefix) {
		return errors.New("--prefix must be UTF-8")
	}
	return nil
}

// describe returns a text such as `bucket backup with the prefix "data/"`.
func (s *selection) describe(bucket string) string {
	if s.prefix == "" {
		return "bucket " + bucket
	}
	return fmt.Sprintf("bucket %s with the prefix %q", bucket, s.prefix)
}
