package elastic

import (
	"maps"
	"net/http"
)

// aliasAction has one key: add, remove or remove_index.
type aliasAction map[string]struct{ Index, Alias string }

// changeAliases performs all actions of a request, or none.
func (s *Server) changeAliases(c *call) (any, error) {
	var request struct{ Actions []aliasAction }
	if err := decode(c.body, &request); err != nil {
		return nil, err
	}
	return s.acknowledge(func() (change, error) {
		e := aliasEdit{s.store, map[string]*definition{}}
		for _, removing := range []bool{true, false} { // indices go first, so that an alias can take the name of one
			for _, action := range request.Actions {
				if _, removes := action["remove_index"]; removes != removing {
					continue
				}
				if err := e.do(action); err != nil {
					return change{}, err
				}
			}
		}
		if len(e.changed) == 0 { // a missing alias is an error only if there is nothing else to do
			return change{}, &apiError{http.StatusNotFound, "aliases_not_found_exception", "aliases missing", ""}
		}
		return change{Indices: e.changed}, nil
	})
}

// aliasEdit collects the effects of actions without changing the store.
type aliasEdit struct {
	store   *store
	changed map[string]*definition // as in change
}

// current returns the definition of an index after the actions so far, or nil.
func (e aliasEdit) current(name string) *definition {
	if d, is := e.changed[name]; is || e.store.indices[name] == nil {
		return d
	}
	return &e.store.indices[name].definition
}

func (e aliasEdit) do(action aliasAction) error {
	for verb, target := range action {
		list, err := e.store.matching(target.Index)
		if err != nil {
			return err
		}
		if len(list) == 0 {
			return noSuchIndex(target.Index, "")
		}
		for _, x := range list {
			if err := e.edit(verb, x.name, target.Alias); err != nil {
				return err
			}
		}
	}
	return nil
}

func (e aliasEdit) edit(verb, index, alias string) error {
	if e.current(index) == nil {
		return noSuchIndex(index, "")
	}
	d := new(*e.current(index))
	d.Aliases = maps.Clone(d.Aliases)
	switch verb {
	case "remove_index":
		d = nil
	case "add":
		if e.current(alias) != nil {
			return aliasIsIndex(alias)
		}
		d.Aliases[alias] = struct{}{}
	case "remove":
		if _, has := d.Aliases[alias]; !has {
			return nil
		}
		delete(d.Aliases, alias)
	default:
		return unknown("the action %s", verb)
	}
	e.changed[index] = d
	return nil
}

func aliasIsIndex(name string) error {
	return badRequest("invalid_alias_name_exception",
		"Invalid alias name [%s]: an index or data stream exists with the same name as the alias", name)
}
