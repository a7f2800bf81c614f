package quota

import "time"

const (
	// batchLength is how long writes are added to the same batch.
	batchLength = 10 * time.Millisecond
	// maxBatches limits the memory while no count arrives. They cover at least 100 seconds.
	maxBatches = 10_000
)

// recentWrites remembers writes until a count includes them. The zero value has none.
type recentWrites struct {
	batches []batch // the oldest first
	total   int64   // bytes
}

// batch is some writes that have ended at about the same time.
type batch struct {
	first time.Time
	last  time.Time
	bytes int64
}

// add notes a write that has just ended.
func (w *recentWrites) add(size int64, now time.Time) {
	if w.needsNewBatch(now) {
		w.batches = append(w.batches, batch{first: now})
	}

	newest := &w.batches[len(w.batches)-1]
	newest.last = now
	newest.bytes += size
	w.total += size
}

func (w *recentWrites) needsNewBatch(now time.Time) bool {
	if len(w.batches) == 0 {
		return true
	}

	newest := w.batches[len(w.batches)-1]
	return now.Sub(newest.first) >= batchLength && len(w.batches) < maxBatches
}

// forgetBefore drops the batches that had ended before a time.
func (w *recentWrites) forgetBefore(t time.Time) {
	for len(w.batches) > 0 && w.batches[0].last.Before(t) {
		w.total -= w.batches[0].bytes
		w.batches = w.batches[1:]
	}
}

// bytesBefore returns the size of the batches that had begun before a time.
func (w *recentWrites) bytesBefore(t time.Time) int64 {
	var bytes int64
	for _, batch := range w.batches {
		if !batch.first.Before(t) {
			break
		}
		bytes += batch.bytes
	}
	return bytes
}
