package repair

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter11/apiservice/erasure"
	"gostore/chapter11/apiservice/heartbeat"
	"gostore/chapter11/apiservice/objectstream"
	"gostore/chapter11/apiservice/placement"
	"gostore/chapter11/es"
	"gostore/chapter11/maintenance/status"
	"gostore/chapter11/rs"
	"gostore/common/hash"
	"gostore/common/metrics"
	"gostore/common/peer"
)

const (
	blobSize = 3 * rs.DataShards * rs.BlockSize // three stripes
	fileSize = 1000
	testRate = 1 << 20

	slowCount = 5 * time.Second

	// What a file of the fake store contains.
	intact        = "intact"
	corrupt       = "corrupt" // a checksum is wrong
	otherEncoding = "other encoding"
	mismatched    = "mismatched" // valid checksums, but other content
)

var errFault = errors.New("injected fault")

// fakeStore has one blob, and the data services "0" to "6". At first shard N is on data service N,
// and "6" is empty. It implements everything that a Repairer needs.
type fakeStore struct {
	shardClient // nil: the executor calls openBlob instead of Open

	repairer  *Repairer
	state     *status.State
	hash      hash.Hash
	isOrphan  bool
	memberMap *placement.Map
	slowUntil time.Time // until then, each count takes slowCount

	mu          sync.Mutex
	files       map[status.File]string
	faults      map[string]error // by request, such as "scrub 2"
	requests    []string
	openReaders int
}

// withStore runs test with a new store, and with fake time.
func withStore(t *testing.T, test func(t *testing.T, s *fakeStore)) {
	synctest.Test(t, func(t *testing.T) {
		s := newFakeStore()
		test(t, s)

		synctest.Wait()
		require.Zero(t, s.openReaders, "a reader is not closed")
	})
}

func newFakeStore() *fakeStore {
	log := slog.New(slog.DiscardHandler)
	s := &fakeStore{
		state:  status.NewState(nil, log),
		hash:   hash.Hash{1},
		files:  map[status.File]string{},
		faults: map[string]error{},
	}
	for shard := range rs.Shards {
		s.files[at(shard, shard)] = intact
	}
	s.memberMap = mapWithHomesInOrder(s.hash)

	cfg := Config{MaxInterval: time.Hour, DeadAge: time.Hour, RepairRate: testRate}
	cfg.MoveRate = testRate
	s.repairer = New(cfg, Parts{
		DataServices: s,
		DataClient:   s,
		ShardClient:  s,
		References:   s,
		Metadata:     s,
		Counter:      s,
		State:        s.state,
		Repaired:     &metrics.Counter{},
	}, log)
	s.repairer.executor.openBlob = s.openBlob
	return s
}

// at returns the file of a shard on a data service.
func at(shard, dataService int) status.File {
	return status.File{Shard: shard, Address: strconv.Itoa(dataService)}
}

func fileNamed(name, address string) status.File {
	_, shard, _ := rs.ParseName(name)
	return status.File{Shard: shard, Address: address}
}

// request records a request, and returns its fault.
func (s *fakeStore) request(what string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.requests = append(s.requests, what)
	return s.faults[what]
}

// requestsTo returns the requests so far that begin with one of the verbs, in order.
func (s *fakeStore) requestsTo(verbs ...string) []string {
	var found []string
	for _, request := range s.requests {
		verb, _, _ := strings.Cut(request, " ")
		if slices.Contains(verbs, verb) {
			found = append(found, request)
		}
	}
	return found
}

// content returns what a file contains, or "" if it does not exist.
func (s *fakeStore) content(file status.File) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.files[file]
}

func (s *fakeStore) setContent(file status.File, content string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.files[file] = content
}

func (s *fakeStore) deleteFile(file status.File) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.files, file)
}

func (s *fakeStore) Live() ([]string, error) {
	err := s.request("live")
	return []string{"0", "1", "2", "3", "4", "5", "6"}, err
}

func (s *fakeStore) Free(string) int64 { return 1 << 30 }

func (s *fakeStore) Clock(_ context.Context, address string) (string, error) {
	err := s.request("clock " + address)
	return address + " now", err
}

func (s *fakeStore) Shards(_ context.Context, address string, _ hash.Hash) ([]int, error) {
	var shards []int
	for shard := range rs.Shards {
		if s.content(status.File{Shard: shard, Address: address}) != "" {
			shards = append(shards, shard)
		}
	}
	return shards, nil
}

func (s *fakeStore) List(ctx context.Context, address, _ string) (io.ReadCloser, error) {
	if err := s.request("list " + address); err != nil {
		return nil, err
	}

	var names bytes.Buffer
	shards, _ := s.Shards(ctx, address, s.hash)
	for _, shard := range shards {
		names.WriteString(rs.Name(s.hash, shard) + "\n")
	}
	return io.NopCloser(&names), nil
}

func (s *fakeStore) Scrub(_ context.Context, address, name string, _, _ int64) (int64, string, error) {
	if err := s.request("scrub " + address); err != nil {
		return 0, "", err
	}

	switch s.content(fileNamed(name, address)) {
	case "":
		return 0, "", peer.ErrNotFound
	case corrupt:
		return fileSize, "", nil
	case otherEncoding:
		return fileSize, "other", nil
	default:
		return fileSize, "usual", nil
	}
}

func (s *fakeStore) MayRemove(_ context.Context, address, _ string) error {
	return s.request("mayRemove " + address)
}

func (s *fakeStore) Lease(_ context.Context, address string, names ...string) ([]string, time.Duration, error) {
	err := s.request("lease " + address)
	return names, time.Hour, err
}

func (s *fakeStore) Remove(ctx context.Context, address, name, clock, _ string) (int64, error) {
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	if err := s.request("remove " + address); err != nil {
		return 0, err
	}
	if clock != address+" now" {
		return 0, errors.New("that is not this data service's clock")
	}

	s.deleteFile(fileNamed(name, address))
	return fileSize, nil
}

func (s *fakeStore) Write(_ context.Context, _ rs.Blob, stripes erasure.Stripes, to placement.Locations,
	_ placement.Order, quorum int) (placement.Locations, int, error) {
	var stored placement.Locations
	for _, err := range stripes {
		if err != nil {
			return stored, 0, err
		}
	}

	for shard, address := range to {
		if address == "" {
			continue
		}
		if err := s.request("write " + address); err != nil {
			continue
		}
		s.setContent(status.File{Shard: shard, Address: address}, intact)
		stored[shard] = address
	}

	if stored.NumShards() < quorum {
		return stored, 0, errFault
	}
	return stored, stored.NumShards(), nil
}

// only returns those of the locations whose files have this content.
func (s *fakeStore) only(content string, locations placement.Locations) placement.Locations {
	for shard, address := range locations {
		if s.content(status.File{Shard: shard, Address: address}) != content {
			locations[shard] = ""
		}
	}
	return locations
}

func (s *fakeStore) FindValid(_ context.Context, _ rs.Blob, locations placement.Locations) placement.Locations {
	valid := s.only(intact, locations)
	if valid.NumShards() < rs.DataShards {
		return placement.Locations{}
	}
	return valid
}

func (s *fakeStore) openBlob(_ context.Context, _ rs.Blob, locations placement.Locations) stripeReader {
	s.openReaders++
	return fakeReader{store: s, locations: locations}
}

// fakeReader decodes the blob from the files at locations.
type fakeReader struct {
	store     *fakeStore
	locations placement.Locations
}

func (r fakeReader) count(content string) int {
	return r.store.only(content, r.locations).NumShards()
}

func (r fakeReader) NextStripe() (*rs.Stripe, error) {
	if err := r.store.request("read"); err != nil {
		return nil, err
	}
	if r.count(mismatched) > 0 {
		return nil, hash.ErrMismatch
	}
	if r.count(intact) < rs.DataShards {
		return nil, errors.New("too few intact blocks")
	}
	return &rs.Stripe{}, nil
}

func (r fakeReader) Damaged() bool { return r.count(corrupt) > 0 }

func (r fakeReader) Close() { r.store.openReaders-- }

func (s *fakeStore) Refresh(context.Context) error {
	if time.Now().Before(s.slowUntil) {
		time.Sleep(slowCount)
	}
	return s.request("refresh")
}

func (s *fakeStore) EachBlob(_ context.Context, _, _ string, do func(es.Blob) error) error {
	if err := s.request("search"); err != nil {
		return err
	}
	if s.isOrphan {
		return nil
	}
	return do(es.Blob{Hash: s.hash, Size: blobSize})
}

func (s *fakeStore) Referenced(context.Context, []hash.Hash) (es.BlobSet, error) {
	err := s.request("search")
	return es.BlobSet{s.hash: {Size: blobSize}}, err
}

func (s *fakeStore) Referrers(context.Context, hash.Hash, int) ([]es.Metadata, error) {
	err := s.request("referrers")
	return []es.Metadata{{Name: "photo", Version: 1}}, err
}

func (s *fakeStore) PerPartition() func(context.Context, hash.Hash) error {
	return func(context.Context, hash.Hash) error { return s.request("checkRollback") }
}

// mapWithHomesInOrder returns a map of seven members, in which the home of a blob's shard N has the
// address N.
func mapWithHomesInOrder(blobHash hash.Hash) *placement.Map {
	var changes []placement.Change
	for _, id := range []string{"a", "b", "c", "d", "e", "f", "g"} {
		changes = append(changes, placement.Change{ID: id, Address: "6", Domain: "rack " + id, Weight: 1})
	}

	for shard, home := range placement.NewMap(changes).Homes(blobHash) {
		changes[slices.Index(changes, home)].Address = strconv.Itoa(shard)
	}
	return placement.NewMap(changes)
}

func (s *fakeStore) Last(address string) heartbeat.Beat {
	for _, member := range s.memberMap.Members() {
		if member.Address == address {
			return heartbeat.Beat{Change: member}
		}
	}
	return heartbeat.Beat{}
}

func (s *fakeStore) Map() *placement.Map                     { return s.memberMap }
func (s *fakeStore) Waiting() []string                       { return nil }
func (s *fakeStore) Sync(context.Context) error              { return nil }
func (s *fakeStore) StoreID(context.Context) (string, error) { return "store", nil }

func (s *fakeStore) Get(_ context.Context, address, name string, _, _ int64,
	_ time.Duration) (*objectstream.Download, error) {
	if err := s.request("get " + address); err != nil {
		return nil, err
	}

	content := s.content(fileNamed(name, address))
	if content == "" {
		return nil, peer.ErrNotFound
	}
	return &objectstream.Download{ReadCloser: io.NopCloser(strings.NewReader(content)), Size: fileSize}, nil
}

func (s *fakeStore) Copy(ctx context.Context, address, name string, file io.Reader, _ int64) error {
	if err := s.request("copy " + address); err != nil {
		return err
	}

	content, err := io.ReadAll(file)
	if err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	if string(content) == corrupt {
		return errors.New("a checksum is wrong")
	}

	s.setContent(fileNamed(name, address), string(content))
	return nil
}
