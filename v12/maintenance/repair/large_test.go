package repair

import (
	"context"
	"io"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"gostore/chapter12/blobs/erasure"
	"gostore/chapter12/blobs/objectstream"
	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/es"
	"gostore/chapter12/health/status"
	"gostore/chapter12/rs"
	"gostore/common/hash"
)

// testQueued replaces maxQueued.
const testQueued = 5

// largeStore is a fakeStore with many blobs, whose files are never corrupt. At first all shards are
// at home. The fakeStore's mutex guards it.
type largeStore struct {
	*fakeStore
	hashes []hash.Hash // sorted

	held    map[hash.Hash][]status.File
	deleted map[hash.Hash]bool // nothing refers to them
	rebuilt []hash.Hash        // in order

	readTakes  time.Duration
	afterTable map[int]func() // by the number of the table, from 1
}

// withLargeStore runs test with a new store, and with fake time.
func withLargeStore(t *testing.T, numBlobs int, test func(t *testing.T, s *largeStore)) {
	withStore(t, func(t *testing.T, small *fakeStore) {
		s := &largeStore{
			fakeStore:  small,
			held:       map[hash.Hash][]status.File{},
			deleted:    map[hash.Hash]bool{},
			readTakes:  5 * time.Second,
			afterTable: map[int]func(){},
		}
		for i := range numBlobs {
			blobHash := hash.Of([]byte(strconv.Itoa(i)))
			s.hashes = append(s.hashes, blobHash)
			for shard, home := range s.memberMap.Homes(blobHash) {
				s.store(blobHash, status.File{Shard: shard, Address: home.Address})
			}
		}
		slices.SortFunc(s.hashes, func(a, b hash.Hash) int { return slices.Compare(a[:], b[:]) })

		parts := s.repairer.parts
		parts.DataClient = s
		parts.ShardClient = s
		parts.References = s

		s.repairer = New(s.repairer.cfg, parts, s.repairer.log)
		s.repairer.maxQueued = testQueued
		s.repairer.executor.openBlob = s.openBlob
		test(t, s)
	})
}

func (s *largeStore) store(blobHash hash.Hash, file status.File) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.held[blobHash] = append(s.held[blobHash], file)
}

// lose deletes one more file of each blob.
func (s *largeStore) lose(hashes ...hash.Hash) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, blobHash := range hashes {
		s.held[blobHash] = s.held[blobHash][1:]
	}
}

// spareFor returns shard 0 of a blob on the data service that is not among its homes.
func (s *largeStore) spareFor(blobHash hash.Hash) status.File {
	homes := s.memberMap.Homes(blobHash)
	members := s.memberMap.Members()
	i := slices.IndexFunc(members, func(member placement.Change) bool { return !slices.Contains(homes[:], member) })
	return status.File{Shard: 0, Address: members[i].Address}
}

func (s *largeStore) shardsAt(address string, blobHash hash.Hash) []int {
	s.mu.Lock()
	defer s.mu.Unlock()

	var shards []int
	for _, file := range s.held[blobHash] {
		if file.Address == address {
			shards = append(shards, file.Shard)
		}
	}
	return shards
}

func (s *largeStore) Shards(_ context.Context, address string, blobHash hash.Hash) ([]int, error) {
	return s.shardsAt(address, blobHash), s.request("locate " + address)
}

func (s *largeStore) List(_ context.Context, address, after string) (io.ReadCloser, error) {
	var names strings.Builder
	for _, blobHash := range s.hashes {
		for _, shard := range s.shardsAt(address, blobHash) {
			if name := rs.Name(blobHash, shard); name > after {
				names.WriteString(name + "\n")
			}
		}
	}
	return io.NopCloser(strings.NewReader(names.String())), s.request("list " + address)
}

func (s *largeStore) ReadTable(_ context.Context, scope es.Scope) (*es.ReferenceTable, error) {
	if scope.Fresh {
		return nil, errFault // the index is read-only
	}
	if err := s.request("table"); err != nil {
		return nil, err
	}

	table := es.NewReferenceTable(scope, 10*len(s.hashes))
	for _, blobHash := range s.hashes {
		if !s.deleted[blobHash] {
			table.Add(es.InVersion, es.Blob{Hash: blobHash, Size: blobSize})
		}
	}
	table.Sort()

	time.Sleep(s.readTakes)
	if do := s.afterTable[s.numRequests("table")]; do != nil {
		do()
	}
	return table, nil
}

func (s *largeStore) ReferencedWithSizes(ctx context.Context, hashes []hash.Hash) (es.BlobSet, error) {
	return s.Referenced(ctx, hashes)
}

func (s *largeStore) Referenced(_ context.Context, hashes []hash.Hash) (es.BlobSet, error) {
	referenced := es.BlobSet{}
	for _, blobHash := range hashes {
		if !s.deleted[blobHash] {
			referenced[blobHash] = es.Reference{Size: blobSize}
		}
	}
	return referenced, s.request("search")
}

func (s *largeStore) ReferencedNow(context.Context, []hash.Hash) (es.BlobSet, error) {
	return nil, errFault // the index is read-only
}

func (s *largeStore) Referrers(ctx context.Context, blobHash hash.Hash, limit int) ([]es.Metadata, error) {
	if s.deleted[blobHash] {
		return nil, s.request("referrers")
	}
	return s.fakeStore.Referrers(ctx, blobHash, limit)
}

func (s *largeStore) openBlob(_ context.Context, blob rs.Blob, _ placement.Locations) stripeReader {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rebuilt = append(s.rebuilt, hash.Hash(blob.Hash()))
	return intactReader{}
}

type intactReader struct{}

func (intactReader) NextStripe() (*rs.Stripe, error) { return &rs.Stripe{}, nil }
func (intactReader) Damaged() bool                   { return false }
func (intactReader) Close()                          {}

// Write takes ten seconds.
func (s *largeStore) Write(_ context.Context, blob rs.Blob, _ erasure.Stripes, to placement.Locations,
	_ placement.Order, _ int) (placement.Locations, int, error) {
	time.Sleep(10 * time.Second)

	blobHash := hash.Hash(blob.Hash())
	if err := s.request("write " + blobHash.Hex()); err != nil {
		return placement.Locations{}, 0, err
	}

	for shard, address := range to {
		if address != "" {
			s.store(blobHash, status.File{Shard: shard, Address: address})
		}
	}
	return to, to.NumShards(), nil
}

func (s *largeStore) Get(context.Context, string, string, int64, int64, time.Duration) (*objectstream.Download, error) {
	return &objectstream.Download{ReadCloser: io.NopCloser(strings.NewReader(intact)), Size: fileSize}, nil
}

// Copy takes ten seconds.
func (s *largeStore) Copy(_ context.Context, address, name string, _ io.Reader, _ int64) error {
	time.Sleep(10 * time.Second)

	blobHash, _, err := rs.ParseName(name)
	s.store(blobHash, fileNamed(name, address))
	return err
}

func (s *largeStore) Scrub(context.Context, string, string, int64, int64) (int64, string, error) {
	return fileSize, "usual", nil
}

func (s *largeStore) Remove(_ context.Context, address, name, _, _ string) (int64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	blobHash, _, err := rs.ParseName(name)
	isRemoved := func(file status.File) bool { return file == fileNamed(name, address) }
	s.held[blobHash] = slices.DeleteFunc(s.held[blobHash], isRemoved)
	return fileSize, err
}

// start runs the repairer until the test ends.
func (s *largeStore) start(t *testing.T) {
	done := make(chan struct{})
	go func() {
		s.repairer.Run(t.Context())
		close(done)
	}()
	t.Cleanup(func() { <-done })
}
