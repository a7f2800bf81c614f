package scan

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter9/es"
	"gostore/chapter9/maintenance/status"
	"gostore/chapter9/rs"
	"gostore/common/hash"
	"gostore/common/peer"
)

const blobSize = 1 << 20

// What a data service finds when it reads a file.
const (
	valid         = "the usual encoding"
	otherEncoding = "another encoding"
	corrupt       = ""
)

// fakeDisk is a data service.
type fakeDisk struct {
	files    map[string]string // encodings by name
	restarts int
	readOnly bool
	readErr  error
}

// fakeStore plays the data services, the metadata and the Repairer. Shard N belongs on disk "N".
type fakeStore struct {
	disks   map[string]*fakeDisk // those that are up
	objects map[hash.Hash]string // the name that refers to each blob
	saved   []byte               // the report
	repairs int

	searchErr error

	// Hooks for what happens during a count. They may be nil.
	beforeBlob   func()
	afterBlob    func()
	beforeRepair func()
}

func newFakeStore() *fakeStore {
	store := &fakeStore{disks: map[string]*fakeDisk{}, objects: map[hash.Hash]string{}}
	for shard := range rs.Shards {
		store.disks[fmt.Sprint(shard)] = &fakeDisk{files: map[string]string{}}
	}
	return store
}

// start returns the Scanner of a new maintenance program. A scan is always due.
func (f *fakeStore) start(t *testing.T) *Scanner {
	log := slog.New(slog.DiscardHandler)
	state := status.NewState(f, log)
	require.NoError(t, state.Load(t.Context()))

	cfg := Config{Rate: fullSpeed, CountInterval: time.Minute, DeadAge: time.Hour}
	return New(cfg, Parts{DataServices: f, DataClient: f, References: f, Repairer: f, State: state}, log)
}

// count counts once, and returns the report.
func count(t *testing.T, scanner *Scanner) status.Report {
	require.NoError(t, scanner.Count(t.Context()))
	return scanner.Report(t.Context())
}

// put stores an object, and returns the hash of its blob.
func (f *fakeStore) put(name string) hash.Hash {
	blobHash := hash.Of([]byte(name))
	f.objects[blobHash] = name
	for shard := range rs.Shards {
		f.write(blobHash, shard, valid)
	}
	return blobHash
}

func (f *fakeStore) write(blobHash hash.Hash, shard int, encoding string) {
	f.disks[fmt.Sprint(shard)].files[rs.Name(blobHash, shard)] = encoding
}

func (f *fakeStore) remove(blobHash hash.Hash, shards ...int) {
	for _, shard := range shards {
		delete(f.disks[fmt.Sprint(shard)].files, rs.Name(blobHash, shard))
	}
}

// stop takes a data service down, and returns it.
func (f *fakeStore) stop(address string) *fakeDisk {
	disk := f.disks[address]
	delete(f.disks, address)
	return disk
}

func (f *fakeStore) numValid(blobHash hash.Hash) int {
	n := 0
	for address, disk := range f.disks {
		if disk.files[blobHash.Hex()+"."+address] == valid {
			n++
		}
	}
	return n
}

func call(hook func()) {
	if hook != nil {
		hook()
	}
}

// Repair succeeds even if some disks refuse their shards, like the real one.
func (f *fakeStore) Repair(_ context.Context, blob rs.Blob) error {
	call(f.beforeRepair)
	f.repairs++
	if f.numValid(blob.Hash()) < rs.DataShards {
		return rs.ErrTooFewShards
	}

	for shard := range rs.Shards {
		disk := f.disks[fmt.Sprint(shard)]
		if disk != nil && !disk.readOnly {
			f.write(blob.Hash(), shard, valid)
		}
	}
	return nil
}

func (f *fakeStore) Live() ([]string, error) {
	return slices.Sorted(maps.Keys(f.disks)), nil
}

func (f *fakeStore) Choose(int64, int) ([]string, error) {
	var withSpace []string
	for address, disk := range f.disks {
		if !disk.readOnly {
			withSpace = append(withSpace, address)
		}
	}
	return withSpace, nil
}

func (f *fakeStore) Clock(_ context.Context, address string) (string, error) {
	return fmt.Sprintf("run%d 0", f.disks[address].restarts), nil
}

func (f *fakeStore) List(_ context.Context, address, after string) (io.ReadCloser, error) {
	names := slices.Sorted(maps.Keys(f.disks[address].files))
	names = slices.DeleteFunc(names, func(name string) bool { return name <= after })
	return io.NopCloser(strings.NewReader(strings.Join(names, "\n"))), nil
}

func (f *fakeStore) Shards(_ context.Context, address string, blobHash hash.Hash) ([]int, error) {
	disk := f.disks[address]
	if disk == nil {
		return nil, errors.New("connection refused")
	}

	var shards []int
	for shard := range rs.Shards {
		if _, exists := disk.files[rs.Name(blobHash, shard)]; exists {
			shards = append(shards, shard)
		}
	}
	return shards, nil
}

func (f *fakeStore) Scrub(_ context.Context, address, name string, _, _ int64) (int64, string, error) {
	disk := f.disks[address]
	if disk.readErr != nil {
		return 0, "", disk.readErr
	}

	encoding, exists := disk.files[name]
	if !exists {
		return 0, "", peer.ErrNotFound
	}
	return 1, encoding, nil
}

func (f *fakeStore) Refresh(context.Context) error {
	return f.searchErr
}

func (f *fakeStore) EachBlob(_ context.Context, from, to string, do func(es.Blob) error) error {
	for blobHash := range maps.Clone(f.objects) {
		if blobHash.Hex() < from || blobHash.Hex() >= to {
			continue
		}

		call(f.beforeBlob)
		if err := do(es.Blob{Hash: blobHash, Size: blobSize}); err != nil {
			return err
		}
		call(f.afterBlob)
	}
	return nil
}

func (f *fakeStore) Referenced(context.Context, []hash.Hash) (es.BlobSet, error) {
	referenced := es.BlobSet{}
	for blobHash := range f.objects {
		referenced[blobHash] = es.Reference{Size: blobSize}
	}
	return referenced, nil
}

func (f *fakeStore) Referrers(_ context.Context, blobHash hash.Hash, _ int) ([]es.Metadata, error) {
	name, exists := f.objects[blobHash]
	if !exists {
		return nil, nil
	}
	return []es.Metadata{{Name: name, Version: 1}}, nil
}

func (f *fakeStore) Load(_ context.Context, report any) error {
	if f.saved == nil {
		return nil
	}
	return json.Unmarshal(f.saved, report)
}

func (f *fakeStore) Save(_ context.Context, report any) (err error) {
	f.saved, err = json.Marshal(report)
	return err
}
