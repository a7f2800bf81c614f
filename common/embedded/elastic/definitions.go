package elastic

import (
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"go.etcd.io/bbolt"
)

// settings is the body of a request that creates an index.
type settings struct {
	Settings options             `json:"settings,omitempty"`
	Mapping  *mapping            `json:"mappings,omitempty"`
	Aliases  map[string]struct{} `json:"aliases,omitempty"`
}

// template has settings for a new index whose name matches one of its patterns, and says whether a write may create it.
type template struct {
	Patterns   []string `json:"index_patterns"`
	AutoCreate *bool    `json:"allow_auto_create,omitempty"`
	Priority   int      `json:"priority,omitempty"`
	Defaults   struct {
		Settings options `json:"settings"`
	} `json:"template,omitzero"`
}

func (t *template) appliesTo(index string) bool {
	return slices.ContainsFunc(t.Patterns, func(pattern string) bool { return fits(pattern, index) })
}

// noPipeline is the name that turns an ingest pipeline off.
const noPipeline = "_none"

// options are the settings of an index, by name. The prefix "index." is optional.
type options map[string]any

// apply changes a definition. There is one node, so the number of replicas has no effect.
func (o options) apply(d *definition) (err error) {
	for name, value := range o {
		switch short, text := strings.TrimPrefix(name, "index."), fmt.Sprint(value); {
		case short == "auto_expand_replicas":
		case short == "final_pipeline" && text == noPipeline:
		case short == "default_pipeline" && (value == nil || text == noPipeline):
			d.Pipeline = ""
		case short == "default_pipeline":
			d.Pipeline = text
		case short == "translog.durability" && value == nil:
			d.Durability = ""
		case short == "translog.durability":
			if !strings.EqualFold(text, "request") && !strings.EqualFold(text, "async") {
				return illegalArgument("No enum constant Translog.Durability.%s", strings.ToUpper(text))
			}
			d.Durability = text
		case short == allocationSetting && (text == "none" || text == "all"):
			d.Unassigned = text == "none"
		case short == "number_of_shards":
			if d.Shards, err = strconv.Atoi(text); err != nil || d.Shards < 1 {
				return illegalArgument("Failed to parse value [%s] for setting [index.number_of_shards]", text)
			}
		case short == "refresh_interval" && (value == nil || text == "-1"):
			d.Manual = value != nil
		case short == "blocks.write" && (value == nil || text == "true" || text == "false"):
			d.Blocked = text == "true"
		default:
			return unknown("setting %s: %v", name, value)
		}
	}
	return nil
}

func (s *settings) check() error {
	if s.Mapping == nil {
		return nil
	}
	return s.Mapping.check()
}

// acknowledge makes a change. The response says only that it was made.
func (s *Server) acknowledge(decide func() (change, error)) (any, error) {
	return object{"acknowledged": true}, s.store.update(decide)
}

// putDefinition serves three routes that a ServeMux refuses to tell apart.
func (s *Server) putDefinition(c *call) (any, error) {
	switch {
	case c.PathValue("index") == "_index_template":
		return s.putTemplate(c)
	case c.PathValue("name") == "_mapping":
		return s.putMapping(c)
	case c.PathValue("name") == "_settings":
		return s.putIndexSettings(c)
	}
	return nil, unknown("PUT %s", c.URL.EscapedPath())
}

// putMapping adds fields to the mapping of an index, and replaces its _meta. Existing fields cannot change.
func (s *Server) putMapping(c *call) (any, error) {
	var more mapping
	if err := errors.Join(decode(c.body, &more), more.check()); err != nil {
		return nil, err
	}
	return s.alter(c, func(d *definition) error {
		onlyMeta := more.Dynamic == nil && more.Properties == nil
		if d.Mapping.Dynamic == nil && !onlyMeta { // the real server may have guessed fields
			return unknown("how to change a dynamic mapping")
		}
		for name, field := range more.Properties {
			if old := d.Mapping.Properties[name]; old != nil && !reflect.DeepEqual(old, field) {
				return illegalArgument("mapper [%s] cannot be changed", name)
			}
		}
		d.Mapping = d.Mapping.with(more)
		return nil
	})
}

func (s *Server) putIndexSettings(c *call) (any, error) {
	var o options
	if err := decode(c.body, &o); err != nil {
		return nil, err
	}
	if o["number_of_shards"] != nil || o["index.number_of_shards"] != nil {
		return nil, illegalArgument("Can't update non dynamic settings [[index.number_of_shards]] for open indices")
	}
	if o[allocationSetting] == "none" || o["index."+allocationSetting] == "none" {
		return nil, unknown("how to turn off the allocation of an existing index")
	}
	return s.alter(c, o.apply)
}

// putSettings changes whether a write creates a missing index. The setting is lost when the server stops.
func (s *Server) putSettings(c *call) (any, error) {
	var request struct {
		Transient struct {
			Create *string `json:"action.auto_create_index"`
		}
	}
	if err := decode(c.body, &request); err != nil {
		return nil, err
	}
	create := request.Transient.Create
	if create != nil && *create != "false" {
		return nil, unknown("action.auto_create_index: %s", *create)
	}
	s.store.mu.Lock()
	defer s.store.mu.Unlock()
	s.store.explicit = create != nil
	return object{"acknowledged": true}, nil
}

func (s *Server) putTemplate(c *call) (any, error) {
	t := &template{}
	if err := decode(c.body, t); err != nil {
		return nil, err
	}
	if err := t.Defaults.Settings.apply(&definition{}); err != nil {
		return nil, err
	}
	return s.acknowledge(func() (change, error) {
		return change{Templates: map[string]*template{c.PathValue("name"): t}}, nil
	})
}

func (s *Server) getTemplate(c *call) (any, error) {
	name := c.PathValue("name")
	if strings.Contains(name, "*") {
		return nil, unknown("how to list templates")
	}
	s.store.mu.Lock()
	defer s.store.mu.Unlock()
	t := s.store.templates[name]
	if t == nil {
		return nil, &apiError{http.StatusNotFound, "resource_not_found_exception",
			"index template matching [" + name + "] not found", ""}
	}
	return object{"index_templates": []any{object{"name": name, "index_template": t}}}, nil
}

func (s *Server) deleteTemplate(c *call) (any, error) {
	name := c.PathValue("name")
	return s.acknowledge(func() (change, error) {
		gone := map[string]*template{}
		for other := range s.store.templates {
			if fits(name, other) {
				gone[other] = nil
			}
		}
		if len(gone) == 0 {
			return change{}, &apiError{http.StatusNotFound, "index_template_missing_exception",
				"index_template [" + name + "] missing", ""}
		}
		return change{Templates: gone}, nil
	})
}

// alter changes the settings or mapping of an index.
func (s *Server) alter(c *call, do func(*definition) error) (any, error) {
	return s.acknowledge(func() (change, error) {
		x, err := s.store.one(c.PathValue("index"))
		if err != nil {
			return change{}, err
		}
		d := new(x.definition)
		return change{Indices: map[string]*definition{x.name: d}}, do(d)
	})
}

// getIndex returns the aliases, mappings and settings of indices.
func (s *Server) getIndex(c *call) (any, error) {
	s.store.mu.Lock()
	defer s.store.mu.Unlock()
	list, err := s.store.resolve(c.PathValue("index"))
	body := object{}
	for _, x := range list {
		own := object{"number_of_shards": strconv.Itoa(x.shards()), "uuid": x.History}
		if x.Blocked {
			own["blocks"] = object{"write": "true"}
		}
		if x.Pipeline != "" {
			own["default_pipeline"] = x.Pipeline
		}
		if x.Durability != "" {
			own["translog"] = object{"durability": x.Durability}
		}
		body[x.name] = object{"aliases": x.Aliases, "mappings": x.Mapping, "settings": object{"index": own}}
	}
	return body, err
}

func (s *Server) createIndex(c *call) (any, error) {
	var own settings
	if err := errors.Join(decode(c.body, &own), own.check()); err != nil {
		return nil, err
	}
	name := c.PathValue("index")
	err := s.store.update(func() (change, error) { return s.store.define(name, own) })
	return object{"acknowledged": true, "shards_acknowledged": true, "index": name}, err
}

// deleteIndices deletes a list of indices in one step.
func (s *Server) deleteIndices(c *call) (any, error) {
	return s.acknowledge(func() (change, error) {
		gone := map[string]*definition{}
		for name := range strings.SplitSeq(c.PathValue("index"), ",") {
			list, err := s.store.matching(name)
			if err != nil && !c.query.Has("ignore_unavailable") {
				return change{}, err
			}
			for _, x := range list {
				gone[x.name] = nil
			}
		}
		return change{Indices: gone}, nil
	})
}

// block stops writes to an index. None is in flight when it returns.
func (s *Server) block(c *call) (any, error) {
	return s.alter(c, func(d *definition) error { d.Blocked = true; return nil })
}

// refresh makes all writes to an index visible to searches.
func (s *Server) refresh(c *call) (any, error) {
	s.store.mu.Lock()
	defer s.store.mu.Unlock()
	x, err := s.store.one(c.PathValue("index"))
	if err != nil {
		return nil, err
	}
	if x.Unassigned {
		return nil, errWouldWait()
	}

	err = s.store.condition.guard(func() error {
		return s.store.db.View(func(tx *bbolt.Tx) error {
			x.refresh(tablesOf(tx, x.name).count())
			return nil
		})
	})
	return object{"_shards": object{"total": 1, "successful": 1, "failed": 0}}, err
}

// health responds immediately, because the shards of an index start when it is created, or not at all.
func (s *Server) health(c *call) (any, error) {
	s.store.mu.Lock()
	defer s.store.mu.Unlock()

	x, err := s.store.one(c.PathValue("index"))
	if err != nil || x.Unassigned && len(c.query) > 0 {
		return nil, unknown("how to wait for index [%s]", c.PathValue("index"))
	}
	if x.Unassigned {
		return object{"cluster_name": "go-store", "status": "red", "timed_out": false, "active_shards": 0}, nil
	}
	return object{"cluster_name": "go-store", "status": "green", "timed_out": false, "active_shards": x.shards()}, nil
}

func (s *Server) clusterHealth(*call) (any, error) {
	return object{"cluster_name": "go-store", "status": "green", "timed_out": false, "number_of_nodes": 1}, nil
}

// clusterState identifies the cluster by the address of its only node.
func (s *Server) clusterState(*call) (any, error) {
	return object{"cluster_name": "go-store", "cluster_uuid": s.Addr()}, nil
}
