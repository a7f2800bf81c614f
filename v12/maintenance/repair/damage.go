package repair

import (
	"context"
	"errors"
	"slices"

	"gostore/chapter12/blobs/plan"
	"gostore/chapter12/health/status"
	"gostore/chapter12/internal/task"
	"gostore/chapter12/rs"
	"gostore/common/hash"
	"gostore/common/peer"
)

// Data services list only the names of their files. To find a corrupt file, somebody has to read
// it, and maintenance has to remember the result for the next pass.

// verify asks data services to read some files of a blob, and reports whether all are there and
// intact. It updates job with those that are missing, corrupt, or intact again. A file also counts
// as corrupt if most shards have another encoding, so that it cannot be decoded together with them.
// If a request fails, verify still notes the other results, and returns the first error.
func (e *executor) verify(ctx context.Context, job *job, files []plan.File, throttle *throttle) (bool, error) {
	results := task.FanOut(files, func(file plan.File) (scrubResult, error) {
		result := e.scrubFile(ctx, job, file, throttle)
		return result, nil
	})
	rightEncoding := mostCommonEncoding(files, results)

	allIntact := true
	var firstErr error
	for _, file := range files {
		result := results[file]
		corrupt := result.encoding == "" || result.encoding != rightEncoding
		if corrupt {
			allIntact = false
		}

		switch {
		case errors.Is(result.err, peer.ErrNotFound):
			e.forgetFile(job, plan.File{Shard: file.Shard, On: file.On})
		case result.err != nil:
			if firstErr == nil {
				firstErr = result.err
			}
		case corrupt != file.Corrupt:
			// A data service logs the damage that it finds, but it cannot compare encodings.
			if corrupt && result.encoding != "" {
				e.log.Warn("damaged shard", "name", rs.Name(job.hash, file.Shard), "address", file.On.Address,
					"error", "another encoding")
			}
			e.addFile(job, plan.File{Shard: file.Shard, On: file.On, Corrupt: corrupt})
		}
	}
	return allIntact, firstErr
}

// scrubResult is what a data service has found by reading a file.
type scrubResult struct {
	encoding string // the same for shards that can be decoded together; "" unless the file is intact
	err      error
}

// scrubFile asks a data service to read a file and check its checksums, at the throttle's rate.
func (e *executor) scrubFile(ctx context.Context, job *job, file plan.File, throttle *throttle) scrubResult {
	pacer := throttle.newPacer(file)

	name := rs.Name(job.hash, file.Shard)
	bytesRead, encoding, err := e.dataClient.Scrub(ctx, file.On.Address, name, job.MaxShardSize(), throttle.rate)
	if err != nil {
		return scrubResult{err: err}
	}

	e.state.Update(func(r *status.Report) {
		r.Shards++
		r.Bytes += bytesRead
	})
	pacer.pace(ctx, max(bytesRead, minCost))
	return scrubResult{encoding: encoding}
}

// mostCommonEncoding returns the encoding that the most shards have, or "" if no file is intact.
// Two copies of a shard count once.
func mostCommonEncoding(files []plan.File, results map[plan.File]scrubResult) string {
	shardsWith := map[string][]int{} // by encoding
	mostCommon := ""
	for _, file := range files {
		encoding := results[file].encoding
		if encoding == "" || slices.Contains(shardsWith[encoding], file.Shard) {
			continue
		}

		shardsWith[encoding] = append(shardsWith[encoding], file.Shard)
		if len(shardsWith[encoding]) > len(shardsWith[mostCommon]) {
			mostCommon = encoding
		}
	}
	return mostCommon
}

// diagnose finds out why decoding a blob from sources has failed with readErr. It notes corrupt
// files in job, or marks it as undecodable if another attempt cannot help.
func (e *executor) diagnose(ctx context.Context, job *job, sources []plan.File, readErr error) error {
	wasReadable := isReadable(job.Safety())
	intactBefore := len(job.intactFiles())

	// verify notes its findings in job.
	if _, err := e.verify(ctx, job, job.Files, e.repairThrottle); err != nil {
		return err
	}

	switch {
	case !wasReadable:
		// Even the corrupt files were tried. But if verify has just found one more corrupt file,
		// its shard may have another copy that is worth a try.
		job.Undecodable = len(job.intactFiles()) == intactBefore
	case errors.Is(readErr, hash.ErrMismatch):
		e.markMismatched(ctx, job, sources)
	}

	if job.Undecodable {
		e.changes.Add(1) // so that another pass follows, and reports it
	}
	return nil
}

// markMismatched finds the sources that have valid checksums but other content, and marks them as
// corrupt. If no choice of sources gives the blob's hash, it marks the job as undecodable instead.
func (e *executor) markMismatched(ctx context.Context, job *job, sources []plan.File) {
	blob := rs.NewBlob(job.Size(), job.hash)
	valid := e.shardClient.FindValid(ctx, blob, locationsOf(sources))
	if valid.NumShards() == 0 {
		job.Undecodable = true
		return
	}

	for _, file := range sources {
		if valid[file.Shard] == "" {
			file.Corrupt = true
			e.addFile(job, file)
		}
	}
}
