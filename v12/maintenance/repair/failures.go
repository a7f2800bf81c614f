package repair

import (
	"sync"
	"time"

	"gostore/common/hash"
)

const (
	// undecodablePause is the time until a blob is read again whose files could not be decoded.
	undecodablePause = time.Hour
	// maxFailures limits the memory for failures. Further jobs are tried again as if they were new.
	maxFailures = 100_000
)

// failures remembers for the next pass which jobs (repairs of one blob) have failed. It is safe for
// concurrent use.
type failures struct {
	mu     sync.Mutex
	byHash map[hash.Hash]*failure
}

// failure says how a job has failed.
type failure struct {
	when        time.Time
	numFiles    int    // of the blob; with more or fewer, a new attempt may succeed
	numIntact   int    // of these files; a PUT may replace the corrupt ones
	refusedBy   string // address of a data service, or ""
	undecodable bool
}

// add records that a job has just failed, unless too many have.
func (f *failures) add(job *job) {
	last := &failure{
		when:        time.Now(),
		numFiles:    len(job.Files),
		numIntact:   len(job.intactFiles()),
		undecodable: job.Undecodable,
	}
	if len(job.Refused) > 0 {
		last.refusedBy = job.Refused[0].Address
	}

	// A disk that refuses every shard must not keep a lost blob out of the report.
	limit := maxFailures
	if last.undecodable {
		limit = 2 * maxFailures
	}

	f.mu.Lock()
	defer f.mu.Unlock()

	if f.byHash == nil {
		f.byHash = map[hash.Hash]*failure{}
	}
	if len(f.byHash) < limit || f.byHash[job.hash] != nil {
		f.byHash[job.hash] = last
	}
}

// attachTo tells a new job how the last one for its blob has failed, unless the blob has gained or
// lost files since then, or has more intact ones.
func (f *failures) attachTo(job *job) {
	f.mu.Lock()
	defer f.mu.Unlock()

	last, found := f.byHash[job.hash]
	if !found {
		return
	}

	if last.numFiles == len(job.Files) && last.numIntact >= len(job.intactFiles()) {
		job.failure = last
		job.Undecodable = last.undecodable
	}
}

// expire forgets the failures from before a pass, once that pass has ended. Only those of
// undecodable blobs stay, for undecodablePause.
func (f *failures) expire(passBegan time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()

	for blobHash, last := range f.byHash {
		isPaused := last.undecodable && time.Since(last.when) <= undecodablePause
		if last.when.Before(passBegan) && !isPaused {
			delete(f.byHash, blobHash)
		}
	}
}
