package repair

import (
	"sync"
	"time"
)

// undecodablePause is the time until a blob is read again whose files could not be decoded.
const undecodablePause = time.Hour

// failures remembers for the next pass which jobs (repairs of one blob) have failed. It is safe for
// concurrent use.
type failures struct {
	byHash sync.Map // a *failure for each hash.Hash
}

// failure says how a job has failed.
type failure struct {
	when        time.Time
	numFiles    int    // of the blob; with more or fewer, a new attempt may succeed
	numIntact   int    // of these files; a PUT may replace the corrupt ones
	refusedBy   string // address of a data service, or ""
	undecodable bool
}

// add records that a job has just failed.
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
	f.byHash.Store(job.hash, last)
}

// attachTo tells a new job how the last one for its blob has failed, unless the blob has gained or
// lost files since then, or has more intact ones.
func (f *failures) attachTo(job *job) {
	value, found := f.byHash.Load(job.hash)
	if !found {
		return
	}

	last := value.(*failure)
	if last.numFiles == len(job.Files) && last.numIntact >= len(job.intactFiles()) {
		job.failure = last
		job.Undecodable = last.undecodable
	}
}

// expire forgets the failures after a pass has counted them. Only those of undecodable blobs stay,
// for undecodablePause.
func (f *failures) expire() {
	for blobHash, value := range f.byHash.Range {
		last := value.(*failure)
		if !last.undecodable || time.Since(last.when) > undecodablePause {
			f.byHash.Delete(blobHash)
		}
	}
}
