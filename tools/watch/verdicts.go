package watch

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"os"
	"sync"
	"time"

	"gostore/tools/watch/shardfile"
)

const (
	// maxVerdicts bounds the memory of verdicts.
	maxVerdicts = 1000
	// restFactor is how much longer a verdict lasts than it took to reach it. So a small file is verified for each
	// update of the page, and a large one keeps a processor busy for 1% of the time.
	restFactor = 100
)

// verify reads a file, and returns its state. It is unverified if it cannot be read, or if it is a shard file of
// another chapter.
func (f features) verify(file *io.SectionReader, name string) (state string) {
	if !f.Shards {
		return verifyBlob(file, name)
	}

	err := shardfile.Verify(file, name, f.shardFormat())
	switch {
	case err == nil:
		return intact
	case errors.Is(err, shardfile.ErrCorrupt):
		return corrupt
	}
	return unverified
}

// verifyBlob checks a file of chapters 3 and 4, whose name is its SHA-256.
func verifyBlob(file io.Reader, name string) (state string) {
	sum := sha256.New()
	if _, err := io.Copy(sum, file); err != nil {
		return unverified
	}

	if hex.EncodeToString(sum.Sum(nil)) != name {
		return corrupt
	}
	return intact
}

// shardFormat returns the format of the chapter's shard files.
func (f features) shardFormat() shardfile.Format {
	switch {
	case f.Copies:
		return shardfile.Strong
	case f.Compression:
		return shardfile.Compressed
	}
	return shardfile.Plain
}

// stateOf returns the state of a stored file. It is missing if there is no such file.
func (p *Page) stateOf(path string) (state string, size int64) {
	info, err := os.Stat(path)
	if err != nil {
		return missing, 0
	}
	if !p.has.Versions {
		return unverified, info.Size() // there is nothing to compare the file with
	}
	if last, ok := p.verdicts.get(path); ok && last.holdsFor(info) {
		return last.state, info.Size()
	}

	file, err := os.Open(path)
	if err != nil {
		return unverified, info.Size()
	}
	defer file.Close() // ignore the error: the file was only read

	// A repair may have replaced the file since the first Stat.
	opened, err := file.Stat()
	if err != nil {
		return unverified, info.Size()
	}

	begun := time.Now()
	state = p.has.verify(io.NewSectionReader(file, 0, opened.Size()), opened.Name())
	expires := time.Now().Add(restFactor * time.Since(begun))
	p.verdicts.set(path, verdict{state: state, info: opened, expires: expires})
	return state, opened.Size()
}

// verdict is the result of verifying a file. It expires, because a failing disk changes bytes without changing the
// time of modification.
type verdict struct {
	state   string
	info    os.FileInfo
	expires time.Time
}

// holdsFor reports whether the verdict is recent, and the file looks as it did then.
func (v verdict) holdsFor(info os.FileInfo) bool {
	unchanged := os.SameFile(v.info, info) && v.info.Size() == info.Size() && v.info.ModTime().Equal(info.ModTime())
	return unchanged && time.Now().Before(v.expires)
}

// verdicts remembers the last verdict on each file, by path.
type verdicts struct {
	mu   sync.Mutex
	last map[string]verdict
}

func (v *verdicts) get(path string) (verdict, bool) {
	v.mu.Lock()
	defer v.mu.Unlock()

	last, ok := v.last[path]
	return last, ok
}

func (v *verdicts) set(path string, last verdict) {
	v.mu.Lock()
	defer v.mu.Unlock()

	if v.last == nil || len(v.last) >= maxVerdicts {
		v.last = map[string]verdict{}
	}
	v.last[path] = last
}
