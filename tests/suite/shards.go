package suite

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
)

// Layout of an object from chapter 5 on; package rs documents it.
const (
	Shards     = 6
	DataShards = 4
	Stripe     = 512 << 10 // bytes of an object
	Wide       = 16 << 10  // an object of this size has six shards in every chapter
	MaxPiece   = 8 << 20   // bytes of a piece, from chapter 6 on
	MaxPieces  = 32 << 10  // pieces of an object
)

// IsPadding reports whether a shard of an object of size bytes is not stored, because it contains only padding.
func (s *Store) IsPadding(size, shard int) bool {
	return skipsPadding().has(s.chapter) && 0 < shard && shard < DataShards && size <= shard*4096
}

// ShardCount returns how many shards an object has.
func (s *Store) ShardCount(body []byte) int { return s.shardCount(len(body)) }

func (s *Store) shardCount(size int) (n int) {
	for shard := range Shards {
		if !s.IsPadding(size, shard) {
			n++
		}
	}
	return n
}

// RepairTimeout is how long a repair may take on a busy machine. Shards that a GET did not need are checked in the
// background.
const RepairTimeout = time.Minute

// ShardFile returns the path of a shard of an object below a STORE_ROOT, whether or not it exists.
func (s *Store) ShardFile(root string, body []byte, shard int) string {
	return s.PathOf(root, fmt.Sprintf("%s.%d", hash.Of(body).Hex(), shard))
}

// PathOf returns where this chapter keeps the file called name below a STORE_ROOT. Its directory may not exist.
func (s *Store) PathOf(root, name string) string {
	if partitioned().has(s.chapter) {
		return filepath.Join(root, "objects", name[:2], name)
	}
	return filepath.Join(root, "objects", name)
}

// StoredFiles returns the paths of the regular files in objects/ of a STORE_ROOT, and in its partitions.
func StoredFiles(root string) ([]string, error) { return filesBelow(filepath.Join(root, "objects")) }

// Plant writes a file behind the back of its data service, and creates its directory if necessary.
func Plant(t *testing.T, path string, content []byte) {
	t.Helper()
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
	require.NoError(t, os.WriteFile(path, content, 0o600))
}

// ShardFiles returns the path of each shard of an object by number, or "" if it is missing.
func (s *Store) ShardFiles(body []byte) (files [Shards]string) {
	blob := hash.Of(body)
	for _, p := range s.Cluster.Data {
		for i := range files {
			file := s.PathOf(p.Root, fmt.Sprintf("%s.%d", blob.Hex(), i))
			if _, err := os.Stat(file); err == nil {
				files[i] = file // or the last copy, if two API services have repaired it in different places
			}
		}
	}
	return files
}

// CheckShards returns nil if all shards of an object are on disk, equal want, and can be located.
func (s *Store) CheckShards(ctx context.Context, body []byte, want [Shards][]byte) error {
	if err := s.checkShardFiles(body, want); err != nil {
		return err
	}
	locations, err := s.Located(ctx, body)
	if err == nil && len(locations) < s.ShardCount(body) {
		err = fmt.Errorf("%d shards are located", len(locations))
	}
	return err
}

// checkShardFiles compares the shard files on the disks with want. It does not locate them.
func (s *Store) checkShardFiles(body []byte, want [Shards][]byte) error {
	for i, file := range s.ShardFiles(body) {
		if s.IsPadding(len(body), i) {
			continue
		}
		if file == "" {
			return fmt.Errorf("shard %d is missing", i)
		}
		now, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		if !bytes.Equal(now, want[i]) {
			return fmt.Errorf("shard %d differs", i)
		}
	}
	return nil
}

// RequireShards waits until CheckShards returns nil.
func (s *Store) RequireShards(t *testing.T, body []byte, want [Shards][]byte) {
	t.Helper()
	Eventually(t, RepairTimeout, func() error { return s.CheckShards(t.Context(), body, want) })
}

// rereadAfter is how long AwaitRepair waits for a repair before it reads the object again. If a data service is slow, a
// GET reads another shard instead and may miss the damage.
const rereadAfter = 10 * time.Second

// RequireRepaired reads an object and waits until its shards are repaired.
func (s *Store) RequireRepaired(t *testing.T, name string, body []byte, want [Shards][]byte) {
	t.Helper()
	require.NoError(t, s.AwaitRepair(t.Context(), name, body, want))
}

// AwaitRepair waits until the shards of an object are repaired. Any goroutine may call it.
func (s *Store) AwaitRepair(ctx context.Context, name string, body []byte, want [Shards][]byte) error {
	check := func() error { return s.CheckShards(ctx, body, want) }
	if err := s.TryGet(ctx, s.API[0], name, body); err != nil {
		return err
	}
	s.repairs.total.Add(1)
	if poll(rereadAfter, check) == nil {
		return nil
	}
	s.repairs.repeated.Add(1)
	if err := s.TryGet(ctx, s.API[0], name, body); err != nil {
		return err
	}
	return poll(RepairTimeout, check)
}

// tally counts operations, and those that a test had to repeat. The store's contract allows a few of these.
type tally struct{ total, repeated atomic.Int64 }

// requireFew checks that at most one operation in ten was repeated. A single one is always allowed.
func (c *tally) requireFew(t *testing.T, what string) {
	t.Helper()
	total, repeated := c.total.Load(), c.repeated.Load()
	require.LessOrEqual(t, repeated, 1+total/10, "%s: repeated, of %d", what, total)
}

// PutSix puts an object and waits until it has six shards, because a PUT returns after five.
func (s *Store) PutSix(t *testing.T, name string, body []byte) {
	t.Helper()
	s.putUntilLocated(t, name, body, func(int) bool { return true })
}

// putUntilLocated puts an object and waits until the needed shards are located. From chapter 8 on, an API service does
// not add a shard that a busy data service has missed, so after a while the object is put again.
func (s *Store) putUntilLocated(t *testing.T, name string, body []byte, isNeeded func(shard int) bool) {
	t.Helper()
	s.Put(t, name, body)
	put := time.Now()
	Eventually(t, RepairTimeout, func() error {
		locations, err := s.Located(t.Context(), body)
		for shard := range Shards {
			if err == nil && locations[fmt.Sprint(shard)] == "" && isNeeded(shard) {
				err = fmt.Errorf("shard %d is not located: %v", shard, locations)
			}
		}
		if err != nil && !remembering().has(s.chapter) && time.Since(put) > 5*time.Second {
			err, put = errors.Join(err, s.TryPut(t.Context(), s.API[0], name, body)), time.Now()
		}
		return err
	})
}

// PutShards puts body under a new name. It returns the name, and the paths and contents of all shards.
func (s *Store) PutShards(t *testing.T, body []byte) (name string, files [Shards]string, contents [Shards][]byte) {
	t.Helper()
	name = NewName()
	s.putUntilLocated(t, name, body, func(shard int) bool { return !s.IsPadding(len(body), shard) })
	files = s.ShardFiles(body)
	for i, file := range files {
		if s.IsPadding(len(body), i) {
			continue
		}
		require.NotEmpty(t, file, "shard %d", i)
		content, err := os.ReadFile(file)
		require.NoError(t, err)
		contents[i] = content
	}
	return name, files, contents
}

// Located returns the addresses of the data services that hold the shards of body, by shard number.
func (s *Store) Located(ctx context.Context, body []byte) (locations map[string]string, err error) {
	got, err := s.Do(ctx, http.MethodGet, s.API[0]+"/locate/"+url.PathEscape(hash.Of(body).String()), nil)
	if err != nil || got.Status == http.StatusNotFound {
		return nil, err
	}
	if got.Status != http.StatusOK {
		return nil, fmt.Errorf("locate: %d %s", got.Status, got.Body)
	}
	return locations, json.Unmarshal(got.Body, &locations)
}

// RequireLocated waits until locate finds n shards, and returns their addresses. A data service may reply late.
func (s *Store) RequireLocated(t *testing.T, body []byte, n int) (locations map[string]string) {
	t.Helper()
	Eventually(t, recoveryTimeout, func() (err error) {
		if locations, err = s.Located(t.Context(), body); err == nil && len(locations) != n {
			err = fmt.Errorf("want %d shards located, have %v", n, locations)
		}
		return err
	})
	return locations
}

// AwaitSix waits until new objects are spread over six data services. After a restart, a data service gets no shards
// before its first heartbeat.
func (s *Store) AwaitSix(t *testing.T) {
	t.Helper()
	Eventually(t, 2*recoveryTimeout, func() error {
		body, holders := NewBody(Wide), map[string]bool{}
		if err := s.TryPut(t.Context(), s.API[0], NewName(), body); err != nil {
			return err
		}
		locations, err := s.Located(t.Context(), body)
		if err != nil {
			return err
		}
		for _, address := range locations {
			holders[address] = true
		}
		if len(holders) != Shards {
			return fmt.Errorf("spread over %d data services", len(holders))
		}
		return nil
	})
}
