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

// checkSegmentFormat returns an error unless an encoded segment has the format of this release. For
// a higher one, the error wraps es.ErrTooNew.
func checkSegmentFormat(content []byte) error {
	var first struct{ Format int } // in a higher format, the other fields may have other types
	if err := json.NewDecoder(bytes.NewReader(content)).Decode(&first); err != nil {
		return err
	}

	if first.Format > es.Format {
		return fmt.Errorf("a segment of the journal has format %d: %w", first.Format, es.ErrTooNew)
	}
	if first.Format != es.Format {
		return fmt.Errorf("the segment has format %d, want %d", first.Format, es.Format)
	}
	return nil
}

// checkPointerFormats returns an error that wraps es.ErrTooNew if a pointer has a higher format.
// One is enough: the other data services that have it may be down, and its segment may be
// unreadable.
func checkPointerFormats(pointers map[string]Head) error {
	for _, head := range pointers {
		if head.Format > es.Format {
			return fmt.Errorf("the journal has format %d: %w", head.Format, es.ErrTooNew)
		}
	}
	return nil
}
