package main

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

const nights = 2

// backup is what rclone copies to a new folder in each night.
type backup struct {
	Name  string
	Size  int64           // of the files of the first night, in bytes
	Added [][nights]int64 // on the drives of each target

	files [nights]fileSet
}

// measureNights reports the space that the targets need for two backups of a tree, and for two
// archives of it. The first failure ends the run, without any figures.
func (r *report) measureNights(ctx context.Context, o options, dir string, w io.Writer) error {
	programs, err := findPrograms(ctx, []workload{{program: rclone}})
	if err != nil {
		return err
	}

	scratch, err := filepath.Abs(dir) // rclone runs in another directory
	if err != nil {
		return err
	}
	backups, err := newBackups(o.nights, scratch)
	if err != nil {
		return fmt.Errorf("-nights %s: %w", o.nights, err)
	}

	o.maintain = true // it writes the journal to the drives
	return withTargets(ctx, o, dir, o.targets, func(progress *progress, targets []*target) error {
		for _, b := range backups {
			for _, store := range targets {
				progress.say(b.Name, store.name)
				if err := b.copyTo(ctx, store, filepath.Join(scratch, "turn")); err != nil {
					return fmt.Errorf("copy the %s to %s: %w", b.Name, store.name, err)
				}
			}
		}

		r.Programs = programs
		r.Backups = backups
		r.describe(w, targets)
		r.writeBackups(w, targets)
		return nil
	})
}

// newBackups returns the best case, a tree that does not change, and the worst, an archive that
// does. It writes the archives into scratch.
func newBackups(dir, scratch string) ([]*backup, error) {
	tree, err := readFileSet(dir)
	if err != nil {
		return nil, err
	}
	if tree.size == 0 {
		return nil, errors.New("the directory has no data")
	}

	var archives [nights]fileSet
	for night := range nights {
		folder := filepath.Join(scratch, fmt.Sprint("archive-", night))
		if err := writeArchive(folder, dir, night); err != nil {
			return nil, err
		}
		if archives[night], err = readFileSet(folder); err != nil {
			return nil, err
		}
	}

	return []*backup{
		{Name: "tree", Size: tree.size, files: [nights]fileSet{tree, tree}},
		{Name: "archive", Size: archives[0].size, files: archives},
	}, nil
}

// writeArchive creates a folder with a compressed archive of dir. The archive begins with a log
// that grows every night, and so shifts all that follows.
func writeArchive(folder, dir string, night int) error {
	if err := os.Mkdir(folder, 0o755); err != nil {
		return err
	}
	f, err := os.Create(filepath.Join(folder, "tree.tar.gz"))
	if err != nil {
		return err
	}
	defer f.Close() // Sync reports a failed write

	compressor := gzip.NewWriter(f)
	archive := tar.NewWriter(compressor)

	log := &tar.Header{Name: "backup.log", Mode: 0o644, Size: int64(night+1) * 1000}
	if err := archive.WriteHeader(log); err != nil {
		return err
	}
	if _, err := io.CopyN(archive, rand.Reader, log.Size); err != nil {
		return err
	}
	if err := archive.AddFS(os.DirFS(dir)); err != nil {
		return err
	}
	return errors.Join(archive.Close(), compressor.Close(), f.Sync())
}

// copyTo copies the files of each night to a store, verifies them, and notes how its drives grow.
// rclone writes into dir.
func (b *backup) copyTo(ctx context.Context, store *target, dir string) error {
	before, err := store.usedSpace(ctx)
	if err != nil {
		return err
	}

	var added [nights]int64
	for night, files := range b.files {
		copying := workload{name: b.Name, program: rclone}
		t := turn{workload: copying, round: night, target: store, files: files, dir: dir}
		for _, t.direction = range []direction{upload, download} {
			if _, err := t.run(ctx); err != nil {
				return err
			}
		}

		after, err := store.usedSpace(ctx)
		if err != nil {
			return err
		}
		added[night] = after - before
		before = after
	}

	b.Added = append(b.Added, added)
	return nil
}

// usedSpace returns the bytes that are allocated on the drives, once the journal has all changes.
func (t *target) usedSpace(ctx context.Context) (sum int64, err error) {
	if t.admin != nil {
		now := time.Now()
		isComplete := func(r maintenanceReport) bool { return r.Journal.Complete.After(now) }

		ctx, cancel := context.WithTimeout(ctx, startTimeout)
		defer cancel()
		if _, err := (&storeRun{target: t}).await(ctx, isComplete); err != nil {
			return 0, fmt.Errorf("wait for the journal: %w", err)
		}
	}

	for _, drive := range t.drives {
		allocated, err := allocatedBytes(drive)
		if err != nil {
			return 0, err
		}
		sum += allocated
	}
	return sum, nil
}

// allocatedBytes counts the blocks of all files and directories, like du.
func allocatedBytes(dir string) (sum int64, err error) {
	const blockSize = 512 // of Stat_t.Blocks, on every file system

	err = filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if errors.Is(err, fs.ErrNotExist) && path != dir { // a running store removes files at any time
			return nil
		}
		if err != nil {
			return err
		}

		sum += info.Sys().(*syscall.Stat_t).Blocks * blockSize
		return nil
	})
	return sum, err
}

// writeBackups prints a row for each backup and target.
func (r *report) writeBackups(w io.Writer, targets []*target) {
	last := len(targets) - 1
	printTo(w, "- %s: %s\n", rclone, r.Programs[rclone])
	printTo(w, "\n**MiB on the drives**, as du counts them; with the journal, without the index\n\n")

	var rows table
	rows.add("copied", "files", "MiB", "store", "first night", "second night", "both", "× "+targets[last].name)
	for _, b := range r.Backups {
		for at, t := range targets {
			ratio := ""
			if at != last {
				ratio = number(float64(b.total(at)) / float64(b.total(last)))
			}

			rows.add(b.Name, fmt.Sprint(len(b.files[0].checksums)), mibText(b.Size), t.name,
				mibText(b.Added[at][0]), mibText(b.Added[at][1]), mibText(b.total(at)), ratio)
		}
	}
	rows.write(w)
}

// total returns what both nights have added to target number at.
func (b *backup) total(at int) int64 { return b.Added[at][0] + b.Added[at][1] }

func mibText(bytes int64) string { return number(float64(bytes) / mib) }
