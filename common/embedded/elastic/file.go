package elastic

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"go.etcd.io/bbolt"

	"gostore/common/files"
)

const (
	fileName = "index.db"
	pageSize = 4096 // of bbolt, on every machine
)

// Exists reports whether a server has kept its data in dir. Otherwise it would start without indices.
func Exists(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, fileName))
	return !errors.Is(err, fs.ErrNotExist)
}

// lockDir creates dir if necessary, and locks it until the result is closed.
func lockDir(dir string) (*os.File, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	if err := files.SyncDir(filepath.Dir(dir)); err != nil {
		return nil, err
	}

	lock, err := os.Open(dir)
	if err != nil {
		return nil, err
	}

	for range 10 { // a killed server may need a moment to disappear
		err = syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if err == nil {
			return lock, nil
		}
		time.Sleep(50 * time.Millisecond)
	}

	err = fmt.Errorf("%s, which one server can use: %w", dir, err)
	return nil, errors.Join(err, lock.Close())
}

// openStore returns the store in a locked directory. It creates one if there is none.
func openStore(dir string) (*store, error) {
	path := filepath.Join(dir, fileName)
	logPath := filepath.Join(dir, logName)

	_, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		err = createFile(path, logPath)
	}
	if err != nil {
		return nil, err
	}

	s, err := openVerified(path)
	if err != nil {
		return nil, err
	}

	// If the log stayed, it would come back as an older store after the loss of the new file.
	if err := os.Remove(logPath); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, errors.Join(err, s.db.Close())
	}
	return s, nil
}

// createFile creates a store, with the content of the log if there is one. The file gets its name
// only when it is complete. So an empty or short one is damaged, and not new.
func createFile(path, logPath string) error {
	temp := path + ".new"
	if err := os.RemoveAll(temp); err != nil {
		return err
	}

	options := optionsForWriting()
	options.NoSync = true
	options.NoGrowSync = true
	db, err := bbolt.Open(temp, 0o600, options)
	if err != nil {
		return err
	}

	fillErr := fill(newStore(db), logPath)
	if err := errors.Join(fillErr, db.Close()); err != nil {
		return errors.Join(err, os.Remove(temp))
	}

	if err := os.Rename(temp, path); err != nil {
		return err
	}
	return files.SyncDir(filepath.Dir(path))
}

func fill(s *store, logPath string) error {
	if err := s.db.Update(createCatalog); err != nil {
		return err
	}
	if err := s.importLog(logPath); err != nil {
		return err
	}
	return s.db.Sync()
}

// optionsForWriting keeps the list of free pages in memory. Otherwise each commit would write it.
func optionsForWriting() *bbolt.Options {
	return &bbolt.Options{
		PageSize:       pageSize,
		NoFreelistSync: true,
		FreelistType:   bbolt.FreelistMapType,
		NoStatistics:   true,
	}
}
