package certfiles

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"gostore/common/service"
)

// mark is the first line of each file. Readers of PEM skip it.
const mark = "Written by gostore-admin certificate, which may replace this file.\n"

// file is about to be written.
type file struct {
	path    string
	content []byte
	mode    fs.FileMode
	owner   *syscall.Stat_t // of its directory
}

// Write puts the files into each directory. It writes none if a directory is missing, or has such a
// file from elsewhere: that may be the only copy of a key. The originals of Load stay as they are.
//
// Root gives the files to the owner and the group of their directory. Only the owner can read
// key.pem. If that is root, the group can too, because it then is the group of the server.
func (s Set) Write(dirs []string) error {
	var files []file
	for _, dir := range dirs {
		inDir, err := s.plan(dir)
		if err != nil {
			return err
		}
		files = append(files, inDir...)
	}

	var due []file
	for _, f := range files {
		isDue, err := f.isDue()
		if err != nil {
			return err
		}
		if isDue {
			due = append(due, f)
		}
	}

	for _, f := range due {
		if err := f.write(); err != nil {
			return fmt.Errorf("write %s: %w", f.path, err)
		}
	}
	return nil
}

// plan returns the files for one directory.
func (s Set) plan(dir string) ([]file, error) {
	info, err := os.Stat(dir)
	if err != nil {
		return nil, err
	}
	owner := info.Sys().(*syscall.Stat_t)

	keyMode := fs.FileMode(0o600)
	if isRoot() && owner.Uid == 0 {
		keyMode = 0o640
	}

	return []file{
		{path: filepath.Join(dir, "ca.pem"), content: s.CA, mode: 0o644, owner: owner},
		{path: filepath.Join(dir, "key.pem"), content: s.Key, mode: keyMode, owner: owner},
		{path: filepath.Join(dir, "cert.pem"), content: s.Cert, mode: 0o644, owner: owner},
	}, nil
}

func isRoot() bool { return os.Geteuid() == 0 }

// isDue reports whether the file has to be written. It returns an error if that would destroy one.
func (f file) isDue() (bool, error) {
	old, err := service.ReadPEM(f.path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return true, nil
	case err != nil:
		return false, err
	case bytes.Equal(old, f.content):
		return false, nil
	case bytes.HasPrefix(old, []byte(mark)):
		return true, nil
	default:
		return false, fmt.Errorf("%s is not from this command: move it away, or leave out its directory", f.path)
	}
}

// write replaces the file in one step, because Elasticsearch reads it again while it runs.
func (f file) write() error {
	temp, err := os.CreateTemp(filepath.Dir(f.path), ".pem-")
	if err != nil {
		return err
	}
	defer temp.Close() // Sync has reported any error

	err = f.fill(temp)
	if err == nil {
		err = os.Rename(temp.Name(), f.path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(temp.Name()))
	}
	return nil
}

func (f file) fill(temp *os.File) error {
	if isRoot() {
		if err := temp.Chown(int(f.owner.Uid), int(f.owner.Gid)); err != nil {
			return err
		}
	}
	if err := temp.Chmod(f.mode); err != nil {
		return err
	}

	if _, err := temp.WriteString(mark + string(f.content)); err != nil {
		return err
	}
	return temp.Sync()
}
