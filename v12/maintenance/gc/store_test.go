package gc

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"gostore/chapter12/es"
	"gostore/chapter12/es/changes"
	"gostore/chapter12/health/status"
	"gostore/chapter12/maintenance/rollback"
	"gostore/chapter12/rs"
	"gostore/common/hash"
	"gostore/common/httpd"
)

const (
	orphanAge = time.Minute
	usedBytes = 850 << 20 // of each disk
)

// store is a store in memory: six data services, and metadata that may fail.
type store struct {
	metadata      // nil: the collector calls no other methods
	uploadRecords // likewise

	mu                  sync.Mutex
	last, step          uint64 // the start of the highest hash, and the distance to the next
	tableBlobs          int    // the most that fit into a table
	afterTable          func() // is called once
	referenced, removed es.BlobSet
	records             []es.Record
	removedRecords      []es.Record
	kept                []hash.Hash         // by the last DropLists
	droppedBefore       time.Time           // likewise
	refreshTakes        time.Duration       // after it has made the versions visible
	shards              map[string][]string // sorted names by address
	asked               map[string]int      // requests by kind
	doubt               doubt
	firstSeen           savedDocument
	lastWalk            savedDocument
	freeBytes           int64         // of each disk; without any, every pass walks
	counter             savedDocument // in the index
	highest             int64         // counter of the data services
}

// doubt says what is wrong with the responses.
type doubt struct {
	live, refresh, referenced, removed error
	table, referencedNow               error
	clocks, lists, inUse               bool   // no data service responds, or all refuse removals
	readOnly                           string // a data service that cannot remove
}

// kind says what the metadata knows about content.
type kind int

const (
	ofVersion kind = iota
	ofUpload
	expected
	unexpected
)

// newStore returns a store with this many versions.
func newStore(versions int) *store {
	s := &store{
		referenced: es.BlobSet{}, removed: es.BlobSet{}, asked: map[string]int{},
		shards:    map[string][]string{"0": nil, "1": nil, "2": nil, "3": nil, "4": nil, "5": nil},
		firstSeen: savedDocument("{}"), lastWalk: savedDocument("{}"), counter: savedDocument("{}"),
		step: 1, tableBlobs: 1_000_000,
	}
	s.add(versions, ofVersion)
	return s
}

// newOneDiskStore returns an empty store with one data service, which keeps a large test quick.
func newOneDiskStore() *store {
	s := newStore(0)
	s.shards = map[string][]string{"0": nil}
	return s
}

func (s *store) collector() *Collector {
	log := slog.New(slog.DiscardHandler)
	state := status.NewState(nil, log)

	return New(Config{OrphanAge: orphanAge, UploadAge: orphanAge}, Parts{
		Live:       s.live,
		Free:       func(string) int64 { return s.freeBytes },
		DataClient: s,
		Metadata:   s,
		References: s,
		Uploads:    s,
		FirstSeen:  &s.firstSeen,
		LastWalk:   &s.lastWalk,
		Clock:      clockAmong(0, 0, 0),
		Counter:    rollback.NewCounter(counterDocument{&s.counter}, s.live, s, state, log),
		State:      state,
		Sweep:      func(context.Context) error { return nil },

		FollowChanges: func(ctx context.Context, job changes.Job) error { return job(ctx, nil) },
		SyncJournal:   func(context.Context) (int64, error) { return 0, nil },
		TimeReached:   time.Now,
	}, log)
}

// add stores n blobs. Their hashes come after all earlier ones.
func (s *store) add(n int, k kind) {
	s.mu.Lock()
	defer s.mu.Unlock()
	addresses := slices.Sorted(maps.Keys(s.shards))
	for range n {
		var content hash.Hash
		s.last += s.step
		binary.BigEndian.PutUint64(content[:], s.last)
		for shard, address := range addresses {
			s.shards[address] = append(s.shards[address], rs.Name(content, shard))
		}
		switch k {
		case ofVersion:
			s.referenced[content] = es.Reference{ByVersion: true}
		case ofUpload:
			s.referenced[content] = es.Reference{}
			piece := es.Record{Upload: content.Hex(), Time: time.Now().UnixMilli(), Blob: es.Blob{Hash: content, Size: 1}}
			s.records = append(s.records, piece)
		case expected:
			s.removed[content] = es.Reference{ByVersion: true}
		case unexpected:
		}
	}
}

// count returns the number of shards.
func (s *store) count() (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, names := range s.shards {
		n += len(names)
	}
	return n
}

func (s *store) set(d doubt) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.doubt = d
}

// ask records a request, and returns what is wrong with its response. It locks s.mu, and the caller must unlock it.
func (s *store) ask(what string) doubt {
	s.mu.Lock()
	s.asked[what]++
	return s.doubt
}

func (s *store) live() ([]string, error) {
	defer s.mu.Unlock()
	d := s.ask("live")
	return slices.Sorted(maps.Keys(s.shards)), d.live
}

func (s *store) Clock(_ context.Context, address string) (string, error) {
	defer s.mu.Unlock()
	if s.ask("clock").clocks {
		return "", errors.New("no clock")
	}
	return "clock of " + address, nil
}

func (s *store) List(_ context.Context, address, after string) (io.ReadCloser, error) {
	defer s.mu.Unlock()
	if s.ask("list").lists {
		return nil, errors.New("no list")
	}
	first, _ := slices.BinarySearch(s.shards[address], after)
	return io.NopCloser(strings.NewReader(strings.Join(s.shards[address][first:], "\n"))), nil
}

func (s *store) Used(context.Context, string) (int64, error) {
	return usedBytes, nil
}

func (s *store) Counter(context.Context, string) (int64, error) {
	defer s.mu.Unlock()
	s.ask("counter")
	return s.highest, nil
}

func (s *store) SetCounter(_ context.Context, _ string, n int64) error {
	defer s.mu.Unlock()
	s.ask("set counter")
	s.highest = max(s.highest, n)
	return nil
}

func (s *store) Remove(_ context.Context, address, name, clock, _ string) (int64, error) {
	defer s.mu.Unlock()
	switch d := s.ask("remove"); {
	case d.inUse, clock != "clock of "+address:
		return 0, httpd.Errorf(http.StatusConflict, "in use")
	case d.readOnly == address:
		return 0, errors.New("read-only file system")
	}
	names := s.shards[address]
	if i, found := slices.BinarySearch(names, name); found {
		copy(names[1:], names[:i]) // faster than slices.Delete, because the collector starts at the front
		s.shards[address] = names[1:]
	}
	return 1, nil
}

func (s *store) Refresh(context.Context) error {
	time.Sleep(s.refreshTakes)
	defer s.mu.Unlock()
	return s.ask("refresh").refresh
}

func (s *store) ReadTable(_ context.Context, scope es.Scope) (*es.ReferenceTable, error) {
	d := s.ask("table")
	table := es.NewReferenceTable(scope, s.tableBlobs)
	for blobHash, reference := range s.referenced {
		if reference.ByVersion {
			table.Add(es.InVersion, es.Blob{Hash: blobHash})
		} else {
			table.Add(es.InUpload, es.Blob{Hash: blobHash})
		}
	}
	for blobHash := range s.removed {
		table.Add(es.RemovedVersion, es.Blob{Hash: blobHash})
	}
	table.Sort()
	s.mu.Unlock()

	if do := s.afterTable; do != nil {
		s.afterTable = nil
		do()
	}
	return table, d.table
}

func (s *store) Referenced(_ context.Context, hashes []hash.Hash) (es.BlobSet, error) {
	defer s.mu.Unlock()
	d := s.ask("referenced")
	return pick(s.referenced, hashes), d.referenced
}

func (s *store) ReferencedNow(_ context.Context, hashes []hash.Hash) (es.BlobSet, error) {
	defer s.mu.Unlock()
	if err := s.ask("referenced now").referencedNow; err != nil {
		return nil, err
	}
	return pick(s.referenced, hashes), nil
}

func (s *store) Removed(_ context.Context, hashes []hash.Hash) (es.BlobSet, error) {
	defer s.mu.Unlock()
	d := s.ask("removed")
	return pick(s.removed, hashes), d.removed
}

// RemovedSince uses the number of removed blobs as its cursor.
func (s *store) RemovedSince(_ context.Context, since es.Cursors) (bool, es.Cursors, error) {
	defer s.mu.Unlock()
	s.ask("removed since")

	now := es.Cursors{"index": {Checkpoints: []int64{int64(len(s.removed))}}}
	return !reflect.DeepEqual(since, now), now, nil
}

func pick(from es.BlobSet, hashes []hash.Hash) es.BlobSet {
	found := es.BlobSet{}
	for _, h := range hashes {
		if from.Has(h) {
			found[h] = from[h]
		}
	}
	return found
}

func (s *store) DropLists(_ context.Context, before time.Time, keep func(hash.Hash) bool) error {
	defer s.mu.Unlock()
	s.ask("drop")
	s.droppedBefore = before
	s.kept = nil
	for blobHash := range s.removed {
		if keep(blobHash) {
			s.kept = append(s.kept, blobHash)
		}
	}
	return nil
}

func (s *store) EachRecord(_ context.Context, do func([]es.Record) error) error {
	return do(s.records)
}

func (s *store) Release(context.Context, []es.Record) error { return nil }

func (s *store) RemoveRecords(_ context.Context, records []es.Record) error {
	s.removedRecords = append(s.removedRecords, records...)
	return nil
}

// savedDocument is a document as JSON.
type savedDocument []byte

func (d *savedDocument) Load(_ context.Context, v any) error { return json.Unmarshal(*d, v) }

func (d *savedDocument) Save(_ context.Context, v any) (err error) {
	*d, err = json.Marshal(v)
	return err
}
