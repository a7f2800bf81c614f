package elastic

import (
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"time"

	"go.etcd.io/bbolt"
)

// The catalog is a table with the version of the file, and the definitions of indices and templates
// as JSON. No index can have its name.
const (
	catalogName = "_catalog"

	versionKey     = "version"
	indexPrefix    = "index/"
	templatePrefix = "template/"
)

// fileVersion rises with each change that an older server would not understand.
const fileVersion = "1"

// change holds the new definitions of indices and templates, by name. nil removes one.
type change struct {
	Indices   map[string]*definition `json:",omitempty"`
	Templates map[string]*template   `json:",omitempty"`
	Source    string                 `json:",omitempty"` // a new index starts with the documents of this one
}

func catalogOf(tx *bbolt.Tx) table { return table{tx.Bucket([]byte(catalogName))} }

func createCatalog(tx *bbolt.Tx) error {
	if _, err := tx.CreateBucket([]byte(catalogName)); err != nil {
		return err
	}
	return catalogOf(tx).put([]byte(versionKey), []byte(fileVersion))
}

// loadCatalog reads the definitions into a new store.
func (s *store) loadCatalog(tx *bbolt.Tx) error {
	catalog := catalogOf(tx)
	if catalog.bucket == nil || !catalog.isIntact() {
		return damaged("wrong checksum in the catalog")
	}

	version := string(catalog.get([]byte(versionKey)))
	if version != fileVersion {
		return fmt.Errorf("the file has version %q, and this program knows only %s: use a newer release",
			version, fileVersion)
	}

	indices, err := loadDefinitions[definition](catalog, indexPrefix)
	if err != nil {
		return err
	}
	templates, err := loadDefinitions[template](catalog, templatePrefix)
	if err != nil {
		return err
	}

	s.apply(change{Indices: indices, Templates: templates})
	return nil
}

func loadDefinitions[T any](catalog table, prefix string) (map[string]*T, error) {
	byName := map[string]*T{}
	for key, value := range catalog.from([]byte(prefix)) {
		name, hasPrefix := strings.CutPrefix(string(key), prefix)
		if !hasPrefix {
			break
		}

		byName[name] = new(T)
		if err := json.Unmarshal(value, byName[name]); err != nil {
			return nil, fmt.Errorf("%s: %w", key, err)
		}
	}
	return byName, nil
}

// update makes the change that decide returns, and returns when it is on disk. decide is called with
// s.mu held, and no write is in flight.
func (s *store) update(decide func() (change, error)) error {
	s.writing.Lock()
	defer s.writing.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()

	c, err := decide()
	if err != nil {
		return err
	}
	if err := s.commit(func(tx *bbolt.Tx) error { return saveChange(tx, c) }); err != nil {
		return err
	}

	s.apply(c)
	return nil
}

// saveChange changes the catalog, and creates and removes the tables of indices.
func saveChange(tx *bbolt.Tx, c change) error {
	for name, d := range c.Indices {
		exists := tx.Bucket([]byte(name)) != nil

		var err error
		switch {
		case d == nil && exists:
			err = tx.DeleteBucket([]byte(name))
		case d != nil && !exists:
			err = createTables(tx, name, c.Source)
		}
		if err != nil {
			return err
		}
	}

	if err := saveDefinitions(catalogOf(tx), indexPrefix, c.Indices); err != nil {
		return err
	}
	return saveDefinitions(catalogOf(tx), templatePrefix, c.Templates)
}

func saveDefinitions[T any](catalog table, prefix string, byName map[string]*T) error {
	for name, d := range byName {
		key := []byte(prefix + name)
		value, err := json.Marshal(d)
		if err != nil {
			return err
		}

		if d == nil {
			err = catalog.remove(key)
		} else {
			err = catalog.put(key, value)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// apply makes a saved change in memory.
func (s *store) apply(c change) {
	for name, d := range c.Indices {
		x := s.indices[name]
		switch {
		case d == nil:
			delete(s.indices, name)
		case x == nil:
			s.indices[name] = &index{name: name, definition: *d}
			if c.Source != "" {
				s.indices[name].due = time.Now() // searches see the copied documents
			}
		default:
			if x.Manual && !d.Manual {
				x.due = time.Now()
			}
			x.definition = *d
		}
	}

	maps.Copy(s.templates, c.Templates)
	maps.DeleteFunc(s.templates, func(_ string, t *template) bool { return t == nil })
}
