package app

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"gostore/chapter12/blobs/objectstream"
	"gostore/chapter12/tenants/buckets"
	"gostore/common/httpd"
)

// confirmCommands returns the commands that end a wait with which the store protects its objects.
func (a *admin) confirmCommands() []*cobra.Command {
	var store string
	run := func(cmd *cobra.Command, args []string) error { return a.runConfirmDate(cmd, args[0], store) }

	date := newCommand("confirm-date YYYY-MM-DD",
		"Confirm today's date, so that locks end and objects expire by it", oneArg, run)
	a.addStoreFlag(date, &store)

	rules := newCommand("confirm-rules",
		"Let lifecycle rules remove objects again after a recovery", noArgs, a.runConfirmRules)
	return []*cobra.Command{date, rules}
}

// runConfirmDate moves the steady time of the data services up to our clock. It needs no index,
// because a recovery may depend on it.
func (a *admin) runConfirmDate(cmd *cobra.Command, date, store string) error {
	now := time.Now()
	if err := checkIsToday(date, now); err != nil {
		return err
	}

	disks, err := a.reachDisks(cmd.Context(), store)
	if err != nil {
		return err
	}
	defer disks.close()

	addresses, err := disks.dataServices.Live()
	if err != nil {
		return err
	}

	a.isChanging = true // one record at the end, so that a missing index does not delay the date
	count, err := confirmDate(cmd.Context(), &objectstream.Client{Client: disks.peerClient}, addresses, now)
	if err != nil {
		return err
	}

	line := fmt.Sprintf("data services that now believe %s: %d", now.UTC().Format(time.RFC3339), count)
	return a.print(map[string]any{"confirmed": now, "dataServices": count}, line)
}

// checkIsToday returns an error unless our clock shows a date, in our time zone or in UTC. The
// operator types the date, because this machine may share the wrong clock.
func checkIsToday(date string, now time.Time) error {
	if _, err := time.Parse(time.DateOnly, date); err != nil {
		return fmt.Errorf("%.40q is not a date: type today's, as YYYY-MM-DD", date)
	}

	if date != now.Format(time.DateOnly) && date != now.UTC().Format(time.DateOnly) {
		return fmt.Errorf("the clock of this machine says %s: if today is %s, correct the clock first",
			now.Format(time.RFC3339), date)
	}
	return nil
}

// confirmDate tells all addresses that a time has come, even if some fail. It returns how many data
// services have accepted it. Those of other stores on the broker refuse, which is no error.
func confirmDate(ctx context.Context, client *objectstream.Client, addresses []string, now time.Time) (int, error) {
	errs := make([]error, len(addresses))

	var requests sync.WaitGroup
	for i, address := range addresses {
		requests.Go(func() { errs[i] = client.ConfirmDate(ctx, address, now) })
	}
	requests.Wait()

	ours := slices.DeleteFunc(errs, isFromOtherStore)
	if err := errors.Join(ours...); err != nil {
		return 0, fmt.Errorf("not all data services have got the date: %w", err)
	}
	return len(ours), nil
}

func isFromOtherStore(err error) bool {
	var refusal *httpd.Error
	return errors.As(err, &refusal) && refusal.Status == http.StatusConflict
}

// runConfirmRules releases the lifecycle rules that a recovery holds.
func (a *admin) runConfirmRules(cmd *cobra.Command, _ []string) error {
	metadata, err := a.openMetadata()
	if err != nil {
		return err
	}
	defer metadata.Close()

	ctx, cancel := context.WithTimeout(cmd.Context(), timeout)
	defer cancel()

	if err := checkIndex(ctx, metadata); err != nil {
		return err
	}

	a.beginChange(ctx)
	store := &buckets.Store{Metadata: metadata}
	names, err := store.ReleaseRules(ctx)
	if err != nil {
		return fmt.Errorf("release the lifecycle rules: %w", err)
	}

	if len(names) == 0 {
		return a.print(map[string][]string{"buckets": {}}, "no lifecycle rules are waiting")
	}
	line := "from the next pass on, the lifecycle rules of these buckets run again: " + strings.Join(names, ", ")
	return a.print(map[string][]string{"buckets": names}, line)
}
