package journal

import (
	"bytes"
	"encoding/json"
	"fmt"

	"gostore/chapter12/es"
)

// A segment has the format of the index that it was read from, and so has the pointer to it. So the
// format survives the index. A segment of a higher format is not damaged, and must never be skipped
// like one: a recovery would build an index that lacks the format, and all that was written since.

// followFormat gives a new segment the format of the index, and reports whether that is a change. It
// must not simply get ours: until the operator raises the format, earlier releases share the journal.
func (h *Head) followFormat(index es.State) (hasChanged bool) {
	previous := h.Format
	h.Format = max(previous, index.Format, es.FirstFormat)
	return h.Format != previous
}

// highestFormat returns the highest format that any pointer has.
func highestFormat(pointers map[string]Head) int {
	highest := es.FirstFormat
	for _, head := range pointers {
		highest = max(highest, head.Format)
	}
	return highest
}

// checkSegmentFormat returns an error unless an encoded segment has a format that this release knows.
// For a higher one, the error wraps es.ErrTooNew.
func checkSegmentFormat(content []byte) error {
	var first struct{ Format int } // in a higher format, the other fields may have other types
	if err := json.NewDecoder(bytes.NewReader(content)).Decode(&first); err != nil {
		return err
	}

	if first.Format > es.Format {
		return fmt.Errorf("a segment of the journal has format %d: %w", first.Format, es.ErrTooNew)
	}
	if first.Format < es.FirstFormat {
		return fmt.Errorf("the segment has format %d, want %d to %d", first.Format, es.FirstFormat, es.Format)
	}
	return nil
}

// checkPointerFormats returns an error that wraps es.ErrTooNew if a pointer has a higher format.
// One is enough: the other data services that have it may be down, and its segment may be
// unreadable.
func checkPointerFormats(pointers map[string]Head) error {
	if format := highestFormat(pointers); format > es.Format {
		return fmt.Errorf("the journal has format %d: %w", format, es.ErrTooNew)
	}
	return nil
}
