package app

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"gostore/chapter12/blobs/objectstream"
	"gostore/chapter12/cluster/heartbeat"
	"gostore/chapter12/cluster/members"
	"gostore/common/httpd"
	"gostore/common/peer"
	"gostore/common/rabbitmq"
	"gostore/common/service"
)

// addStoreFlag adds the flag --store, unless the broker has only one store.
func (a *admin) addStoreFlag(cmd *cobra.Command, store *string) {
	if a.single == nil {
		cmd.Flags().StringVar(store, "store", "", "`ID` of the store, if several on this broker have this ES_INDEX")
	}
}

// diskConnection reaches the data services of a store without its index, which may be lost.
type diskConnection struct {
	store        string
	broker       *rabbitmq.Client
	dataServices *members.Members
	peerClient   *peer.Client
	clients      *service.Group
}

// reachDisks waits for the heartbeats of a store. If there is only one, store may be "". The caller
// must close the connection.
func (a *admin) reachDisks(ctx context.Context, store string) (*diskConnection, error) {
	index := a.readMetadataConfig().Index
	broker, err := a.openBroker()
	if err != nil {
		return nil, err
	}

	quiet := slog.New(slog.DiscardHandler)
	c := &diskConnection{
		store:        store,
		broker:       broker,
		dataServices: members.New(heartbeat.NewMonitor(broker), nil, nil, quiet), // loads no map, and invites no disk
		peerClient:   objectstream.NewClient(a.trust.Peers).Client,
		clients:      service.NewGroup(ctx),
	}
	c.peerClient.IsPlain = a.trust.IsPlain
	c.peerClient.Dial = a.env.Network.Dial
	c.peerClient.Store = func(context.Context) (string, error) { return c.store, nil }
	c.clients.Go(broker.Run)

	httpd.AwaitReady(ctx, c.dataServices.Ready)
	if err := c.chooseStore(index); err != nil {
		c.close()
		return nil, err
	}
	c.clients.Go(c.peerClient.Probe)
	return c, nil
}

// chooseStore sets c.store to the store that the data services name in their heartbeats. If there
// are several, the flag --store must have chosen one of them.
func (c *diskConnection) chooseStore(index string) error {
	stores := c.dataServices.Stores(index)
	ids := slices.Sorted(maps.Keys(stores))
	if c.store == "" && len(ids) == 1 {
		c.store = ids[0]
	}
	if slices.Contains(ids, c.store) {
		return nil
	}

	if err := c.dataServices.Ready(); err != nil {
		return err
	}
	return fmt.Errorf("the data services with ES_INDEX=%s belong to the stores %q: "+
		"check that setting, or choose one with --store", index, ids)
}

func (c *diskConnection) close() {
	c.clients.Stop()
}
