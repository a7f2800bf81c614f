package elastic

import (
	"bytes"
	"fmt"
	"net/http"
)

// primaryTerm never changes, because there is only one node.
const primaryTerm = 1

// operation is a write of one document.
type operation struct {
	index, id string
	source    []byte
	onlyIf    string // required position of the last write, as returned by position; empty for any
}

// nothing is the position of a document that does not exist.
const nothing = "no document"

func position(seq, term any) string { return fmt.Sprintf("seqNo [%v], primary term [%v]", seq, term) }

// do performs an operation and returns the response. The caller must sync the log before it sends the response.
func (s *store) do(op operation) (object, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	x, err := s.findOrMake(op)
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
	if _, err := s.resolve(op.index); err != nil {
		if err := s.autoCreate(op.index); err != nil {
			return nil, err
		}
	}
	return s.one(op.index)
}

// autoCreate creates an index for a write, unless a template or the cluster's settings forbid it.
func (s *store) autoCreate(name string) error {
	for _, t := range s.templates {
		if t.appliesTo(name) && t.AutoCreate != nil && !*t.AutoCreate {
			return noSuchIndex(fmt.Sprintf("composable template %v forbids index auto creation", t.Patterns), "")
		}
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
	if err := x.Mapping.accept(op.source); err != nil {
		return nil, err
	}
	now, status, result := nothing, http.StatusCreated, "created"
	if last, exists := x.last[op.id]; exists {
		now, status, result = position(last, primaryTerm), http.StatusOK, "updated"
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

// bulk creates or replaces documents. Each one can fail on its own.
func (s *Server) bulk(c *call) (any, error) {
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
		action := "index"
		if op.onlyIf == nothing {
			action = "create"
		}
		items[i] = object{action: item}
	}
	return object{"errors": failed, "items": items}, s.store.log.sync()
}

// operations parses the body of a bulk request. Each document has a line with the action and one with the source.
func (c *call) operations() (ops []operation, err error) {
	lines := bytes.Split(c.body, []byte("\n"))
	for i := 0; i+1 < len(lines); i += 2 {
		var action struct {
			Create, Index struct {
				ID string `json:"_id"`
			}
		}
		if err := decode(lines[i], &action); err != nil {
			return nil, err
		}
		op := operation{index: c.PathValue("index"), id: action.Create.ID, source: lines[i+1], onlyIf: nothing}
		if action.Index.ID != "" {
			op.id, op.onlyIf = action.Index.ID, ""
		}
		if op.id == "" {
			return nil, unknown("what to do for %.200s", lines[i])
		}
		ops = append(ops, op)
	}
	return ops, nil
}

func (s *Server) getDoc(c *call) (any, error) {
	body, err := s.store.document(c.PathValue("index"), c.PathValue("id"))
	if body["found"] == false {
		c.status = http.StatusNotFound
	}
	return body, err
}

// document returns the current source of a document, even if searches do not see it yet.
func (s *store) document(name, id string) (object, error) {
	body, w, err := s.lastWrite(name, id)
	if w == nil {
		return body, err
	}
	r, err := s.log.read(w.at, w.size) // without the lock, because a large document takes a while
	body["_source"] = r.Source
	return body, err
}

// lastWrite returns the response for a document without its source, and its last write if it exists.
func (s *store) lastWrite(name, id string) (object, *write, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	x, err := s.one(name)
	if err != nil {
		return nil, nil, err
	}
	seq, exists := x.last[id]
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
			Index string `json:"_index"`
			ID    string `json:"_id"`
		} `json:"docs"`
	}
	if err := decode(c.body, &wanted); err != nil {
		return nil, err
	}
	docs := make([]any, len(wanted.Docs))
	for i, w := range wanted.Docs {
		body, err := s.store.document(w.Index, w.ID)
		if err != nil {
			body = object{"_index": w.Index, "_type": nil, "_id": w.ID, "error": refusal(err).withCause()}
		}
		docs[i] = body
	}
	return object{"docs": docs}, nil
}
