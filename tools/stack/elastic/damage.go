package elastic

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
)

// isIntact reports whether a line is a complete record with a valid checksum.
func isIntact(line []byte) bool {
	return len(line) > sumSize && string(line[:sumSize]) == checksum(line[sumSize:])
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

// damageError means that the log has something other than records and a torn end.
type damageError struct {
	path      string
	offset    int64 // of the first line that cannot be used
	later     int   // number of intact records after that line
	hasWrites bool  // a write precedes that line
}

func (e *damageError) Error() string {
	text := fmt.Sprintf("%s is damaged at offset %d, and was left unchanged. ", e.path, e.offset) +
		"Restore the store's directory from a backup, or start an empty store in another directory. " +
		`In chapter 12, move the file away, start again, and run "gostore-admin recover".`
	if !e.hasWrites {
		return text // a cut would save nothing, and might remove the index that the data services belong to
	}

	quoted := "'" + strings.ReplaceAll(e.path, "'", `'\''`) + "'"
	return text + fmt.Sprintf(
		" In earlier chapters, you can give up the damaged record and the %d intact ones after it. "+
			"Copy the store's directory, run this command, and start again: dd if=/dev/null of=%s bs=1 seek=%d",
		e.later, quoted, e.offset)
}

// damagedAt returns the error for the line at an offset. rest has the lines after it.
func (l *log) damagedAt(offset int64, rest *bufio.Reader, hasWrites bool) error {
	damage := &damageError{path: l.file.Name(), offset: offset, hasWrites: hasWrites}
	for {
		line, err := rest.ReadBytes('\n')
		if errors.Is(err, io.EOF) {
			return damage
		}
		if err != nil {
			return errors.Join(err, damage)
		}
		if isIntact(line) {
			damage.later++
		}
	}
}
