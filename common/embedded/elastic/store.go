package elastic

import (
	"crypto/rand"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"

	"go.etcd.io/bbolt"
)

// store has the indices in a file of bbolt, and their definitions in memory too.
type store struct {
	db        *bbolt.DB
	condition *condition

	writing sync.Mutex // for a transaction that writes. Lock it before mu
	failed  error      // of the disk; after it, the content of the file is unknown
	spare   *spare     // nil without KeepSpare

	// The definitions change only under both locks, so either is enough to read them.
	indices   map[string]*index
	templates map[string]*template

	mu       sync.Mutex
	explicit bool // writes create no indices: action.auto_create_index is false
	queue    []*job
	scrolls  map[string]*cursor // by ID
}

func newStore(db *bbolt.DB) *store {
	return &store{
		db:        db,
		condition: newCondition(),
		indices:   map[string]*index{},
		templates: map[string]*template{},
		scrolls:   map[string]*cursor{},
	}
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
