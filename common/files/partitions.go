package files

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

// From chapter 8 on, a file is in the partition that its first two hex digits name: objects/ab/ab12….0. A directory
// returns its names in no order, so a sorted list needs all of them in memory. A partition has only 1/256 of them.

const partitionCount = 256

// ErrPartitioned is returned by Names, which would otherwise take a root with partitions for an empty one.
var ErrPartitioned = errors.New("STORE_ROOT has partitions: it belongs to chapter 8 or later")

// partition is the state of one directory in objects/. The first commit that needs the directory creates it.
type partition struct {
	mu      sync.Mutex
	durable bool // objects/ was synced while the directory existed
}

// partitionOf returns the number of the partition of a name, and whether the name has one.
func partitionOf(name string) (int, bool) {
	digits := name[:min(2, len(name))]
	n, err := strconv.ParseUint(digits, 16, 8)
	return int(n), err == nil && len(digits) == 2 && digits == strings.ToLower(digits)
}

// path returns where the file called name belongs.
func (d *Dir) path(name string) string {
	if _, ok := partitionOf(name); ok && d.partitioned {
		return filepath.Join(d.objects, name[:2], name)
	}
	return filepath.Join(d.objects, name)
}

// refusingPartitions returns a func that calls do with an entry of objects/, or returns ErrPartitioned for a partition.
func (d *Dir) refusingPartitions(do func(name string) error) func(name string) error {
	return func(name string) error {
		if _, ok := partitionOf(name); ok && len(name) == 2 {
			if info, err := os.Stat(filepath.Join(d.objects, name)); err == nil && info.IsDir() {
				return ErrPartitioned
			}
		}
		return do(name)
	}
}

// UsePartitions makes d keep its files in partitions. Call it before d is used concurrently.
//
// It first calls check with each name in objects/ itself, which check can Open, and changes nothing if check fails.
// Then it moves the files that are ours into their partitions. Each move is one rename, so after a crash or an error
// the next call continues. If a partition has the name already, that file stays and the other one is quarantined.
func (d *Dir) UsePartitions(check func(name string) error, ours func(name string) bool) error {
	d.partitioned = false
	if err := d.namesIn(d.objects, check); err != nil {
		return err
	}
	for moved := true; moved; { // reading a directory that changes may miss names
		// This also syncs what a crashed process has renamed. A disk that has failed still serves reads.
		err := d.noteFailure(errors.Join(d.eachPartition(SyncDir), SyncDir(d.objects)))
		if err != nil && d.Failure() == nil {
			return err
		}
		moved = false
		err = d.namesIn(d.objects, func(name string) error {
			if _, ok := partitionOf(name); !ok || !ours(name) {
				return nil
			}
			moved = true
			return d.moveToPartition(name)
		})
		if err != nil {
			return fmt.Errorf("cannot move the files in STORE_ROOT/objects into partitions: "+
				"make the disk writable, free some space, and start again: %w", err)
		}
	}
	d.partitioned = true
	return nil
}

func (d *Dir) moveToPartition(name string) error {
	if err := errors.Join(d.Failure(), d.makePartition(name)); err != nil {
		return err
	}
	to := filepath.Join(d.objects, name[:2], name)
	if _, err := os.Lstat(to); err == nil {
		return d.Quarantine(name)
	} else if !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return os.Rename(filepath.Join(d.objects, name), to)
}

// prepare makes the directory of a new file durable. Otherwise a power cut could take it away with all its files.
func (d *Dir) prepare(name string) error {
	if !d.partitioned {
		return nil
	}
	return d.makePartition(name)
}

func (d *Dir) makePartition(name string) error {
	n, ok := partitionOf(name)
	if !ok {
		return fmt.Errorf("%.80q belongs to no partition", name)
	}
	p, path := &d.partitions[n], filepath.Join(d.objects, name[:2])
	p.mu.Lock()
	defer p.mu.Unlock()
	_, err := os.Stat(path)
	if err = d.orGone(err); errors.Is(err, os.ErrNotExist) {
		p.durable, err = false, os.Mkdir(path, 0o755)
	}
	if err == nil && !p.durable {
		err = SyncDir(d.objects)
		p.durable = err == nil
	}
	return err
}

// Partitions returns the partitions that exist, sorted, or ErrGone if the root is gone.
func (d *Dir) Partitions() (partitions []string, err error) {
	for _, name := range d.possiblePartitions() {
		info, err := os.Stat(filepath.Join(d.objects, name))
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return nil, err
		}
		if err == nil && info.IsDir() {
			partitions = append(partitions, name)
		}
	}
	return partitions, d.present()
}

// possiblePartitions returns the sorted names to try. It reads objects/ only if that is small, because a directory
// that once had millions of names stays slow to read.
func (d *Dir) possiblePartitions() (names []string) {
	if info, err := os.Stat(d.objects); err == nil && info.Size() <= 16<<10 {
		if entries, err := os.ReadDir(d.objects); err == nil {
			for _, entry := range entries {
				if _, ok := partitionOf(entry.Name()); ok && len(entry.Name()) == 2 {
					names = append(names, entry.Name())
				}
			}
			return names
		}
	}
	for n := range partitionCount {
		names = append(names, fmt.Sprintf("%02x", n))
	}
	return names
}

// NamesIn calls do with the name of every file in a partition, in no particular order, until do returns an error. It
// leaves out names that belong elsewhere. It returns an error if it may have missed some names.
func (d *Dir) NamesIn(partition string, do func(name string) error) error {
	return d.namesIn(filepath.Join(d.objects, partition), func(name string) error {
		if !strings.HasPrefix(name, partition) {
			return nil
		}
		return do(name)
	})
}

// eachPartition calls do with the path of each partition, until do returns an error.
func (d *Dir) eachPartition(do func(path string) error) error {
	partitions, err := d.Partitions()
	for i := 0; i < len(partitions) && err == nil; i++ {
		err = do(filepath.Join(d.objects, partitions[i]))
	}
	return err
}

// syncPartitions makes the names in all partitions durable.
func (d *Dir) syncPartitions() error {
	if !d.partitioned {
		return nil
	}
	return d.eachPartition(SyncDir)
}

// partitionsWritable returns an error if the process may not create files in some partition.
func (d *Dir) partitionsWritable() error {
	if !d.partitioned {
		return nil
	}
	return d.eachPartition(func(path string) error {
		if err := syscall.Access(path, mayCreate); err != nil {
			return fmt.Errorf("cannot write to STORE_ROOT/objects/%s: %w", filepath.Base(path), err)
		}
		return nil
	})
}

// FollowPartitions is Follow for a root with partitions. It calls changed only with those that may have changed.
func (w *Watched) FollowPartitions(ctx context.Context, changed func(partition string) error) {
	leavable(ctx, func() {
		var seen map[string]time.Time // modification times at the last call; missing: call again
		for ctx.Err() == nil {
			start, next := time.Now(), map[string]time.Time{}
			_ = w.dir.eachPartition(func(path string) error { // after an error, the next round calls again
				if info, err := os.Stat(path); err == nil {
					now := info.ModTime()
					settled := time.Since(now) >= changeDoubt
					if now.Equal(seen[path]) || changed(filepath.Base(path)) == nil && settled {
						next[path] = now
					}
				}
				return ctx.Err()
			})
			seen = next
			sleep(ctx, max(probeInterval, followShare*time.Since(start)))
		}
	})
}
