package leases

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/chapter12/lock"
	"gostore/chapter12/tenants/buckets"
)

// TestCheckTriesDefault has clocks that disagree. A write that needs the default must be refused before
// it stores shards, or a client that retries fills the disks with orphans.
func TestCheckTriesDefault(t *testing.T) {
	metadata := newMetadata(t)
	store := &buckets.Store{Metadata: metadata}
	err := store.Change(t.Context(), func(all map[string]buckets.Bucket) error {
		oneDay := lock.Default{Mode: lock.Compliance, Days: 1}
		all["locked"] = buckets.Bucket{Created: time.Now(), ObjectLock: true, DefaultRetention: oneDay}
		return nil
	})
	require.NoError(t, err)

	var clockErr error
	defaults := buckets.Defaults{Store: store, Now: func() (time.Time, error) { return time.Now(), clockErr }}
	client := New(nil, nil, nil, metadata)
	client.ApplyDefault = defaults.Apply

	version := es.Metadata{Name: "locked/cat", Headers: map[string]string{}}
	require.NoError(t, client.CheckVersion(t.Context(), version))
	require.Empty(t, version.Headers, "the retention must not count from the check")

	clockErr = errors.New("the clocks disagree")
	require.ErrorIs(t, client.CheckVersion(t.Context(), version), clockErr)

	version.SetLock(lock.Lock{Retention: lock.NewRetention(lock.Governance, time.Now().Add(time.Hour))})
	require.NoError(t, client.CheckVersion(t.Context(), version))
}
