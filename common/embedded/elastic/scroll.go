package elastic

import (
	"crypto/rand"
	"maps"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// scrollLifetime is how long an unused scroll stays. The only supported value is "15m".
const scrollLifetime = 15 * time.Minute

// cursor has the hits of a search.
type cursor struct {
	request unsortedRequest
	names   map[int64][]string // see matcher
	total   int

	mu   sync.Mutex
	rest []int64

	// Only a scroll has these. While it is open, its index keeps the writes that it sees.
	id      string
	index   *index
	visible int64     // it sees at least so many writes
	used    time.Time // guarded by store.mu

	isRemoved atomic.Bool
}

func errNoScroll() error {
	return &apiError{http.StatusNotFound, "search_phase_execution_exception", "No search context found", ""}
}

// addScroll makes a new cursor a scroll in an index or an alias. Call it before the search.
func (s *store) addScroll(name string, c *cursor) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	x, err := s.one(name)
	if err != nil {
		return err
	}

	c.id = rand.Text()
	c.index = x
	c.visible = x.visible
	c.used = time.Now()

	s.expireScrolls()
	s.scrolls[c.id] = c
	return nil
}

func (s *store) removeScroll(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if c := s.scrolls[id]; c != nil {
		c.isRemoved.Store(true)
	}
	delete(s.scrolls, id)
}

// expireScrolls must be called with s.mu held.
func (s *store) expireScrolls() {
	maps.DeleteFunc(s.scrolls, func(_ string, c *cursor) bool { return time.Since(c.used) > scrollLifetime })
}

// oldestView returns the fewest writes to an index that a search or a scroll sees. The caller holds s.mu.
func (s *store) oldestView(x *index) int64 {
	s.expireScrolls()

	oldest := x.visible
	for _, c := range s.scrolls {
		if c.index == x {
			oldest = min(oldest, c.visible)
		}
	}
	return oldest
}

// findScroll returns the scroll that a request names.
func (s *store) findScroll(c *call) (*cursor, error) {
	var r struct {
		ID     string `json:"scroll_id"`
		Scroll string
	}
	if err := decode(c.body, &r); err != nil {
		return nil, err
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	found := s.scrolls[r.ID]
	if found == nil {
		return nil, errNoScroll()
	}
	found.used = time.Now()
	return found, nil
}

func (s *Server) continueScroll(c *call) (body any, err error) {
	found, err := s.store.findScroll(c)
	if err != nil {
		return nil, err
	}

	err = s.store.view(found.index.name, func(x *snapshot) (err error) {
		body, err = found.nextPage(x)
		return err
	})
	return body, err
}

func (s *Server) clearScroll(c *call) (any, error) {
	found, err := s.store.findScroll(c)
	if err != nil {
		return nil, err
	}

	s.store.removeScroll(found.id)
	return object{"succeeded": true}, nil
}

// nextPage returns a response with the next hits.
func (c *cursor) nextPage(x *snapshot) (object, error) {
	if c.id != "" && c.index != x.origin { // another index has taken the name
		return nil, errNoScroll()
	}

	if c.isRemoved.Load() { // its writes may be gone, which would look like damage
		return nil, errNoScroll()
	}

	list := []any{}
	for _, seq := range c.advance() {
		w := x.load(seq)
		shown := object{"_index": x.name, "_type": "_doc", "_id": w.ID}
		if names := c.names[seq]; names != nil {
			shown["matched_queries"] = names
		}
		if err := c.request.Source.show(shown, w); err != nil {
			return nil, err
		}
		list = append(list, shown)
	}

	hits := object{"hits": list}
	if c.request.Total {
		hits["total"] = object{"value": c.total, "relation": "eq"}
	}

	shards := object{"total": x.shards(), "successful": x.shards(), "skipped": 0, "failed": 0}
	body := object{"timed_out": false, "hits": hits, "_shards": shards}
	if c.id != "" {
		body["_scroll_id"] = c.id
	}
	return body, nil
}

// advance moves a cursor on by one page, and returns that.
func (c *cursor) advance() []int64 {
	c.mu.Lock()
	defer c.mu.Unlock()

	size := min(c.request.Size, len(c.rest))
	page := c.rest[:size]
	c.rest = c.rest[size:]
	return page
}
