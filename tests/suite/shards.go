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
	"gostore/tools/locale"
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

// IsPadding reports whether a shard of an object of size bytes is not stored, because it contains
// only padding.
func (s *Store) IsPadding(size, shard int) bool {
	if !skipsPadding().has(s.chapter) {
		return false
	}
	if shard == 0 || shard >= DataShards {
		return false // the first shard and the parity shards are always stored
	}

	const minBlockSize = 4096
	return size <= shard*minBlockSize
}

// ShardCount returns how many shards an object has.
func (s *Store) ShardCount(body []byte) int { return s.shardCount(len(body)) }

func (s *Store) shardCount(size int) int {
	count := 0
	for shard := range Shards {
		if !s.IsPadding(size, shard) {
			count++
		}
	}
	return count
}

// RepairTimeout is how long a repair may take on a busy machine. Shards that a GET did not need are
// checked in the background.
const RepairTimeout = time.Minute

// ShardFile returns the path of a shard of an object below a STORE_ROOT, whether or not it exists.
func (s *Store) ShardFile(root string, body []byte, shard int) string {
	return s.PathOf(root, fmt.Sprintf("%s.%d", hash.Of(body).Hex(), shard))
}

// PathOf returns where this chapter keeps the file called name below a STORE_ROOT. Its directory
// may not exist.
func (s *Store) PathOf(root, name string) string {
	if partitioned().has(s.chapter) {
		return filepath.Join(root, "objects", name[:2], name)
	}
	return filepath.Join(root, "objects", name)
}

// StoredFiles returns the paths of the regular files in objects/ of a STORE_ROOT, and in its
// partitions.
func StoredFiles(root string) ([]string, error) { return filesBelow(filepath.Join(root, "objects")) }

// Plant writes a file behind the back of its data service, and creates its directory if necessary.
func Plant(t *testing.T, path string, content []byte) {
	t.Helper()
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
	require.NoError(t, os.WriteFile(path, content, 0o600))
}

// ShardFiles returns the path of each shard of an object by number, or "" if it is missing. If two
// API services have repaired a shard in different locations, it returns the last copy.
func (s *Store) ShardFiles(body []byte) [Shards]string {
	hexHash := hash.Of(body).Hex()

	var files [Shards]string
	for _, p := range s.Cluster.Data {
		for shard := range Shards {
			file := s.PathOf(p.Root, fmt.Sprintf("%s.%d", hexHash, shard))
			if _, err := os.Stat(file); err == nil {
				files[shard] = file
			}
		}
	}
	return files
}

// CheckPlacement returns nil if body has n shard files, and no data service has more than two.
func (s *Store) CheckPlacement(t *testing.T, body []byte, n int) error {
	t.Helper()
	files := s.contentFiles(t, body)
	if len(files) != n {
		return fmt.Errorf("an object has %d shard files instead of %d", len(files), n)
	}

	numShards := map[string]int{} // by data service
	for _, file := range files {
		owner := s.OwnerOf(t, file).Name
		numShards[owner]++
		if numShards[owner] > 2 {
			return fmt.Errorf("three shards of an object are on %s", owner)
		}
	}
	return nil
}

// CheckShards returns nil if all shards of an object are on disk, equal want, and can be located.
func (s *Store) CheckShards(ctx context.Context, body []byte, want [Shards][]byte) error {
	if err := s.checkShardFiles(body, want); err != nil {
		return err
	}

	locations, err := s.Located(ctx, body)
	if err != nil {
		return err
	}
	if len(locations) < s.ShardCount(body) {
		return fmt.Errorf("all shards are on disk, but only %d are located", len(locations))
	}
	return nil
}

// checkShardFiles compares the shard files on the disks with want. It does not locate them.
func (s *Store) checkShardFiles(body []byte, want [Shards][]byte) error {
	for shard, file := range s.ShardFiles(body) {
		if s.IsPadding(len(body), shard) {
			continue
		}
		if file == "" {
			return fmt.Errorf("shard %d was not repaired: its file should be back, but is missing", shard)
		}

		content, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		if !bytes.Equal(content, want[shard]) {
			return fmt.Errorf("shard %d was not repaired: its file should have the original bytes, but has others", shard)
		}
	}
	return nil
}

// RequireShards waits until CheckShards returns nil.
func (s *Store) RequireShards(t *testing.T, body []byte, want [Shards][]byte) {
	t.Helper()
	Eventually(t, RepairTimeout, func() error { return s.CheckShards(t.Context(), body, want) })
}

// rereadAfter is how long AwaitRepair waits for a repair before it reads the object again. If a
// data service is slow, a GET reads another shard instead and may miss the damage.
const rereadAfter = 10 * time.Second

// RequireRepaired reads an object and waits until its shards are repaired.
func (s *Store) RequireRepaired(t *testing.T, name string, body []byte, want [Shards][]byte) {
	t.Helper()
	require.NoError(t, s.AwaitRepair(t.Context(), name, body, want))
}

// AwaitRepair reads an object and waits until its shards equal want. Any goroutine may call it.
func (s *Store) AwaitRepair(ctx context.Context, name string, body []byte, want [Shards][]byte) error {
	checkRepaired := func() error { return s.CheckShards(ctx, body, want) }

	if err := s.TryGet(ctx, s.API[0], name, body); err != nil {
		return err
	}
	s.rereads.total.Add(1)
	if err := poll(rereadAfter, checkRepaired); err == nil {
		return nil
	}

	// The first GET may have read other shards, and missed the damage.
	s.rereads.repeated.Add(1)
	if err := s.TryGet(ctx, s.API[0], name, body); err != nil {
		return err
	}
	return poll(RepairTimeout, checkRepaired)
}

// rereads counts the GETs that should start a repair, and those that a test had to repeat. The
// store's contract allows a few of these, and a busy machine causes more.
type rereads struct{ total, repeated atomic.Int64 }

// summary returns a line with the counts, or "" if no GET was repeated.
func (r *rereads) summary() string {
	repeated := r.repeated.Load()
	if repeated == 0 {
		return ""
	}
	return locale.Say("%d of %d GETs had to be repeated before the damage was repaired. A busy machine causes that.\n",
		"有 %d 次 GET（共 %d 次）重发之后，损坏才得到修复。机器繁忙时会出现这种情况。\n", repeated, r.total.Load())
}

// requireFew checks that at most one GET in ten was repeated. A single one is always allowed.
func (r *rereads) requireFew(t *testing.T) {
	t.Helper()
	total := r.total.Load()
	repeated := r.repeated.Load()
	require.LessOrEqual(t, repeated, 1+total/10,
		"%d of %d GETs had to be repeated before the damage was repaired; -all allows one in ten", repeated, total)
}

// PutSix puts an object and waits until it has six shards, because a PUT returns after five.
func (s *Store) PutSix(t *testing.T, name string, body []byte) {
	t.Helper()
	s.putUntilLocated(t, name, body, func(int) bool { return true })
}

// putUntilLocated puts an object and waits until the needed shards are located. From chapter 8 on,
// an API service does not add a shard that a busy data service has missed, so after a while the
// object is put again.
func (s *Store) putUntilLocated(t *testing.T, name string, body []byte, isNeeded func(shard int) bool) {
	t.Helper()
	s.Put(t, name, body)
	lastPut := time.Now()

	Eventually(t, RepairTimeout, func() error {
		err := s.checkNeededAreLocated(t.Context(), body, isNeeded)
		if err == nil {
			return nil
		}

		apiAddsShards := remembering().has(s.chapter)
		if apiAddsShards || time.Since(lastPut) <= 5*time.Second {
			return err
		}

		putErr := s.TryPut(t.Context(), s.API[0], name, body)
		lastPut = time.Now()
		return errors.Join(err, putErr)
	})
}

// checkNeededAreLocated returns nil if locate finds every shard of body that isNeeded selects.
func (s *Store) checkNeededAreLocated(ctx context.Context, body []byte, isNeeded func(shard int) bool) error {
	locations, err := s.Located(ctx, body)
	if err != nil {
		return err
	}

	for shard := range Shards {
		if locations[fmt.Sprint(shard)] == "" && isNeeded(shard) {
			return fmt.Errorf("a PUT got 200, but no data service reports its shard %d", shard)
		}
	}
	return nil
}

// PutShards puts body under a new name. It returns the name, and the paths and contents of all
// shards.
func (s *Store) PutShards(t *testing.T, body []byte) (name string, files [Shards]string, contents [Shards][]byte) {
	t.Helper()
	name = NewName()
	isStored := func(shard int) bool { return !s.IsPadding(len(body), shard) }
	s.putUntilLocated(t, name, body, isStored)

	files = s.ShardFiles(body)
	for shard, file := range files {
		if !isStored(shard) {
			continue
		}
		require.NotEmpty(t, file, "shard %d is located, but no data service has its file", shard)

		content, err := os.ReadFile(file)
		require.NoError(t, err)
		contents[shard] = content
	}
	return name, files, contents
}

// Located returns the addresses of the data services that hold the shards of body, by shard number.
func (s *Store) Located(ctx context.Context, body []byte) (map[string]string, error) {
	locateURL := s.API[0] + "/locate/" + url.PathEscape(hash.Of(body).String())
	got, err := s.Do(ctx, http.MethodGet, locateURL, nil)
	if err != nil {
		return nil, err
	}
	if got.Status == http.StatusNotFound {
		return nil, nil
	}
	if got.Status != http.StatusOK {
		return nil, fmt.Errorf("locating shards gets %d instead of 200: %s", got.Status, got.Excerpt())
	}

	var locations map[string]string
	if err := json.Unmarshal(got.Body, &locations); err != nil {
		return nil, err
	}
	return locations, nil
}

// RequireLocated waits until locate finds n shards, and returns their addresses. A data service may
// reply late.
func (s *Store) RequireLocated(t *testing.T, body []byte, n int) map[string]string {
	t.Helper()
	var found map[string]string
	Eventually(t, recoveryTimeout, func() error {
		locations, err := s.Located(t.Context(), body)
		if err != nil {
			return err
		}
		if len(locations) != n {
			return fmt.Errorf("%d shards are located instead of %d", len(locations), n)
		}
		found = locations
		return nil
	})
	return found
}

// AwaitSix waits until new objects are spread over six data services. After a restart, a data
// service gets no shards before its first heartbeat.
func (s *Store) AwaitSix(t *testing.T) {
	t.Helper()
	s.PutApart(t, Wide)
}

// PutApart puts new objects of this size until one has its shards on six data services, and returns it.
func (s *Store) PutApart(t *testing.T, size int) (name string, body []byte) {
	t.Helper()
	Eventually(t, 2*recoveryTimeout, func() error {
		name = NewName()
		body = NewBody(size)
		if err := s.TryPut(t.Context(), s.API[0], name, body); err != nil {
			return err
		}
		return s.checkOnSixServices(t.Context(), body)
	})
	return name, body
}

// checkOnSixServices returns nil if the shards of body are located on six different data services.
func (s *Store) checkOnSixServices(ctx context.Context, body []byte) error {
	locations, err := s.Located(ctx, body)
	if err != nil {
		return err
	}

	holders := map[string]bool{}
	for _, address := range locations {
		holders[address] = true
	}
	if len(holders) != Shards {
		return fmt.Errorf("the shards of an object are on %d data services instead of six", len(holders))
	}
	return nil
}
