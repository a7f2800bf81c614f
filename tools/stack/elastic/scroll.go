package elastic

import (
	"crypto/rand"
	"maps"
	"net/http"
	"sync"
	"time"
)

// scrollLifetime is how long an unused scroll stays. The only supported value is "15m".
const scrollLifetime = 15 * time.Minute

// cursor has the hits of a search. The log keeps every write, so later changes do not affect it.
type cursor struct {
	matcher
	request unsortedRequest
	total   int
	rest    []int32 // guarded by store.mu

	id   string    // "" unless it is a scroll
	used time.Time // guarded by scrolls.mu
}

// scrolls holds the open scrolls.
type scrolls struct {
	mu   sync.Mutex
	byID map[string]*cursor
}

// add gives a cursor an ID, and frees the scrolls that have expired.
func (s *scrolls) add(c *cursor) {
	s.mu.Lock()
	defer s.mu.Unlock()

	maps.DeleteFunc(s.byID, func(_ string, old *cursor) bool { return time.Since(old.used) > scrollLifetime })

	c.id = rand.Text()
	c.used = time.Now()
	s.byID[c.id] = c
}

// find returns the scroll that a request names. A DELETE also ends it.
func (s *scrolls) find(c *call) (*cursor, error) {
	var r struct {
		ID     string `json:"scroll_id"`
		Scroll string
	}
	if err := decode(c.body, &r); err != nil {
		return nil, err
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	found := s.byID[r.ID]
	if found == nil {
		return nil, &apiError{http.StatusNotFound, "search_phase_execution_exception", "No search context found", ""}
	}

	found.used = time.Now()
	if c.Method == http.MethodDelete {
		delete(s.byID, r.ID)
	}
	return found, nil
}

func (s *Server) continueScroll(c *call) (any, error) {
	found, err := s.scrolls.find(c)
	if err != nil {
		return nil, err
	}
	return s.store.nextPage(found)
}

func (s *Server) clearScroll(c *call) (any, error) {
	_, err := s.scrolls.find(c)
	return object{"succeeded": true}, err
}

// nextPage returns a response with the next hits of a cursor.
func (s *store) nextPage(c *cursor) (object, error) {
	page := s.advance(c)

	list := []any{}
	for _, h := range page.hits {
		shown := object{"_index": page.index, "_type": "_doc", "_id": h.id}
		if names := c.names[h.seq]; names != nil {
			shown["matched_queries"] = names
		}
		if err := s.show(shown, &h.write, c.request.Source); err != nil {
			return nil, err
		}
		list = append(list, shown)
	}

	hits := object{"hits": list}
	if c.request.Total {
		hits["total"] = object{"value": c.total, "relation": "eq"}
	}

	shards := object{"total": page.shards, "successful": page.shards, "skipped": 0, "failed": 0}
	body := object{"timed_out": false, "hits": hits, "_shards": shards}
	if c.id != "" {
		body["_scroll_id"] = c.id
	}
	return body, nil
}

// advance moves a cursor on by one page, and returns that.
func (s *store) advance(c *cursor) result {
	s.mu.Lock()
	defer s.mu.Unlock()

	page := result{index: c.index.name, shards: c.index.shards()}
	size := min(c.request.Size, len(c.rest))
	for _, seq := range c.rest[:size] {
		page.hits = append(page.hits, hit{write: c.index.writes[seq], seq: seq})
	}

	c.rest = c.rest[size:]
	return page
}
