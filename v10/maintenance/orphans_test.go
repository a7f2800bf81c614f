package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter10/es"
	"gostore/chapter10/rs"
	"gostore/common/hash"
	"gostore/common/httpd"
)

// store is a store in memory: six data services, and metadata that may fail.
type store struct {
	metadata // nil: the collector calls no other methods

	mu       sync.Mutex
	versions map[string]es.Metadata // by hash
	shards   map[string][]string    // names by address
	asked    []string               // what the collector has asked for, in order
	doubt    doubt
}

// doubt says what is wrong with the responses.
type doubt struct {
	live, refresh, named error
	secondSearch         error
	missing              int  // versions that Refresh does not count
	forgotten            int  // versions that Named does not find
	clocks, lists, inUse bool // no data service responds, or all refuse removals
}

func newStore(contents int) *store {
	s := &store{versions: map[string]es.Metadata{}, shards: map[string][]string{}}
	hashes := make([]hash.Hash, contents)
	for i := range hashes {
		hashes[i] = hash.Of([]byte(fmt.Sprint("content ", i)))
	}
	slices.SortFunc(hashes, func(a, b hash.Hash) int { return slices.Compare(a[:], b[:]) }) // so that put only appends
	for i, content := range hashes {
		s.versions[content.String()] = es.Metadata{Name: fmt.Sprint(i), Version: 1, Hash: content.String()}
		s.put(content)
	}
	return s
}

func newCollector(s *store) *collector {
	return &collector{
		live: s.live, dataServices: s, metadata: s, journal: &journal{},
		log: slog.New(slog.DiscardHandler), interval: time.Minute,
	}
}

func (s *store) put(content hash.Hash) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for shard := range rs.Shards {
		address := fmt.Sprint("data-", shard)
		name := rs.Name(content, shard)
		place, _ := slices.BinarySearch(s.shards[address], name)
		s.shards[address] = slices.Insert(s.shards[address], place, name)
	}
}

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
	s.asked = append(s.asked, what)
	return s.doubt
}

func (s *store) live() ([]string, error) {
	defer s.mu.Unlock()
	return []string{"data-0", "data-1", "data-2", "data-3", "data-4", "data-5"}, s.ask("live").live
}

func (s *store) Clock(_ context.Context, address string) (string, error) {
	defer s.mu.Unlock()
	if s.ask("clock").clocks {
		return "", errors.New("no clock")
	}
	return "clock of " + address, nil
}

func (s *store) List(_ context.Context, address, after string, n int) ([]string, error) {
	defer s.mu.Unlock()
	if s.ask("list").lists {
		return nil, errors.New("no list")
	}
	names := s.shards[address]
	first, _ := slices.BinarySearch(names, after)
	return slices.Clone(names[first:min(len(names), first+n)]), nil
}

func (s *store) Remove(_ context.Context, address, name, clock, _ string) (int64, error) {
	defer s.mu.Unlock()
	if s.ask("remove").inUse || clock != "clock of "+address {
		return 0, httpd.Errorf(http.StatusConflict, "in use")
	}
	if i, found := slices.BinarySearch(s.shards[address], name); found {
		s.shards[address] = slices.Delete(s.shards[address], i, i+1)
	}
	return 1, nil
}

func (s *store) Refresh(context.Context) (int64, error) {
	defer s.mu.Unlock()
	d := s.ask("refresh")
	return int64(len(s.versions) - d.missing), d.refresh
}

func (s *store) Named(_ context.Context, hashes []string) (map[string]es.Metadata, error) {
	defer s.mu.Unlock()
	d := s.ask("named")
	named := map[string]es.Metadata{}
	for _, h := range hashes {
		if m, is := s.versions[h]; is && len(named) < len(s.versions)-d.forgotten {
			named[h] = m
		}
	}
	if slices.Index(s.asked, "named") < len(s.asked)-1 {
		d.named = cmp.Or(d.named, d.secondSearch)
	}
	return named, d.named
}

// TestDoubtRemovesNothing has an orphan, but for four minutes some responses are wrong or missing. The collector must
// remove nothing, and the report must say why. Once the responses are right again, it must remove the orphan and
// nothing else.
func TestDoubtRemovesNothing(t *testing.T) {
	const contents = 30
	failure := errors.New("failure")
	for name, test := range map[string]struct {
		doubt doubt
		want  string
	}{
		"data services are unknown":        {doubt{live: failure}, "failure"},
		"no data service tells the time":   {doubt{clocks: true}, "no data service"},
		"no data service lists its shards": {doubt{lists: true}, "no data service"},
		"versions may be invisible":        {doubt{refresh: failure}, "failure"},
		"versions are missing":             {doubt{missing: 1}, "there were 30 versions, now there are 29"},
		"a search fails":                   {doubt{named: failure}, "failure"},
		"a search finds too little":        {doubt{forgotten: 4}, "5 of 31 contents would be removed"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStore(contents)
				c := newCollector(s)
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				go c.run(ctx)
				synctest.Wait()
				require.EqualValues(t, contents, c.journal.get().KnownVersions)
				require.Empty(t, c.journal.get().Stopped)

				s.set(test.doubt)
				s.put(hash.Of([]byte("orphan")))
				time.Sleep(4 * time.Minute)
				synctest.Wait()
				require.Equal(t, rs.Shards*(contents+1), s.count())
				require.NotContains(t, s.asked, "remove")
				require.Contains(t, c.journal.get().Stopped, test.want)
				require.GreaterOrEqual(t, time.Since(c.journal.get().LastPass), 4*time.Minute)

				s.set(doubt{})
				time.Sleep(retryPause)
				synctest.Wait()
				require.Equal(t, rs.Shards*contents, s.count())
				require.Empty(t, c.journal.get().Stopped)
				require.Zero(t, time.Since(c.journal.get().LastPass))
			})
		})
	}
}

// TestOrphansOfManyPages has more contents than a data service lists at once. If a later search fails, the collector
// must keep the orphans that it found earlier. It must also keep those that data services protect. Then it must remove
// all of them.
func TestOrphansOfManyPages(t *testing.T) {
	const contents = listSize + 1000
	s := newStore(contents)
	c := newCollector(s)
	for i := range 100 {
		s.put(hash.Of([]byte(fmt.Sprint("orphan ", i))))
	}
	s.set(doubt{secondSearch: errors.New("the second search fails")})
	require.ErrorContains(t, c.pass(t.Context()), "the second search")
	require.Equal(t, rs.Shards*(contents+100), s.count())
	s.set(doubt{inUse: true})
	require.NoError(t, c.pass(t.Context()))
	require.Equal(t, rs.Shards*(contents+100), s.count())
	s.set(doubt{})
	require.NoError(t, c.pass(t.Context()))
	require.Equal(t, rs.Shards*contents, s.count())
	require.EqualValues(t, 100, c.journal.get().OrphansRemoved)
	require.EqualValues(t, contents+100, c.journal.get().Contents)
}
