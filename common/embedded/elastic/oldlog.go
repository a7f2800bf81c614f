package elastic

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"strings"

	"go.etcd.io/bbolt"
)

// Releases before 2.0 kept everything in a log: lines with a checksum and a record, then zeros. Only
// the last line may be incomplete. The server was killed while it wrote that line, and never
// acknowledged it. The first start imports the log, with the same sequence numbers.
const (
	logName = "elastic.log"
	sumSize = 8 // of the CRC-32C before a record, in hexadecimal

	importBatch = 5000 // writes in one transaction
)

// record is a line of the log, in JSON: a write, or a change. A write without a source deletes.
type record struct {
	Index  string          `json:"i,omitempty"`
	ID     string          `json:"id,omitempty"`
	Source json.RawMessage `json:"s,omitempty"`
	Change *change         `json:"c,omitempty"`
}

// importer copies a log into a new store.
type importer struct {
	store     *store
	pending   []record // writes
	hasWrites bool
}

// importLog does nothing if there is no log. It never changes the log.
func (s *store) importLog(path string) error {
	file, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer file.Close() // opened for reading

	im := &importer{store: s}
	lines := bufio.NewReader(file)
	for offset := 0; ; {
		line, err := lines.ReadBytes('\n')
		if err != nil && err != io.EOF {
			return err
		}
		if err == io.EOF && isTorn(line) {
			return im.flush()
		}

		r, isValid := im.parse(line)
		if !isValid {
			return im.damagedAt(path, offset, lines)
		}
		if err := im.add(r); err != nil {
			return err
		}
		offset += len(line)
	}
}

// parse returns the record in a line. It is not valid if it needs an index that does not exist.
func (im *importer) parse(line []byte) (r record, isValid bool) {
	if !isIntact(line) {
		return record{}, false
	}
	if err := json.Unmarshal(line[sumSize:], &r); err != nil {
		return record{}, false
	}

	if r.Change == nil {
		return r, im.store.indices[r.Index] != nil
	}
	return r, r.Change.Source == "" || im.store.indices[r.Change.Source] != nil
}

func (im *importer) add(r record) error {
	if r.Change != nil {
		if err := im.flush(); err != nil {
			return err
		}
		return im.store.update(func() (change, error) { return *r.Change, nil })
	}

	im.hasWrites = true
	im.pending = append(im.pending, r)
	if len(im.pending) < importBatch {
		return nil
	}
	return im.flush()
}

// flush stores the pending writes, and removes those that they replace.
func (im *importer) flush() error {
	records := im.pending
	im.pending = nil

	return im.store.db.Update(func(tx *bbolt.Tx) error {
		written := map[*index]bool{}
		for _, r := range records {
			x := im.store.indices[r.Index]
			if _, err := x.add(tablesOf(tx, x.name), r.ID, r.Source); err != nil {
				return err
			}
			written[x] = true
		}

		for x := range written {
			t := tablesOf(tx, x.name)
			if _, err := t.removeStale(t.count(), &x.Mapping); err != nil {
				return err
			}
		}
		return nil
	})
}

// isIntact reports whether a line is a complete record with a valid checksum.
func isIntact(line []byte) bool {
	if len(line) <= sumSize {
		return false
	}
	sum := crc32.Checksum(line[sumSize:], crc32.MakeTable(crc32.Castagnoli)) // the table is made once
	return string(line[:sumSize]) == fmt.Sprintf("%08x", sum)
}

// isTorn reports whether the bytes after the last newline are what an interrupted append leaves: the start of a record,
// then zeros. Both may be empty. A complete record is never torn, because the server may have acknowledged it.
func isTorn(tail []byte) bool {
	written := string(bytes.TrimRight(tail, "\x00"))
	sum := written[:min(len(written), sumSize)]
	if strings.Trim(sum, "0123456789abcdef") != "" {
		return false
	}

	text := written[len(sum):]
	if text == "" {
		return true
	}
	if isIntact([]byte(written + "\n")) {
		return true // only the newline is missing
	}

	var value json.RawMessage
	err := json.NewDecoder(strings.NewReader(text)).Decode(&value)
	return errors.Is(err, io.ErrUnexpectedEOF)
}

// damagedAt returns the error for the line at an offset. rest has the lines after it.
func (im *importer) damagedAt(path string, offset int, rest *bufio.Reader) error {
	damage := fmt.Errorf("%s %w at offset %d, and was left unchanged. %s", path, ErrDamaged, offset, adviceAfterDamage)
	if !im.hasWrites {
		return damage // a cut would save nothing, and might remove the index that the data services belong to
	}

	later, err := countIntact(rest)
	if err != nil {
		return errors.Join(damage, err)
	}

	quoted := "'" + strings.ReplaceAll(path, "'", `'\''`) + "'"
	return fmt.Errorf("%w In earlier chapters, you can give up the damaged record and the %d intact ones after it. "+
		"Copy the store's directory, run this command, and start again: dd if=/dev/null of=%s bs=1 seek=%d",
		damage, later, quoted, offset)
}

func countIntact(lines *bufio.Reader) (int, error) {
	count := 0
	for {
		line, err := lines.ReadBytes('\n')
		if err == io.EOF {
			return count, nil
		}
		if err != nil {
			return 0, err
		}
		if isIntact(line) {
			count++
		}
	}
}
