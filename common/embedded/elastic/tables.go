package elastic

import (
	"bytes"
	"fmt"
	"slices"

	"go.etcd.io/bbolt"
)

// tables are the stored data of one index, in a transaction.
type tables struct {
	writes  table // sequence number → a write with its source
	ids     table // ID → the sequence number of its last write
	names   table // name, version and sequence number of each document: see place
	entries table // field, value and sequence number, for the blobs and the time of removal

	// stale has the writes that wait for their removal: sequence number → that of the write after
	// which no search needs it.
	stale table
}

// tableNames has the order of tables.all.
func tableNames() []string { return []string{"writes", "ids", "names", "entries", "stale"} }

func (t tables) all() []table { return []table{t.writes, t.ids, t.names, t.entries, t.stale} }

// tablesOf returns the tables of an index, which must exist.
func tablesOf(tx *bbolt.Tx, index string) tables {
	parent := tx.Bucket([]byte(index))
	open := func(name string) table { return table{parent.Bucket([]byte(name))} }

	return tables{
		writes:  open("writes"),
		ids:     open("ids"),
		names:   open("names"),
		entries: open("entries"),
		stale:   open("stale"),
	}
}

// createTables creates the tables of an index. They are empty if source is "", and otherwise a copy
// of that index.
func createTables(tx *bbolt.Tx, index, source string) error {
	parent, err := tx.CreateBucket([]byte(index))
	if err != nil {
		return err
	}
	for _, name := range tableNames() {
		if _, err := parent.CreateBucket([]byte(name)); err != nil {
			return err
		}
	}
	if source == "" {
		return nil
	}

	copies := tablesOf(tx, index).all()
	for i, original := range tablesOf(tx, source).all() {
		for key, value := range original.from(nil) {
			if err := copies[i].put(key, value); err != nil {
				return err
			}
		}
	}
	return nil
}

// count returns the number of writes so far. The last write is never removed.
func (t tables) count() int64 {
	last := t.writes.lastKey()
	if last == nil {
		return 0
	}
	return decodeNumber(last) + 1
}

// read returns the write with a sequence number, which must be stored.
func (t tables) read(seq int64) (write, error) {
	w, err := decodeWrite(seq, t.writes.get(encodeNumber(seq)))
	if err != nil {
		return write{}, fmt.Errorf("write %d in %s %w", seq, fileName, err)
	}
	return w, nil
}

// last returns the last write to a document. found is false if there is none.
func (t tables) last(id string) (w write, found bool, err error) {
	number := t.ids.get([]byte(id))
	if number == nil {
		return write{}, false, nil
	}

	w, err = t.read(decodeNumber(number))
	return w, err == nil, err
}

// deletionMemory is for how many further writes a deleted document keeps its _version. The real
// server keeps it for a minute.
const deletionMemory = 1000

// add stores the next write. entries are its keys in t.entries.
func (t tables) add(w write, entries [][]byte) error {
	number := encodeNumber(w.seq)
	stored, err := w.encode()
	if err != nil {
		return err
	}

	t.writes.bucket.FillPercent = 1 // new keys come only at the end
	if err := t.writes.put(number, stored); err != nil {
		return err
	}
	if err := t.ids.put([]byte(w.ID), number); err != nil {
		return err
	}
	if w.Previous != nil {
		if err := t.stale.put(encodeNumber(*w.Previous), number); err != nil {
			return err
		}
	}

	if w.deletes() {
		return t.stale.put(number, encodeNumber(w.seq+deletionMemory))
	}
	for _, entry := range entries {
		if err := t.entries.put(entry, nil); err != nil {
			return err
		}
	}
	return t.names.put(w.place().encode(), nil)
}

// maxRemovals limits the work that one call of removeStale adds to a commit.
const maxRemovals = 10_000

// removeStale removes the writes that a search does not need if it sees at least so many writes.
// isDone is false if there are more.
func (t tables) removeStale(visible int64, m *mapping) (isDone bool, err error) {
	var unneeded []int64
	for number, neededUntil := range t.stale.from(nil) {
		if decodeNumber(neededUntil) < visible {
			unneeded = append(unneeded, decodeNumber(number))
		}
		if len(unneeded) == maxRemovals {
			break
		}
	}

	for _, seq := range unneeded {
		if err := t.remove(seq, m); err != nil {
			return false, err
		}
	}
	return len(unneeded) < maxRemovals, nil
}

// remove undoes add.
func (t tables) remove(seq int64, m *mapping) error {
	w, err := t.read(seq)
	if err != nil {
		return err
	}
	number := encodeNumber(seq)

	// A mapping only gains fields, so these include the entries that were added.
	for _, entry := range m.read(w.source).entryKeys(seq) {
		if err := t.entries.remove(entry); err != nil {
			return err
		}
	}

	isLastOfDocument := bytes.Equal(t.ids.get([]byte(w.ID)), number)
	if isLastOfDocument {
		if err := t.ids.remove([]byte(w.ID)); err != nil {
			return err
		}
	}

	if err := t.names.remove(w.place().encode()); err != nil {
		return err
	}
	if err := t.stale.remove(number); err != nil {
		return err
	}
	return t.writes.remove(number)
}

// fitsKey reports whether bbolt can store all these keys.
func fitsKey(keys ...[]byte) bool {
	return !slices.ContainsFunc(keys, func(key []byte) bool { return len(key) > bbolt.MaxKeySize })
}
