package elastic

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"
)

// write is one state of a document, or its deletion. It is stored as a line of JSON with the exported
// fields, and the source. So a search need not parse the source.
type write struct {
	seq    int64
	source []byte // compact JSON; empty for a deletion. It is valid until the end of the transaction

	ID       string `json:"id"`
	Count    int64  `json:"count"`              // of the writes to the document, including this one
	Previous *int64 `json:"previous,omitempty"` // the write that it replaces

	// The values that searches use.
	Name    *string  `json:"name,omitempty"`
	Version int64    `json:"version"`
	Size    int64    `json:"size,omitempty"`
	Hashes  []string `json:"hashes,omitempty"`
	Summary string   `json:"summary,omitempty"`
	Fields  []string `json:"fields,omitempty"` // those that have entries
}

// newWrite returns the first write to a document.
func newWrite(seq int64, id string, source []byte, values indexed) write {
	w := write{
		seq:     seq,
		source:  source,
		ID:      id,
		Count:   1,
		Version: values.version,
		Size:    values.size,
		Hashes:  values.hashes,
		Fields:  slices.Sorted(maps.Keys(values.entries)),
	}

	if values.name != missing {
		w.Name = &values.name
	}
	if len(values.summary) > 0 {
		w.Summary = values.summary[0]
	}
	return w
}

func (w write) deletes() bool { return len(w.source) == 0 }

func (w write) place() place {
	name := missing
	if w.Name != nil {
		name = *w.Name
	}
	return place{key: key{name, w.Version}, seq: w.seq}
}

func (w write) encode() ([]byte, error) {
	line, err := json.Marshal(w)
	if err != nil {
		return nil, err
	}

	return slices.Concat(line, []byte("\n"), w.source), nil
}

func decodeWrite(seq int64, stored []byte) (write, error) {
	if stored == nil {
		return write{}, damaged("missing")
	}

	line, source, _ := bytes.Cut(stored, []byte("\n"))
	w := write{seq: seq, source: source}
	err := json.Unmarshal(line, &w)
	return w, err
}

// place is the position of a write in the table of names. Names ascend, and the versions of each
// name descend, because most searches ask for the newest first.
type place struct {
	key
	seq int64
}

func comparePlaces(a, b place) int {
	return cmp.Or(strings.Compare(a.name, b.name), cmp.Compare(b.version, a.version), cmp.Compare(b.seq, a.seq))
}

// encode inverts the bits of the numbers, which reverses their order.
func (p place) encode() []byte {
	encoded := appendText(nil, p.name)
	encoded = appendNumber(encoded, ^p.version)
	return appendNumber(encoded, ^p.seq)
}

func decodePlace(encoded []byte) place {
	name, numbers := cutText(encoded)
	return place{
		key: key{name, ^decodeNumber(numbers)},
		seq: ^decodeNumber(numbers[numberSize:]),
	}
}
