package elastic

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"iter"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
)

// allShards is the shard of a search that names none.
const allShards = -1

func (d *definition) shards() int { return max(d.Shards, 1) }

// holds reports whether a document belongs to a shard. After a split, each shard has documents of one old shard only.
func (d *definition) holds(shard int, id string) bool {
	if shard == allShards || d.shards() == 1 {
		return true
	}
	return int(uint64(crc32.ChecksumIEEE([]byte(id)))*uint64(d.Shards)>>32) == shard
}

// stats returns the history and the last sequence number of each shard.
func (s *Server) stats(c *call) (body any, err error) {
	err = s.store.view(c.PathValue("index"), func(x *snapshot) error {
		body = x.stats()
		return nil
	})
	return body, err
}

func (x *snapshot) stats() object {
	if x.Unassigned {
		return object{"_shards": object{"total": x.shards(), "successful": 0, "failed": 0}, "indices": object{}}
	}

	shards := object{}
	last := x.count() - 1
	for n := range x.shards() {
		shards[strconv.Itoa(n)] = []object{{
			"routing": object{"state": "STARTED", "primary": true, "node": "embedded"},
			"commit":  object{"user_data": object{"history_uuid": fmt.Sprint(cmp.Or(x.History, x.name), "-", n)}},
			"seq_no":  object{"max_seq_no": last, "local_checkpoint": last, "global_checkpoint": last},
		}}
	}
	return object{"_shards": object{"total": x.shards(), "successful": x.shards(), "failed": 0},
		"indices": object{x.name: object{"shards": shards}}}
}

// searchShards lists the shards of an index. With the parameter routing, it lists only the one that holds this ID.
func (s *Server) searchShards(c *call) (any, error) {
	s.store.mu.Lock()
	defer s.store.mu.Unlock()
	x, err := s.store.one(c.PathValue("index"))
	if err != nil {
		return nil, err
	}

	var shards [][]object
	for n := range x.shards() {
		if !c.query.Has("routing") || x.holds(n, c.query.Get("routing")) {
			shards = append(shards, []object{{"index": x.name, "shard": n}})
		}
	}
	return object{"shards": shards}, nil
}

// prefer sets the shard from a preference such as _shards:2|_local. The text after the bar chooses among replicas.
func (r *searchRequest) prefer(preference string) (err error) {
	if r.shard = allShards; !strings.HasPrefix(preference, "_") {
		return nil
	}
	number, replica, _ := strings.Cut(strings.TrimPrefix(preference, "_shards:"), "|")
	if replica != "" && !strings.HasPrefix(replica, "_") {
		return illegalArgument("no Preference for [%s]: the real server also refuses a custom text after _shards:N|, "+
			"use _local or _only_nodes:ID", replica)
	}
	knowsShards := r.field == "_seq_no" || r.filter != nil
	if r.shard, err = strconv.Atoi(number); err != nil || r.shard < 0 || !knowsShards {
		return unknown("the preference %s for this search", preference)
	}
	return nil
}

// addSequence sets the range of sequence numbers, and reports whether it is supported.
func (c *conditions) addSequence(b between) bool {
	c.above, c.upTo = -1, math.MaxInt64
	if !isOpen(b.Gte) || !isOpen(b.Lt) {
		return false
	}
	return decode(b.Gt, &c.above) == nil && decode(b.Lte, &c.upTo) == nil
}

func isOpen(bound json.RawMessage) bool { return bound == nil || string(bound) == "null" }

// inSequence yields the visible documents of a shard in a range of sequence numbers.
func (x *snapshot) inSequence(r *searchRequest) iter.Seq[int64] {
	return func(yield func(int64) bool) {
		for w := range x.documentsAfter(r.above) {
			if w.seq > r.upTo {
				return
			}

			hasField := r.exists == "" || slices.Contains(w.Fields, r.exists)
			if hasField && x.holds(r.shard, w.ID) && !yield(w.seq) {
				return
			}
		}
	}
}

// withNumbers returns the visible writes that have one of these sequence numbers.
func (x *snapshot) withNumbers(numbers []string) (found []int64) {
	for _, digits := range numbers {
		seq, err := strconv.ParseInt(digits, 10, 64)
		isStored := err == nil && x.writes.get(encodeNumber(seq)) != nil
		if isStored && x.sees(seq) {
			found = append(found, seq)
		}
	}
	return found
}

func (s *Server) split(c *call) (any, error) {
	return s.copyIndex(c, func(from, to int) bool { return to > from && to%from == 0 })
}

func (s *Server) clone(c *call) (any, error) {
	return s.copyIndex(c, func(from, to int) bool { return to == from })
}

// copyIndex creates an index with the documents, mapping and settings of another one, and with a new history. allowed
// checks the numbers of shards.
func (s *Server) copyIndex(c *call, allowed func(from, to int) bool) (any, error) {
	var own struct{ Settings options }
	if err := errors.Join(decode(c.body, &own), own.Settings.apply(&definition{})); err != nil {
		return nil, err
	}
	from, to := c.PathValue("index"), c.PathValue("name")
	err := s.store.update(func() (change, error) {
		x := s.store.indices[from]
		if x == nil {
			return change{}, noSuchIndex(from, "")
		}
		made, err := s.store.define(to, settings{})
		if err != nil {
			return made, err
		}
		if !x.Blocked {
			return made, &apiError{http.StatusInternalServerError, "illegal_state_exception",
				"index " + from + ` must be read-only to resize index. use "index.blocks.write=true"`, ""}
		}
		d := made.Indices[to]
		made.Source, d.Mapping, d.Blocked, d.Manual, d.Shards = from, x.Mapping, x.Blocked, x.Manual, x.Shards
		d.Pipeline = x.Pipeline
		d.Durability = x.Durability // templates do not apply to a copy
		_ = own.Settings.apply(d)   // checked above
		if !allowed(x.shards(), d.shards()) {
			return made, illegalArgument("cannot turn [%d] shards into [%d]", x.shards(), d.shards())
		}
		return made, nil
	})
	return object{"acknowledged": true, "shards_acknowledged": true, "index": to}, err
}
