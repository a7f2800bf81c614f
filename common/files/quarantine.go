package files

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"gostore/common/httpd"
)

// Quarantine moves a corrupt file from objects/ to quarantine/, where an operator can examine it. It replaces an
// earlier file of the same name. A directory is moved in the same way. If the name does not exist, Quarantine does
// nothing.
func (d *Dir) Quarantine(name string) error {
	if err := d.quarantineBy(os.Rename, name); errors.Is(err, os.ErrNotExist) {
		return nil
	} else if err != nil {
		return fmt.Errorf("quarantine: %w", err)
	}
	return d.noteFailure(SyncDir(filepath.Dir(d.path(name))))
}

// Replace commits the file in place of a corrupt or unreadable one. It leaves no new file after an
// error. It adds the old file to quarantine/, but the file also stays in place until the new one replaces it, because
// parts of it may be the only good copies. A directory cannot have two names, so Replace moves it first.
func (t *Temp) Replace(name string) error {
	err := t.dir.quarantineBy(os.Link, name)
	if err != nil && !errors.Is(err, os.ErrNotExist) && !httpd.IsUnavailable(err) {
		err = t.dir.quarantineBy(os.Rename, name)
	}
	if errors.Is(err, os.ErrNotExist) {
		return t.CommitOrUndo(name)
	}
	if err != nil {
		return errors.Join(fmt.Errorf("quarantine %s: %w", name, err), t.Drop())
	}
	if err = t.CommitOrUndo(name); err != nil {
		// Put the old file back. This fails if it is still in place.
		_ = os.Link(filepath.Join(t.dir.quarantine, name), t.dir.path(name))
	}
	return err
}

// quarantineBy moves a file to quarantine/, or links it there. move is os.Rename or os.Link.
func (d *Dir) quarantineBy(move func(from, to string) error, name string) error {
	d.moving.Lock()
	defer d.moving.Unlock()
	from, to := d.path(name), filepath.Join(d.quarantine, name)
	if _, err := os.Lstat(from); err != nil {
		return err // an earlier file in quarantine/ stays
	}
	// Rename cannot replace a directory with a file, or a file with a directory.
	if err := errors.Join(os.MkdirAll(d.quarantine, 0o755), os.RemoveAll(to)); err != nil {
		return err
	}
	if err := move(from, to); err != nil {
		return err
	}
	now := time.Now() // the time of the quarantine, for SweepQuarantine
	return errors.Join(os.Chtimes(to, now, now), d.noteFailure(SyncDir(d.quarantine)))
}

// SweepQuarantine deletes the files that were quarantined before the given time, and returns their names.
func (d *Dir) SweepQuarantine(before time.Time) (removed []string, err error) {
	d.moving.Lock()
	defer d.moving.Unlock()
	entries, err := os.ReadDir(d.quarantine)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	for _, entry := range entries {
		path, now := filepath.Join(d.quarantine, entry.Name()), time.Now()
		info, err := entry.Info()
		if err == nil && info.ModTime().After(now) {
			err = os.Chtimes(path, now, now) // the clock was wrong: count from now
		}
		if err != nil || !info.ModTime().Before(before) {
			continue
		}
		if err := os.RemoveAll(path); err != nil {
			return removed, err
		}
		removed = append(removed, entry.Name())
	}
	return removed, err
}
