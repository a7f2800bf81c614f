package elastic

import (
	"crypto/rand"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// store is the state that the log describes. Every change is appended to the log first, so the state survives kill -9.
// Callers sync the log before they acknowledge a change.
type store struct {
	log *log

	mu        sync.Mutex
	indices   map[string]*index
	templates map[string]*template
	explicit  bool // writes create no indices: action.auto_create_index is false
}

// change holds the new definitions of indices and templates, by name. nil removes one.
type change struct {
	Indices   map[string]*definition `json:",omitempty"`
	Templates map[string]*template   `json:",omitempty"`
	Source    string                 `json:",omitempty"` // a new index starts with the documents of this one
}

// openStore returns the state that the log in f describes.
func openStore(f file) (*store, error) {
	s := &store{log: &log{file: f}, indices: map[string]*index{}, templates: map[string]*template{}}
	if err := s.log.replay(s.redo); err != nil {
		return nil, err
	}

	for _, x := range s.indices {
		x.refresh()
	}
	return s, nil
}

// redo applies a record from the log. It returns false if the record needs an index that does not exist.
func (s *store) redo(r record, at int64, size int) bool {
	if c := r.Change; c != nil {
		if c.Source != "" && s.indices[c.Source] == nil {
			return false
		}
		s.apply(*c)
		return true
	}

	x := s.indices[r.Index]
	if x == nil {
		return false
	}
	x.add(r, at, size)
	return true
}

// apply applies a change from the log.
func (s *store) apply(c change) {
	for name, d := range c.Indices {
		switch x := s.indices[name]; {
		case d == nil:
			delete(s.indices, name)
		case x == nil:
			s.indices[name] = &index{name: name, definition: *d, log: s.log, last: map[string]int32{},
				entries: map[string]*sortedList[entry]{}, summaries: map[int32]string{},
				hashes: map[int32][]string{}}
			if c.Source != "" {
				s.indices[name].copyWrites(s.indices[c.Source])
			}
		default:
			if x.Manual && !d.Manual {
				x.refresh()
			}
			x.definition = *d
		}
	}
	maps.Copy(s.templates, c.Templates)
	maps.DeleteFunc(s.templates, func(_ string, t *template) bool { return t == nil })
}

// update applies the change that decide returns. decide is called with s.mu held.
func (s *store) update(decide func() (change, error)) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	c, err := decide()
	if err != nil {
		return err
	}
	return s.change(c)
}

// change applies a change and returns when it is on disk. The caller holds s.mu.
func (s *store) change(c change) error {
	if _, _, err := s.log.append(record{Change: &c}); err != nil {
		return err
	}
	s.apply(c)
	return s.log.sync()
}

// define returns the definition of a new index.
func (s *store) define(name string, own settings) (change, error) {
	if s.indices[name] != nil {
		return change{}, &apiError{http.StatusBadRequest, "resource_already_exists_exception",
			"index [" + name + "] already exists", name}
	}
	if len(s.behind(name)) > 0 || !regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,254}$`).MatchString(name) {
		return change{}, &apiError{http.StatusBadRequest, "invalid_index_name_exception",
			"Invalid index name [" + name + "], must be lowercase, without special characters, and no alias", name}
	}
	d := &definition{Aliases: map[string]struct{}{}, History: rand.Text()}
	_ = s.templateOf(name).Defaults.Settings.apply(d) // putTemplate has checked them
	if err := own.Settings.apply(d); err != nil {
		return change{}, err
	}
	if own.Mapping != nil {
		d.Mapping = d.Mapping.with(*own.Mapping)
	}
	maps.Copy(d.Aliases, own.Aliases)
	return change{Indices: map[string]*definition{name: d}}, s.checkAliases(d.Aliases)
}

// templateOf returns the matching template with the highest priority, or an empty one. The others have no effect.
func (s *store) templateOf(name string) *template {
	best := &template{}
	for _, t := range s.templates {
		if t.appliesTo(name) && t.Priority >= best.Priority {
			best = t
		}
	}
	return best
}

// checkAliases refuses an alias with the name of an index.
func (s *store) checkAliases(aliases map[string]struct{}) error {
	for name := range aliases {
		if s.indices[name] != nil {
			return aliasIsIndex(name)
		}
	}
	return nil
}

func fits(pattern, name string) bool {
	prefix, isPattern := strings.CutSuffix(pattern, "*")
	return name == pattern || isPattern && strings.HasPrefix(name, prefix)
}

// behind returns the indices of an alias, sorted by name.
func (s *store) behind(alias string) (list []*index) {
	for _, name := range slices.Sorted(maps.Keys(s.indices)) {
		if _, is := s.indices[name].Aliases[alias]; is {
			list = append(list, s.indices[name])
		}
	}
	return list
}

// resolve returns the index with a name, the indices of an alias, or those that match a pattern such as metadata*.
func (s *store) resolve(name string) ([]*index, error) {
	list := s.behind(name)
	for _, x := range s.indices {
		if fits(name, x.name) {
			list = append(list, x)
		}
	}
	if len(list) == 0 && !strings.HasSuffix(name, "*") {
		return nil, noSuchIndex(name, "")
	}
	return list, nil
}

// matching returns the indices that a name or pattern selects. It refuses aliases.
func (s *store) matching(name string) ([]*index, error) {
	if len(s.behind(name)) > 0 {
		return nil, illegalArgument("The provided expression [%s] matches an alias", name)
	}
	return s.resolve(name)
}

// one returns the index with a name, or the only index of an alias.
func (s *store) one(name string) (*index, error) {
	list, err := s.resolve(name)
	if err != nil {
		return nil, err
	}
	if len(list) != 1 {
		return nil, unknown("how to use the %d indices of [%s] in one request", len(list), name)
	}
	return list[0], nil
}
