package elastic

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"unicode/utf8"
)

// primaryTerm never changes, because there is only one node.
const primaryTerm = 1

// operation is a write of one document.
type operation struct {
	index, id string
	action    string // of a bulk request: create, index or delete
	source    []byte
	onlyIf    string // required position of the last write, as returned by position; empty for any
	pipeline  string // the parameter of the request
	refusal   error  // from prepare
}

// nothing is the position of a document that does not exist.
const nothing = "no document"

func position(seq, term any) string { return fmt.Sprintf("seqNo [%v], primary term [%v]", seq, term) }

// prepare checks the ID of an operation, and creates its index if that is missing.
func (s *store) prepare(op operation) error {
	if len(op.id) > maxID {
		return badRequest("action_request_validation_exception",
			"Validation Failed: 1: id [%s] is too long, must be no longer than %d bytes but was: %d;", op.id, maxID, len(op.id))
	}

	s.mu.Lock()
	_, err := s.resolve(op.index)
	s.mu.Unlock()

	if err == nil || op.action == "delete" {
		return nil
	}
	return s.update(func() (change, error) { return s.autoCreate(op.index) })
}

// autoCreate defines an index for a write, unless a template or the cluster's settings forbid it.
func (s *store) autoCreate(name string) (change, error) {
	if _, err := s.resolve(name); err == nil {
		return change{}, nil // another write was faster
	}
	if t := s.templateOf(name); t.AutoCreate != nil && !*t.AutoCreate {
		return change{}, noSuchIndex(fmt.Sprintf("composable template %v forbids index auto creation", t.Patterns), "")
	}
	if s.explicit {
		return change{}, noSuchIndex(name, " and [action.auto_create_index] is [false]")
	}
	return s.define(name, settings{})
}

// admit returns an error if the index takes no such write.
func (x *index) admit(op operation) error {
	switch {
	case x.Pipeline != "" && op.pipeline != noPipeline && op.action != "delete":
		return illegalArgument("pipeline with id [%s] does not exist", x.Pipeline)
	case x.Unassigned:
		return errWouldWait()
	case x.Blocked:
		return &apiError{http.StatusForbidden, "cluster_block_exception",
			"index [" + x.name + "] blocked by: [FORBIDDEN/8/index write (api)];", ""}
	case op.action == "delete":
		return nil
	}
	return x.Mapping.accept(op.source)
}

// do performs an admitted operation if its condition holds, and returns the response.
func (x *index) do(t tables, op operation) (object, error) {
	last, found, err := t.last(op.id)
	if err != nil {
		return nil, err
	}
	exists := found && !last.deletes()

	now := nothing
	if exists {
		now = position(last.seq, primaryTerm)
	}
	if op.onlyIf != "" && op.onlyIf != now {
		reason := fmt.Sprintf("[%s]: version conflict, required %s, there is %s", op.id, op.onlyIf, now)
		return nil, &apiError{http.StatusConflict, "version_conflict_engine_exception", reason, x.name}
	}

	var source bytes.Buffer
	_ = json.Compact(&source, op.source) // it was accepted, or a deletion has none
	w, err := x.add(t, op.id, source.Bytes())
	if err != nil {
		return nil, err
	}

	status, result := resultOf(w, exists)
	return object{"_index": x.name, "_type": "_doc", "_id": op.id, "_version": w.Count, "_seq_no": w.seq,
		"_primary_term": primaryTerm, "result": result, "status": status,
		"_shards": object{"total": 1, "successful": 1, "failed": 0}}, nil
}

// resultOf describes a write to a document, which may have existed before.
func resultOf(w write, existed bool) (status int, result string) {
	switch {
	case w.deletes() && existed:
		return http.StatusOK, "deleted"
	case w.deletes(): // it still takes a sequence number
		return http.StatusNotFound, "not_found"
	case existed:
		return http.StatusOK, "updated"
	}
	return http.StatusCreated, "created"
}

// add stores the next write. An empty source deletes the document.
func (x *index) add(t tables, id string, source []byte) (write, error) {
	values := x.Mapping.read(source)
	w := newWrite(t.count(), id, source, values)

	entries := values.entryKeys(w.seq)
	if !utf8.ValidString(id) || !fitsKey(w.place().encode()) || !fitsKey(entries...) {
		return write{}, illegalArgument("document [%q] has an immense term, or an ID that is not UTF-8", id)
	}

	last, found, err := t.last(id)
	if err != nil {
		return write{}, err
	}
	if found {
		w.Count = last.Count + 1
		w.Previous = &last.seq
	}
	return w, t.add(w, entries)
}

func (s *Server) putDoc(c *call) (any, error) {
	op := operation{index: c.PathValue("index"), id: c.PathValue("id"), source: c.body}
	op.pipeline = c.query.Get("pipeline")
	switch {
	case c.query.Has("op_type"):
		op.onlyIf = nothing
	case c.query.Has("if_seq_no"):
		op.onlyIf = position(c.query.Get("if_seq_no"), c.query.Get("if_primary_term"))
	}

	outcomes, err := s.store.do(op)
	if err != nil {
		return nil, err
	}
	if outcomes[0].refusal != nil {
		return nil, outcomes[0].refusal
	}

	answer := outcomes[0].response
	c.status = answer["status"].(int)
	delete(answer, "status")
	return answer, nil
}

// bulk creates, replaces or deletes documents. Each one can fail on its own.
func (s *Server) bulk(c *call) (any, error) {
	if len(c.body) == 0 {
		return nil, badRequest("parse_exception", "request body is required")
	}
	ops, err := c.operations()
	if err != nil {
		return nil, err
	}
	outcomes, err := s.store.do(ops...)
	if err != nil {
		return nil, err
	}

	items := make([]any, len(ops))
	failed := false
	for i, op := range ops {
		item := outcomes[i].response
		if outcomes[i].refusal != nil {
			e := refusal(outcomes[i].refusal)
			item = object{"_index": op.index, "_type": "_doc", "_id": op.id, "status": e.status, "error": e.object()}
			failed = true
		}
		items[i] = object{op.action: item}
	}
	return object{"errors": failed, "items": items}, nil
}

// operations parses the body of a bulk request. Each action has a line. Except for delete, the source follows.
func (c *call) operations() (ops []operation, err error) {
	lines := bytes.Split(c.body, []byte("\n"))
	for i := 0; i+1 < len(lines); i++ {
		op, err := parseAction(lines[i])
		if err != nil {
			return nil, err
		}
		op.pipeline = c.query.Get("pipeline")
		if op.index = c.PathValue("index"); op.action != "delete" {
			i++
			op.source = lines[i]
		}
		ops = append(ops, op)
	}
	return ops, nil
}

func parseAction(line []byte) (op operation, err error) {
	var actions map[string]struct {
		ID   string `json:"_id"`
		Seq  *int64 `json:"if_seq_no"`
		Term int64  `json:"if_primary_term"`
	}
	if err := decode(line, &actions); err != nil {
		return op, err
	}
	for action, a := range actions {
		op = operation{action: action, id: a.ID}
		if action == "create" {
			op.onlyIf = nothing
		} else if a.Seq != nil {
			op.onlyIf = position(*a.Seq, a.Term)
		}
	}
	if len(actions) != 1 || op.id == "" || op.action != "create" && op.action != "index" && op.action != "delete" {
		return op, unknown("what to do for %.200s", line)
	}
	return op, nil
}

func (s *Server) getDoc(c *call) (any, error) {
	excludes := strings.FieldsFunc(c.query.Get("_source_excludes"), func(r rune) bool { return r == ',' })
	filter := sourceFilter{Excludes: excludes, none: c.query.Has("_source")}
	body, err := s.store.document(c.PathValue("index"), c.PathValue("id"), filter)
	if body["found"] == false {
		c.status = http.StatusNotFound
	}
	return body, err
}

// document returns the current source of a document, even if searches do not see it yet.
func (s *store) document(name, id string, f sourceFilter) (body object, err error) {
	err = s.view(name, func(x *snapshot) error {
		if x.Unassigned {
			return noShardAvailable(x.name, id)
		}
		w, found, err := x.last(id)
		if err != nil {
			return err
		}

		exists := found && !w.deletes()
		body = object{"_index": x.name, "_type": "_doc", "_id": id, "found": exists}
		if !exists {
			return nil
		}

		body["_version"] = w.Count
		body["_seq_no"] = w.seq
		body["_primary_term"] = primaryTerm
		return f.show(body, w)
	})
	return body, err
}

func (s *Server) mget(c *call) (any, error) {
	var wanted struct {
		Docs []struct {
			Index  string       `json:"_index"`
			ID     string       `json:"_id"`
			Source sourceFilter `json:"_source"`
		} `json:"docs"`
	}
	if err := decode(c.body, &wanted); err != nil {
		return nil, err
	}
	docs := make([]any, len(wanted.Docs))
	for i, w := range wanted.Docs {
		body, err := s.store.document(w.Index, w.ID, w.Source)
		if err != nil {
			body = object{"_index": w.Index, "_type": nil, "_id": w.ID, "error": refusal(err).withCause()}
		}
		docs[i] = body
	}
	return object{"docs": docs}, nil
}
