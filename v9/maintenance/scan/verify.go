package scan

import (
	"context"
	"errors"
	"slices"

	"gostore/chapter9/maintenance/inventory"
	"gostore/chapter9/maintenance/status"
	"gostore/chapter9/maintenance/task"
	"gostore/chapter9/rs"
	"gostore/common/hash"
	"gostore/common/peer"
)

// verify has the data services read files of a blob, at rate bytes per second, and returns the
// intact ones. It notes in the report which are corrupt, and which are intact again. If a request
// fails, verify returns the error together with the results of the others.
func (s *Scanner) verify(ctx context.Context, blob rs.Blob, files shardFiles, rate int64) (shardFiles, error) {
	// Only changes are noted, so an older read cannot undo what a concurrent one has just found.
	presumedIntact := s.withoutCorrupt(blob, files)

	results := task.FanOut(files, func(file inventory.Shard) (readResult, error) {
		return s.read(ctx, blob, file, rate), nil
	})
	intact := withCommonEncoding(files, results)

	var errs []error
	for _, file := range files {
		err := results[file].err
		isIntact := slices.Contains(intact, file)
		wasIntact := slices.Contains(presumedIntact, file)

		switch {
		case errors.Is(err, peer.ErrNotFound):
			// The file was removed after it was listed.
		case err != nil:
			errs = append(errs, err)
		case wasIntact && !isIntact:
			s.noteCorrupt(ctx, blob, file)
		case !wasIntact && isIntact:
			s.state.SetCorrupt(hexHash(blob), statusFile(file), false)
		}
	}
	return intact, errors.Join(errs...)
}

// readResult is what a data service has found by reading a file.
type readResult struct {
	encoding string // the same for shards that can be decoded together; "" unless the file is intact
	err      error
}

// read asks a data service to read a file and check its checksums.
func (s *Scanner) read(ctx context.Context, blob rs.Blob, file inventory.Shard, rate int64) readResult {
	name := rs.Name(blob.Hash(), file.Number)
	bytesRead, encoding, err := s.dataClient.Scrub(ctx, file.Address, name, blob.MaxShardSize(), rate)
	if err != nil {
		return readResult{err: err}
	}

	s.state.Update(func(r *status.Report) {
		r.Shards++
		r.Bytes += bytesRead
	})
	return readResult{encoding: encoding}
}

// withCommonEncoding returns the files with valid checksums and the encoding that most shards have.
// A file that was compressed differently cannot be decoded with them, so it counts as corrupt.
func withCommonEncoding(files shardFiles, results map[inventory.Shard]readResult) shardFiles {
	byEncoding := map[string]shardFiles{}
	var most shardFiles
	for _, file := range files {
		encoding := results[file].encoding
		if encoding == "" {
			continue
		}

		byEncoding[encoding] = append(byEncoding[encoding], file)
		if byEncoding[encoding].numShards() >= most.numShards() {
			most = byEncoding[encoding]
		}
	}
	return most
}

// noteCorrupt saves that a file is corrupt. A list of names does not show that, and the next scan
// is a month away.
func (s *Scanner) noteCorrupt(ctx context.Context, blob rs.Blob, file inventory.Shard) {
	s.state.SetCorrupt(hexHash(blob), statusFile(file), true)
	if err := s.state.Save(ctx); err != nil {
		s.log.Warn("cannot save the maintenance report", "error", err) // State.Run tries again
	}

	s.log.Warn("damaged shard", "name", rs.Name(blob.Hash(), file.Number), "address", file.Address)
}

// withoutCorrupt returns those files of a blob that are not known to be corrupt.
func (s *Scanner) withoutCorrupt(blob rs.Blob, files shardFiles) shardFiles {
	corrupt := s.state.Get().Damaged[hexHash(blob)]
	return files.without(func(file inventory.Shard) bool {
		return slices.Contains(corrupt, statusFile(file))
	})
}

// forgetRemoved forgets the corrupt files that no longer exist.
func (s *Scanner) forgetRemoved(ctx context.Context) {
	for hex, files := range s.state.Get().Damaged {
		for _, file := range files {
			if s.isRemoved(ctx, hex, file) {
				s.state.SetCorrupt(hex, file, false)
			}
		}
	}
}

// isRemoved reports whether a file's data service no longer has it, or has been down for DeadAge.
func (s *Scanner) isRemoved(ctx context.Context, hex string, file status.File) bool {
	downSince, isKnown := s.state.Get().DownSince[file.Address]
	if !isKnown {
		return true
	}
	if downSince != nil {
		return false
	}

	blobHash, err := hash.ParseHex(hex)
	if err != nil {
		return true // no file has such a name
	}
	shards, err := s.dataClient.Shards(ctx, file.Address, blobHash)
	return err == nil && !slices.Contains(shards, file.Shard)
}

func statusFile(file inventory.Shard) status.File {
	return status.File{Shard: file.Number, Address: file.Address}
}
