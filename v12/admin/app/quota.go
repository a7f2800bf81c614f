package app

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"gostore/chapter12/es"
	"gostore/chapter12/internal/task"
	"gostore/chapter12/internal/units"
	"gostore/chapter12/tenants/buckets"
	"gostore/chapter12/tenants/quota"
	"gostore/common/metrics"
)

// quotaDelay is how long the API services need to see a change of the quotas.
const quotaDelay = 2 * quota.MaxAge

// quotaCommand returns the command quota, with its subcommands.
func (a *admin) quotaCommand() *cobra.Command {
	set := newCommand("set BUCKET SIZE", "Limit the bytes in a bucket", twoArgs, a.onIndex(a.setQuota))
	set.Args = cobra.MatchAll(set.Args, checkSize)
	set.Example = "  gostore-admin quota set backup 500GiB"

	remove := newCommand("remove BUCKET", "End the quota of a bucket", oneArg, a.onIndex(a.removeQuota))

	list := newCommand("quota [COMMAND]", "List or edit the quotas of buckets", noArgs, a.onIndex(a.listQuotas))
	list.AddCommand(set, remove)
	return list
}

// onIndex returns an action that calls run with the store's index, unless that is outdated. A recovery
// would discard a change to such an index.
func (a *admin) onIndex(run func(context.Context, *es.Client, []string) error) action {
	return func(cmd *cobra.Command, args []string) error {
		metadata, err := a.openMetadata()
		if err != nil {
			return err
		}
		defer metadata.Close()

		if err := a.checkBeforeChange(cmd.Context(), metadata); err != nil {
			return err
		}
		return run(cmd.Context(), metadata, args)
	}
}

// listQuotas counts the buckets that have a quota, and prints their limits and use.
func (a *admin) listQuotas(ctx context.Context, metadata *es.Client, _ []string) error {
	limits, count, err := countQuotas(ctx, metadata)
	if err != nil {
		return err
	}
	return a.printQuotas(limits, count)
}

func countQuotas(ctx context.Context, metadata *es.Client) (quota.Limits, quota.Count, error) {
	limits, err := quota.LoadLimits(ctx, metadata)
	if err != nil {
		return nil, quota.Count{}, err
	}

	count, err := quota.NewCounter(metadata).Count(ctx, limits)
	return limits, count, err
}

// recountQuotas replaces the count after a recovery. The journal does not have it, and an API
// service that was idle would take full buckets for empty. After a failure, that lasts until
// maintenance counts.
func (a *admin) recountQuotas(ctx context.Context, metadata *es.Client) {
	ctx, cancel := context.WithTimeout(ctx, quota.MaxCountAge)
	defer cancel()

	limits, err := quota.LoadLimits(ctx, metadata)
	if err == nil && len(limits) > 0 {
		err = publishCount(ctx, metadata, limits)
	}
	if err != nil {
		_, _ = fmt.Fprintf(a.stderr, "note: the buckets with a quota could not be counted: %s\n", a.reword(err.Error()))
	}
}

func publishCount(ctx context.Context, metadata *es.Client, limits quota.Limits) error {
	count, err := quota.NewCounter(metadata).Count(ctx, limits)
	if err != nil {
		return err
	}
	return count.Publish(ctx, metadata)
}

func (a *admin) printQuotas(limits quota.Limits, count quota.Count) error {
	byBucket := map[string]metrics.Quota{}
	lines := []string{"BUCKET\tQUOTA\tUSED\tUSE"}

	for _, bucket := range slices.Sorted(maps.Keys(limits)) {
		use := metrics.Quota{Limit: limits[bucket], Used: count.Bytes[bucket]}
		byBucket[bucket] = use

		limit := humanize.IBytes(uint64(use.Limit))
		used := humanize.IBytes(uint64(use.Used))
		lines = append(lines, fmt.Sprintf("%s\t%s\t%s\t%d %%", bucket, limit, used, use.Percent()))
	}
	return a.print(byBucket, lines...)
}

// setQuota sets the quota of a bucket, and returns when it holds.
func (a *admin) setQuota(ctx context.Context, metadata *es.Client, args []string) error {
	bucket := args[0]
	limit, _ := units.ParseSize(args[1]) // checkSize has accepted it

	if err := a.checkBucket(ctx, metadata, bucket); err != nil {
		return err
	}

	a.beginChange(ctx)
	err := quota.ChangeLimits(ctx, metadata, func(limits quota.Limits) error {
		limits[bucket] = limit
		return nil
	})
	if err != nil {
		return err
	}

	// Without a count, the API services would take the bucket for empty until maintenance has one.
	_, count, err := countQuotas(ctx, metadata)
	if err != nil {
		return fmt.Errorf("the quota is set, but the bucket could not be counted: %w", err)
	}
	if err := count.Publish(ctx, metadata); err != nil {
		return fmt.Errorf("the quota is set, but its count could not be saved: %w", err)
	}

	task.Sleep(ctx, quotaDelay)
	return a.printQuotas(quota.Limits{bucket: limit}, count)
}

// checkBucket returns an error if no bucket can have this name. It prints a note if none has it yet,
// because the name may be mistyped.
func (a *admin) checkBucket(ctx context.Context, metadata *es.Client, name string) error {
	store := &buckets.Store{Metadata: metadata}
	bucket, err := store.Current(ctx, name)
	if err != nil {
		return err
	}
	if bucket.Exists() {
		return nil
	}

	if err := buckets.CheckName(name); err != nil {
		return err
	}
	_, _ = fmt.Fprintf(a.stderr, "note: there is no bucket %s yet; the quota belongs to the name\n", name)
	return nil
}

// removeQuota ends the quota of a bucket, and returns when it no longer holds.
func (a *admin) removeQuota(ctx context.Context, metadata *es.Client, args []string) error {
	bucket := args[0]

	a.beginChange(ctx)
	err := quota.ChangeLimits(ctx, metadata, func(limits quota.Limits) error {
		if _, ok := limits[bucket]; !ok {
			return fmt.Errorf("bucket %.80q has no quota", bucket)
		}

		delete(limits, bucket)
		return nil
	})
	if err != nil {
		return err
	}

	task.Sleep(ctx, quotaDelay)
	return a.print(map[string]string{"removed": bucket}, "bucket "+bucket+" no longer has a quota")
}

// checkSize returns an error unless the second argument is a size.
func checkSize(_ *cobra.Command, args []string) error {
	_, err := units.ParseSize(args[1])
	return err
}
