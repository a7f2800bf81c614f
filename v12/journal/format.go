package journal

import (
	"bytes"
	"encoding/json"
	"fmt"

	"gostore/chapter12/es"
	"gostore/chapter12/format"
)

// Each segment and each pointer has the format of the program that wrote it, so the format survives
// the index. Lower formats are read like ours. A segment of a higher one is not damaged, and must never
// be skipped like one: a recovery would build an index that lacks all that was written since.

// HasEarlierFormat reports whether the index, or else the journal, is from before the last upgrade.
// A recovery then upgrades the store.
func (r *Recovery) HasEarlierFormat() bool {
	if r.hasOldIndex() {
		return r.old.Format < format.Current
	}
	return isEarlier(r.newest)
}

// isEarlier reports whether an earlier release has written a segment.
func isEarlier(s segment) bool {
	return s.Number > 0 && s.Format < format.Current
}

// checkSegmentFormat returns an error unless an encoded segment has a format that this release knows.
// For a higher one, the error wraps es.ErrTooNew.
func checkSegmentFormat(content []byte) error {
	var first struct{ Format int } // in a higher format, the other fields may have other types
	if err := json.NewDecoder(bytes.NewReader(content)).Decode(&first); err != nil {
		return err
	}

	if first.Format > format.Current {
		return fmt.Errorf("a segment of the journal has format %d: %w", first.Format, es.ErrTooNew)
	}
	if first.Format < format.First {
		return fmt.Errorf("the segment has format %d, want %d to %d", first.Format, format.First, format.Current)
	}
	return nil
}

// checkPointerFormats returns an error that wraps es.ErrTooNew if a pointer has a higher format.
// One is enough: the other data services that have it may be down, and its segment may be
// unreadable.
func checkPointerFormats(pointers map[string]Head) error {
	for _, head := range pointers {
		if head.Format > format.Current {
			return fmt.Errorf("the journal has format %d: %w", head.Format, es.ErrTooNew)
		}
	}
	return nil
}
