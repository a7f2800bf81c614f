package elastic

import (
	"bytes"
	"fmt"
	"net/http"
	"strings"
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
}

// nothing is the position of a document that does not exist.
const nothing = "no document"

func position(seq, term any) string { return fmt.Sprintf("seqNo [%v], primary term [%v]", seq, term) }

// do performs an operation and returns the response. The caller must sync the log before it sends the response.
func (s *store) do(op operation) (object, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	x, err := s.findOrMake(op)
	if err == nil && x.Pipeline != "" && op.pipeline != noPipeline && op.action != "delete" {
		err = illegalArgument("pipeline with id [%s] does not exist", x.Pipeline)
	}
	if err == nil && x.Unassigned {
		err = errWouldWait()
	}
	if err == nil && x.Blocked {
		err = &apiError{http.StatusForbidden, "cluster_block_exception",
			"index [" + x.name + "] blocked by: [FORBIDDEN/8/index write (api)];", ""}
	}
	if err != nil {
		return nil, err
	}
	return x.do(op)
}

// findOrMake returns the index to write to, and creates it if it is missing.
func (s *store) findOrMake(op operation) (*index, error) {
	if len(op.id) > maxID {
		return nil, badRequest("action_request_validation_exception",
			"Validation Failed: 1: id [%s] is too long, must be no longer than %d bytes but was: %d;", op.id, maxID, len(op.id))
	}
	if _, err := s.resolve(op.index); err != nil && op.action != "delete" {
		if err := s.autoCreate(op.index); err != nil {
			return nil, err
		}
	}
	return s.one(op.index)
}

// autoCreate creates an index for a write, unless a template or the cluster's settings forbid it.
func (s *store) autoCreate(name string) error {
	if t := s.templateOf(name); t.AutoCreate != nil && !*t.AutoCreate {
		return noSuchIndex(fmt.Sprintf("composable template %v forbids index auto creation", t.Patterns), "")
	}
	if s.explicit {
		return noSuchIndex(name, " and [action.auto_create_index] is [false]")
	}
	made, err := s.define(name, settings{})
	if err != nil {
		return err
	}
	return s.change(made)
}

// do checks an operation, appends it to the log and returns the response.
func (x *index) do(op operation) (object, error) {
	now, status, result := nothing, http.StatusCreated, "created"
	last, exists := x.current(op.id)
	if exists {
		now, status, result = position(last, primaryTerm), http.StatusOK, "updated"
	}
	switch {
	case op.action != "delete":
		if err := x.Mapping.accept(op.source); err != nil {
			return nil, err
		}
	case exists:
		result = "deleted"
	default: // it still takes a sequence number
		status, result = http.StatusNotFound, "not_found"
	}
	if op.onlyIf != "" && op.onlyIf != now {
		reason := fmt.Sprintf("[%s]: version conflict, required %s, there is %s", op.id, op.onlyIf, now)
		return nil, &apiError{http.StatusConflict, "version_conflict_engine_exception", reason, x.name}
	}
	r := record{Index: x.name, ID: op.id, Source: op.source}
	at, size, err := x.log.append(r)
	if err != nil {
		return nil, err
	}
	x.add(r, at, size)
	return object{"_index": x.name, "_type": "_doc", "_id": op.id, "_version": x.writes[len(x.writes)-1].version,
		"_seq_no":       len(x.writes) - 1,
		"_primary_term": primaryTerm, "result": result, "status": status, "_shards": object{"total": 1, "successful": 1,
			"failed": 0}}, nil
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
	answer, err := s.store.do(op)
	if err != nil {
		return nil, err
	}
	c.status = answer["status"].(int)
	delete(answer, "status")
	return answer, s.store.log.sync()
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
	items, failed := make([]any, len(ops)), false
	for i, op := range ops {
		item, err := s.store.do(op)
		if err != nil {
			e := refusal(err)
			failed, item = true, object{"_index": op.index, "_type": "_doc", "_id": op.id, "status": e.status,
				"error": e.object()}
		}
		items[i] = object{op.action: item}
	}
	return object{"errors": failed, "items": items}, s.store.log.sync()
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
func (s *store) document(name, id string, f sourceFilter) (object, error) {
	body, w, err := s.lastWrite(name, id)
	if w == nil {
		return body, err
	}
	return body, s.show(body, w, f)
}

// lastWrite returns the response for a document without its source, and its last write if it exists.
func (s *store) lastWrite(name, id string) (object, *write, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	x, err := s.one(name)
	if err != nil {
		return nil, nil, err
	}
	if x.Unassigned {
		return nil, nil, noShardAvailable(x.name, id)
	}
	seq, exists := x.current(id)
	if !exists {
		return object{"_index": x.name, "_type": "_doc", "_id": id, "found": false}, nil, nil
	}
	w := x.writes[seq]
	return object{"_index": x.name, "_type": "_doc", "_id": id, "found": true,
		"_version": w.version, "_seq_no": seq, "_primary_term": primaryTerm}, &w, nil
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
