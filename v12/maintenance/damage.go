package main

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"gostore/chapter12/maintenance/plan"
	"gostore/chapter12/rs"
	"gostore/common/hash"
	"gostore/common/peer"
)

// A list has only names. What maintenance learns by reading bytes, it has to remember for the next pass.

// damaged has the files that are known to be corrupt, by the hash of their blob in hex. It is saved with the report,
// because a corrupt file on a read-only disk stays there.
type damaged map[string][]damagedFile

type damagedFile struct {
	Shard   int    `json:"shard"`
	Address string `json:"address"`
}

func isCorrupt(f plan.File) bool { return f.Corrupt }

// note records that a blob has a file, and whether it is corrupt.
func (e *executor) note(j *job, f plan.File) {
	e.drop(j, f)
	j.Files = append(j.Files, f)
}

// drop records that a blob does not have a file. With f.Corrupt, later passes take a file in that place for corrupt.
func (e *executor) drop(j *job, f plan.File) {
	j.Blob = j.Without(func(other plan.File) bool { return other.Shard == f.Shard && other.On == f.On })
	e.changes.Add(1)
	e.state.update(func(r *report) {
		blob, file := j.hash.Hex(), damagedFile{f.Shard, f.On.Address}
		if slices.Contains(r.Damaged[blob], file) == f.Corrupt {
			return
		}
		files := slices.DeleteFunc(slices.Clone(r.Damaged[blob]), func(other damagedFile) bool { return other == file })
		if f.Corrupt {
			files, r.Corrupt = append(files, file), r.Corrupt+1
		}
		now := damaged{}
		maps.Copy(now, r.Damaged)
		if now[blob], r.Damaged = files, now; len(files) == 0 {
			delete(now, blob)
		}
	})
}

// verify asks data services to read some files of a blob, and notes what has changed. A file counts as corrupt too if
// most shards have another encoding. intact is true if all files are there, and none is corrupt.
func (e *executor) verify(ctx context.Context, j *job, files []plan.File, t *throttle) (intact bool, err error) {
	type result struct {
		encoding string // "" if the file is corrupt
		err      error
	}
	results := askAll(files, func(f plan.File) (result, error) {
		pace := t.pace(ctx, f)
		read, encoding, err := e.dataClient.Scrub(ctx, f.On.Address, rs.Name(j.hash, f.Shard), j.MaxShardSize(), t.rate)
		if err == nil {
			e.state.update(func(r *report) { r.Shards, r.Bytes = r.Shards+1, r.Bytes+read })
			pace(max(read, minCost))
		}
		return result{encoding, err}, nil
	})
	shards, most := map[string]map[int]bool{}, ""
	for _, f := range files {
		if encoding := results[f].encoding; encoding != "" {
			if shards[encoding] == nil {
				shards[encoding] = map[int]bool{}
			}
			if shards[encoding][f.Shard] = true; len(shards[encoding]) > len(shards[most]) {
				most = encoding
			}
		}
	}
	intact = true
	for _, f := range files {
		r := results[f]
		corrupt := r.encoding == "" || r.encoding != most
		switch intact = intact && !corrupt; {
		case errors.Is(r.err, peer.ErrNotFound):
			e.drop(j, plan.File{Shard: f.Shard, On: f.On})
		case r.err != nil:
			err = cmp.Or(err, r.err)
		case corrupt != f.Corrupt:
			e.note(j, plan.File{Shard: f.Shard, On: f.On, Corrupt: corrupt})
		}
	}
	return intact, err
}

// examine finds out why a blob could not be decoded from some of its files.
func (e *executor) examine(ctx context.Context, j *job, read []plan.File, cause error) error {
	wasLastResort, intact := j.Safety().Services < 0, len(j.Without(isCorrupt).Files)
	if _, err := e.verify(ctx, j, j.Files, e.repairs); err != nil {
		return err
	}
	// If another file has turned out to be corrupt, a copy of it gets a try.
	j.Undecodable = wasLastResort && len(j.Without(isCorrupt).Files) == intact
	if errors.Is(cause, hash.ErrMismatch) && !wasLastResort { // a shard has valid checksums, but other content
		valid := e.shards.FindValid(ctx, rs.NewBlob(j.Size(), j.hash), locations(read))
		j.Undecodable = valid.NumShards() == 0
		for _, f := range read {
			if f.Corrupt = valid[f.Shard] == ""; f.Corrupt && !j.Undecodable {
				e.note(j, f)
			}
		}
	}
	if j.Undecodable {
		e.changes.Add(1)
	}
	return nil
}

// failures has the blobs that the executor has given up on. It is safe for concurrent use.
type failures struct{ sync.Map }

type failure struct {
	when        time.Time
	files       int    // with more or fewer, a new attempt may succeed
	refusedBy   string // address, or ""
	undecodable bool
}

func (f *failures) add(j *job) {
	last := &failure{when: time.Now(), files: len(j.Files), undecodable: j.Undecodable}
	if len(j.Refused) > 0 {
		last.refusedBy = j.Refused[0].Address
	}
	f.Store(j.hash, last)
}

// mark tells a job how the last one for its blob has ended, and returns it.
func (f *failures) mark(j *job) *job {
	if last, ok := f.Load(j.hash); ok && last.(*failure).files == len(j.Files) {
		j.failure, j.Undecodable = last.(*failure), last.(*failure).undecodable
	}
	return j
}

// expire forgets the failures that a pass has counted. An undecodable blob is read again only after an hour.
func (f *failures) expire() {
	for blob, last := range f.Range {
		if last := last.(*failure); !last.undecodable || time.Since(last.when) > time.Hour {
			f.Delete(blob)
		}
	}
}

// reasons returns why a blob is not as it should be.
func (j *job) reasons(step plan.Step) []plan.Reason {
	if j.failure != nil && len(step.Files) > 0 {
		step.Reasons = []plan.Reason{{Why: "the last attempt has failed: see the log", Address: j.failure.refusedBy}}
	}
	if j.isLost && step.Action != plan.Lost {
		return append(step.Reasons, plan.Reason{Why: plan.IsLost})
	}
	return step.Reasons
}
