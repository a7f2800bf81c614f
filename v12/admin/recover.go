package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"gostore/chapter12/apiservice/heartbeat"
	"gostore/chapter12/apiservice/members"
	"gostore/chapter12/journal"
	"gostore/common/httpd"
	"gostore/common/metrics"
	"gostore/common/peer"
	"gostore/common/rabbitmq"
	"gostore/common/service"
)

// recovery is the command recover, with its flags.
type recovery struct {
	*admin
	store                              string
	dryRun, acceptLoss, acceptRollback bool
}

func (a *admin) recoverCommand() *cobra.Command {
	r := &recovery{admin: a}
	cmd := command("recover", "Rebuild a lost or outdated index from the journal", 0, r.connect)
	cmd.Flags().BoolVar(&r.dryRun, "dry-run", false, "only say what there is")
	cmd.Flags().BoolVar(&r.acceptLoss, "accept-loss", false, "go on if the journal is incomplete, or older than the index")
	cmd.Flags().BoolVar(&r.acceptRollback, "accept-rollback", false, "keep the outdated index, and discard the journal")
	cmd.Flags().StringVar(&r.store, "store", "", "`ID` of the store, if several on this broker have this ES_INDEX")
	cmd.MarkFlagsMutuallyExclusive("accept-loss", "accept-rollback")
	return cmd
}

// run says what there is, recovers, and says what it has done.
func (r *recovery) run(ctx context.Context, found *journal.Recovery) (err error) {
	summary := fmt.Sprintf("store %s, %d data services\nsegments in the journal: %d, up to number %d\n",
		found.Store, found.DataServices, found.Segments, found.Segment)
	if at := found.Complete; !at.IsZero() {
		summary += fmt.Sprintf("it is complete up to %s, %v ago; an idle store writes no segments\n",
			at.Format(time.RFC3339), time.Since(at).Round(time.Second))
	}
	_, _ = fmt.Fprint(r.stderr, summary) // like progress
	var lines []string
	switch {
	case !found.Needed:
		lines = append(lines, "the index is up to date: there is nothing to recover")
	case r.dryRun:
		lines = append(lines, "the index is lost or outdated: run this without --dry-run")
	case r.acceptRollback:
		err = found.AcceptRollback(ctx)
	default:
		err = found.Run(ctx, r.acceptLoss, r.progress)
	}
	if errors.Is(err, journal.ErrIncomplete) {
		err = fmt.Errorf("%w: start the missing data services and try again, or add --accept-loss", err)
	}
	return cmp.Or(err, r.print(found, append(lines, outcome(found)...)...))
}

func outcome(r *journal.Recovery) (lines []string) {
	for _, why := range r.Unreadable {
		lines = append(lines, "cannot read "+why)
	}
	if r.Index == "" {
		return lines
	}
	for _, v := range r.Versions {
		lines = append(lines, fmt.Sprintf("added again: %q, version %d is now %d", v.Name, v.Was, v.Version))
	}
	for _, name := range r.Buckets {
		lines = append(lines, "kept bucket "+name)
	}
	for _, name := range r.Opened {
		lines = append(lines, "check who may use bucket "+name+": the journal may allow more than the old index did")
	}
	if r.OldIndex != "" {
		lines = append(lines, "the old index is kept as "+r.OldIndex+": delete it when you no longer need it")
	}
	if r.Changes > 0 {
		lines = append(lines, fmt.Sprintf("changes replayed: %d, gaps filled: %d", r.Changes, r.Gaps))
	}
	return append(lines, "the store now uses index "+r.Index)
}

// connect learns from the heartbeats which store the data services belong to, and calls run.
func (r *recovery) connect(cmd *cobra.Command, _ []string) error {
	url := r.env.Required("RABBITMQ_SERVER", "URL of the broker")
	prefix := r.env.Optional("RABBITMQ_PREFIX", "prefix of exchange names")
	metadata, err := r.metadata()
	if err != nil {
		return err
	}

	quiet := slog.New(slog.DiscardHandler)
	broker, err := rabbitmq.New(url, prefix, r.certs.Servers, metrics.New(), quiet)
	if err != nil {
		return err
	}
	dataServices := members.New(heartbeat.NewMonitor(broker), nil, nil, quiet)
	peers := peer.New(r.certs.Peers)
	peers.Store = func(context.Context) (string, error) { return r.store, nil }

	ctx := cmd.Context()
	clients := service.NewGroup(ctx)
	defer clients.Stop()
	clients.Go(broker.Run)

	httpd.AwaitReady(ctx, dataServices.Ready)
	stores := slices.Sorted(maps.Keys(dataServices.Stores(metadata.Indices().Name())))
	if r.store == "" && len(stores) == 1 {
		r.store = stores[0]
	}
	if !slices.Contains(stores, r.store) {
		return cmp.Or(dataServices.Ready(), fmt.Errorf("the data services with ES_INDEX=%s belong to the stores %q: "+
			"check that setting, or choose one with --store", metadata.Indices().Name(), stores))
	}

	clients.Go(peers.Probe)
	disks, err := journal.NewDisks(broker, dataServices, peers, quiet)
	if err != nil {
		return err
	}
	found, err := journal.Find(ctx, disks, metadata, r.store)
	if err == nil && !found.Needed && !r.dryRun {
		err = metadata.Indices().EnsureAuxiliary(ctx)
	}
	if err != nil {
		return err
	}
	return r.run(ctx, found)
}
