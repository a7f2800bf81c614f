package buckets

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/chapter12/lock"
	"gostore/common/httpd"
	"gostore/tools/gate"
)

// newDefaults returns the defaults of a store whose bucket "locked" has COMPLIANCE for a day. Its bucket
// "plain" has none. Its clock stands still.
func newDefaults(t *testing.T, indexURL string) Defaults {
	store := newStore(t, indexURL)
	setOwner(t, store, "plain", "alice")
	setDefault(t, store, lock.Default{Mode: lock.Compliance, Days: 1})

	now := func() (time.Time, error) { return time.Date(2030, 6, 15, 12, 0, 0, 1, time.UTC), nil }
	return Defaults{Store: store, Now: now}
}

func setDefault(t *testing.T, store *Store, period lock.Default) {
	err := store.Change(t.Context(), func(all map[string]Bucket) error {
		all["locked"] = Bucket{Created: time.Now(), Versioning: "Enabled", ObjectLock: true, DefaultRetention: period}
		return nil
	})
	require.NoError(t, err)
}

// TestWhoGetsTheDefault checks which new versions get a bucket's default. If it fails, an upload escapes
// the lock, or something that the store must remove is locked.
func TestWhoGetsTheDefault(t *testing.T) {
	defaults := newDefaults(t, startIndex(t))
	oneDay := lock.Retention{Mode: lock.Compliance, Until: "2030-06-16T12:00:01Z"}
	weaker := lock.Retention{Mode: lock.Governance, Until: "2030-06-15T13:00:00Z"}

	for _, test := range []struct {
		name, kind string
		own, want  lock.Lock
	}{
		{name: "locked/cat", kind: "numbered", want: lock.Lock{Retention: oneDay}},
		{name: "locked/folder/cat", kind: "native", want: lock.Lock{Retention: oneDay}},
		{"locked/cat", "numbered", lock.Lock{Hold: lock.On}, lock.Lock{Retention: oneDay, Hold: lock.On}},
		{"locked/cat", "numbered", lock.Lock{Hold: lock.Off}, lock.Lock{Retention: oneDay, Hold: lock.Off}},
		{"locked/cat", "numbered", lock.Lock{Retention: weaker}, lock.Lock{Retention: weaker}},

		{name: "plain/cat", kind: "null"},
		{name: "locked/cat", kind: "marker"},
		{name: "locked/cat", kind: "native-marker"},
		{name: "locked", kind: "native"},
		{name: "plain/cat", kind: "numbered"},
		{name: "missing/cat", kind: "native"},
		{name: PartsPrefix + "locked/cat", kind: "numbered"},
	} {
		version := kinds()[test.kind]
		version.Name = test.name
		version.SetLock(test.own)

		_, err := defaults.Apply(t.Context(), &version)
		require.NoError(t, err)
		assert.Equal(t, test.want, version.Lock(), "%+v", test)
	}
}

// TestNullVersionEscapesNoDefault has a write that got the ID "null" before its bucket had object lock.
// Nobody could ever lock that version, so the client must write it again.
func TestNullVersionEscapesNoDefault(t *testing.T) {
	version := kinds()["null"]
	version.Name = "locked/cat"

	_, err := newDefaults(t, startIndex(t)).Apply(t.Context(), &version)
	require.True(t, httpd.IsUnavailable(err), err)
}

// TestDefaultOfAnotherService changes a default through another API service. An older cache than MaxAge must
// not count, because that service has told its client by then that the change holds.
func TestDefaultOfAnotherService(t *testing.T) {
	indexURL := startIndex(t)
	defaults := newDefaults(t, indexURL)
	_, err := defaults.Apply(t.Context(), &es.Metadata{Name: "locked/cat", Hash: "any"})
	require.NoError(t, err)

	setDefault(t, newStore(t, indexURL), lock.Default{Mode: lock.Governance, Years: 1})
	defaults.Store.cachedAt = time.Now().Add(-MaxAge)

	version := es.Metadata{Name: "locked/cat", Hash: "any"}
	_, err = defaults.Apply(t.Context(), &version)
	require.NoError(t, err)
	require.Equal(t, lock.Retention{Mode: lock.Governance, Until: "2031-06-15T12:00:01Z"}, version.Lock().Retention)
}

// TestUnknownDefaultFails takes away the clock, and then the settings. A write must fail instead of adding
// a version without its lock. Buckets without a default need no clock.
func TestUnknownDefaultFails(t *testing.T) {
	indexURL, setFault := gate.HTTP(t, startIndex(t))
	defaults := newDefaults(t, indexURL)
	apply := func(name string) error {
		_, err := defaults.Apply(t.Context(), &es.Metadata{Name: name, Hash: "any"})
		return err
	}

	errClock := errors.New("the clocks disagree")
	defaults.Now = func() (time.Time, error) { return time.Time{}, errClock }
	require.ErrorIs(t, apply("locked/cat"), errClock)
	require.NoError(t, apply("plain/cat"))

	setFault(func(r *http.Request, _ string) (int, string) {
		if strings.Contains(r.URL.Path, "/_doc/") {
			return http.StatusForbidden, `{"error":{"type":"exception","reason":"refused"},"status":403}`
		}
		return 0, ""
	})
	defaults.Store.cachedAt = time.Now().Add(-MaxAge)
	require.Error(t, apply("plain/cat"))
}

// TestConfirmTakesBackOnlyTheDefault replaces a bucket while native writes add versions to it. If a
// default stays, the next owner of the name cannot delete that version. If another lock ends, its
// client was told a lie.
func TestConfirmTakesBackOnlyTheDefault(t *testing.T) {
	defaults := newDefaults(t, startIndex(t))
	metadata := defaults.Store.Metadata

	var bucket Bucket
	add := func(kind string) es.Metadata {
		version := kinds()[kind]
		version.Name = "locked/cat"

		var err error
		bucket, err = defaults.Apply(t.Context(), &version)
		require.NoError(t, err)
		version.Version, err = metadata.Add(t.Context(), version)
		require.NoError(t, err)
		return version
	}
	confirmedLock := func(version es.Metadata) lock.Lock {
		hungUp, cancel := context.WithCancel(t.Context())
		cancel()
		require.NoError(t, defaults.Confirm(hungUp, bucket, version))

		stored, err := metadata.Version(t.Context(), version.Name, version.Version)
		require.NoError(t, err)
		return stored.Lock()
	}

	native := add("native")
	held := add("native")
	ofS3 := add("numbered")
	require.Equal(t, native.Lock(), confirmedLock(native), "the bucket still exists")

	hold := lock.Lock{Retention: held.Lock().Retention, Hold: lock.On}
	err := metadata.ChangeLock(t.Context(), held, func(lock.Lock) (lock.Lock, error) { return hold, nil })
	require.NoError(t, err)

	err = defaults.Store.Change(t.Context(), func(all map[string]Bucket) error {
		successor := all["locked"]
		successor.ID = "successor"
		all["locked"] = successor
		return nil
	})
	require.NoError(t, err)

	assert.Zero(t, confirmedLock(native))
	assert.Equal(t, hold, confirmedLock(held))
	assert.Equal(t, ofS3.Lock(), confirmedLock(ofS3))
}
